package supervisor

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/sessiontest"
)

// The end of an empty log is offset 0. Looking the end up again for a retry
// would skip the record that failed.
func TestRetryKeepsAStartThatResolvedToZero(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		r.Cluster.AddPartitions(parttest.Topic, 1)
		empty := parttest.At(2)
		failed := false
		consume := func(_ sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
			for m := range c.Messages() {
				r.Notef("got %d", m.Offset)
				if !failed {
					failed = true
					return io.EOF
				}
			}
			return nil
		}
		s := New(Options{Handler: sessiontest.Handler{Journal: r.Journal, Consume: consume}})
		m := sessiontest.New(r, func(w *partition.Worker) partition.Dispatcher { return s.Dispatcher(w, nil, readOne) })
		s.Bind(Member{
			Handled: func() {},
			Member:  m.Member, CloseTimeout: time.Minute, FailingTime: time.Minute,
			RunContext: r.T.Context(), Fail: r.Fail, FailedLate: func(Failure) {},
			Retry: func(context.Context, any, Failure, *int) bool { return true },
		})
		hooks := s.Callbacks(callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.SetStart(empty, callbacks.Start{From: callbacks.FromLatest})
		}})
		m.Assign(hooks, empty)
		time.Sleep(time.Second)
		r.Expect("setup [2]", "claim from -1")

		r.Cluster.Produce(empty, 1)
		time.Sleep(time.Second)
		r.Expect("got 0", "claim from -1", "got 0")

		s.Rebalancing()
		m.Revoke(hooks, empty)
		r.Is(s.End(), nil)
	})
}
