package consumer_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

var prepareWrappers = map[string]func(callbacks.Callbacks) callbacks.Callbacks{
	"alone": func(cb callbacks.Callbacks) callbacks.Callbacks { return cb },
	"wrapped": func(cb callbacks.Callbacks) callbacks.Callbacks {
		return callbacks.Timeout(callbacks.Chain(callbacks.Timeout(cb, 4*time.Second), callbacks.Funcs{}), time.Minute)
	},
}

// moveFour moves four partitions to a member that prepares one partition at a
// time, with a PrepareTimeout of five seconds. It returns the number of
// partitions whose prepared state was used.
func moveFour(t *testing.T, wrapper string, prepare func(context.Context) error) int32 {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 8})
	cfg := config(cluster.Addrs(), "g", "orders")
	start(t, "a", cfg, nil).WaitOwned(8)
	var used atomic.Int32
	cfg.PrepareTimeout = 5 * time.Second
	cfg.Callbacks = prepareWrappers[wrapper](&callbacks.PartitionState[int]{
		Concurrency: 1,
		Prepare:     func(ctx context.Context, _ *callbacks.Preparation) (int, error) { return 0, prepare(ctx) },
		CatchUp: func(context.Context, *callbacks.Assignment, strategy.TopicPartition, int) (int, error) {
			return int(used.Add(1)), nil
		},
	})
	start(t, "b", cfg, nil).WaitOwned(4)
	time.Sleep(2 * time.Second)
	return used.Load()
}

func TestQueueingDoesNotCountAgainstPrepareTimeout(t *testing.T) {
	for wrapper := range prepareWrappers {
		embeddedtest.RunVirtual(t, wrapper, func(t *testing.T) {
			if n := moveFour(t, wrapper, func(ctx context.Context) error {
				if deadline, _ := ctx.Deadline(); time.Until(deadline) < 4*time.Second {
					t.Errorf("Prepare has only %v", time.Until(deadline))
				}
				return takes(3*time.Second)(ctx, nil)
			}); n != 4 {
				t.Errorf("%d of 4 partitions were prepared", n)
			}
		})
	}
}

func TestMoveIsBoundedWhenPrepareHangs(t *testing.T) {
	for wrapper := range prepareWrappers {
		embeddedtest.RunVirtual(t, wrapper+" until its deadline", func(t *testing.T) {
			takesAtMost(t, 25*time.Second, "the move", func() {
				moveFour(t, wrapper, func(ctx context.Context) error {
					derived, cancel := context.WithCancel(ctx)
					defer cancel()
					<-derived.Done()
					if !errors.Is(derived.Err(), context.DeadlineExceeded) {
						t.Errorf("the context ended with %v", derived.Err())
					}
					return ctx.Err()
				})
			})
		})
		embeddedtest.RunVirtual(t, wrapper+" for good", func(t *testing.T) {
			release := make(chan struct{})
			defer close(release)
			takesAtMost(t, 20*time.Second, "the move", func() {
				moveFour(t, wrapper, func(context.Context) error { <-release; return nil })
			})
		})
	}
}

// takesAtMost fails the test if f takes longer than limit.
func takesAtMost(t *testing.T, limit time.Duration, what string, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if time.Since(began) > limit {
		t.Errorf("%s took %v, want at most %v", what, time.Since(began), limit)
	}
}
