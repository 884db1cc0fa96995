package session_test

import (
	"context"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/sessiontest"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

var p0, p1 = parttest.At(0), parttest.At(1)

func TestMark(t *testing.T) {
	before := session.Mark{Offset: 5, Metadata: "old"}
	moved := func(offset int64, metadata string) session.Mark {
		return session.Mark{Offset: offset, Metadata: metadata, Moved: true, Dirty: true}
	}
	for name, test := range map[string]struct {
		change func(*session.Mark) bool
		want   session.Mark
	}{
		"raise":                {func(m *session.Mark) bool { return m.Raise(6, "new") }, moved(6, "new")},
		"raise to the same":    {func(m *session.Mark) bool { return m.Raise(5, "new") }, before},
		"lower":                {func(m *session.Mark) bool { return m.Lower(4, "new") }, moved(4, "new")},
		"lower to the same":    {func(m *session.Mark) bool { return m.Lower(5, "new") }, moved(5, "new")},
		"lower to a later one": {func(m *session.Mark) bool { return m.Lower(6, "new") }, before},
		"truncate":             {func(m *session.Mark) bool { return m.Truncate(4) }, moved(4, "old")},
		"truncate at the mark": {func(m *session.Mark) bool { return m.Truncate(5) }, before},
	} {
		got := before
		changed := test.change(&got)
		if got != test.want || changed != (got != before) {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, changed, test.want)
		}
	}
}

func TestMarkAt(t *testing.T) {
	for start, want := range map[callbacks.Start]int64{
		partition.AtOffset(7): 7, {From: callbacks.FromLatest}: -1, {From: callbacks.FromEarliest}: -1,
	} {
		got := session.MarkAt(start)
		if got != (session.Mark{Offset: want}) {
			t.Errorf("%+v: got %+v, want offset %d", start, got, want)
		}
	}
}

func withMember(t *testing.T, test func(*parttest.Rig, *sessiontest.Member)) {
	parttest.Run(t, func(r *parttest.Rig) {
		dispatcher := func(w *partition.Worker) partition.Dispatcher { return r.Dispatcher(&w.Partition) }
		test(r, sessiontest.New(r, dispatcher))
	})
}

func TestCommit(t *testing.T) {
	withMember(t, func(r *parttest.Rig, m *sessiontest.Member) {
		m.Assign(callbacks.Funcs{}, p0)
		m.Assign(callbacks.Funcs{}, p1)
		m.Commits.Holds = true
		feeds := []*session.Feed{{At: p0}, {At: p1}}
		raise := func(f *session.Feed, offset int64) {
			f.Lock()
			defer f.Unlock()
			f.Mark.Raise(offset, "")
		}
		result := make(chan commit.Failures, 1)
		begin := func(want ...string) {
			go func() { result <- m.Commit(r.T.Context(), feeds) }()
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

func TestView(t *testing.T) {
	for eager, want := range map[bool]int32{true: 1, false: 2} {
		withMember(t, func(r *parttest.Rig, m *sessiontest.Member) {
			m.Eager = eager
			v := session.NewView(r.T.Context(), &m.Member, session.Identity{MemberID: "member", Generation: 1})
			r.Equal(v.Claims(), "map[]")
			v.SetClaims([]strategy.TopicPartition{p1, p0})
			r.Equal(v.Claims(), "map[orders:[0 1]]")

			m.Generation = strategy.NoGeneration
			r.Equal(v.GenerationID(), 1)
			m.Generation = 2
			r.Equal(v.Ended(), false)
			v.End(sarama.ErrRebalanceInProgress)
			m.Generation = 3
			r.Equal(v.GenerationID(), want)
			r.Equal(v.MemberID(), "member")
			r.Equal(v.Ended(), true)
			r.Is(context.Cause(v.Context()), sarama.ErrRebalanceInProgress)
		})
	}
}
