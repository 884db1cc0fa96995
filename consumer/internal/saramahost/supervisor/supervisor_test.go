package supervisor

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/sessiontest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func readOne(b *fetch.Batch) []Record {
	var r fetch.Record
	b.Read(&r)
	return []Record{{r.Offset, &sarama.ConsumerMessage{Topic: parttest.Topic, Offset: r.Offset}}}
}

func TestLifeCycle(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		failed := false
		consume := func(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
			for m := range c.Messages() {
				if m.Offset == 8 && !failed {
					failed = true
					return io.EOF
				}
				if failed {
					r.Notef("got %d", m.Offset)
				}
				s.MarkMessage(m, "")
			}
			return nil
		}
		s := New(Options{Handler: sessiontest.Handler{Journal: r.Journal, Consume: consume}})
		m := sessiontest.New(r, func(w *partition.Worker) partition.Dispatcher { return s.Dispatcher(w, nil, readOne) })
		s.Bind(Member{
			Handled: func() {},
			Member:  m.Member, CloseTimeout: time.Minute, FailingTime: time.Minute,
			RunContext: r.T.Context(), Fail: r.Fail, FailedLate: func(Failure) {},
			Retry: func(_ context.Context, _ any, f Failure, _ *int) bool {
				r.Notef("retry %d after %v", f.Offset, f.Err)
				return true
			},
		})
		hooks := s.Callbacks(callbacks.Funcs{})

		m.Assign(hooks, parttest.At(0))
		time.Sleep(time.Second)
		r.Expect("setup [0]", "claim from -2", "retry 8 after EOF", "claim from 8", "got 8", "got 9")

		s.Rebalancing()
		m.Revoke(hooks, parttest.At(0))
		r.Expect("cleanup [0]", "rewind 0@10") // the retry's seek allows a lower commit
		r.Is(s.End(), nil)
	})
}
