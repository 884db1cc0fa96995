package dropin

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/group/wire"
)

var p0, p1 = parttest.At(0), parttest.At(1)

func withMember(t *testing.T, test func(*parttest.Rig, *testMember)) {
	parttest.Run(t, func(r *parttest.Rig) {
		dispatcher := func(w *partition.Worker) partition.Dispatcher { return r.Dispatcher(&w.Partition) }
		test(r, newTestMember(r, dispatcher))
	})
}

func TestOnlyDirtyMarksAreCommitted(t *testing.T) {
	withMember(t, func(r *parttest.Rig, m *testMember) {
		m.Assign(callbacks.Funcs{}, p0)
		m.Assign(callbacks.Funcs{}, p1)
		m.Commits.Holds = true
		feeds := []*feed{{at: p0}, {at: p1}}
		raise := func(f *feed, offset int64) {
			f.Lock()
			defer f.Unlock()
			f.mark.Raise(offset, "")
		}
		result := make(chan commit.Failures, 1)
		begin := func(want ...string) {
			go func() { result <- m.commitMarks(r.T.Context(), feeds) }()
			r.Expect(want...)
		}

		raise(feeds[0], 3)
		raise(feeds[1], 4)
		begin("commit 0@3", "commit 1@4")
		m.Commits.Respond(wire.None, wire.Code(sarama.ErrTopicAuthorizationFailed))
		r.Is((<-result)[p1], sarama.ErrTopicAuthorizationFailed)
		r.Expect("reported 1")

		begin("commit 1@4") // only the failed mark is still dirty
		raise(feeds[1], 5)
		m.Commits.Respond(wire.None)
		r.Equal(len(<-result), 0)

		begin("commit 1@5") // the mark changed during its commit
		m.Commits.Respond(wire.None)
		r.Equal(len(<-result), 0)

		begin()
		r.Equal(len(<-result), 0)
	})
}
