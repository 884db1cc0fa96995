package assignors

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A gatedAssignor blocks in Assign until the test releases it.
type gatedAssignor struct {
	strategy.Assignor
	calls chan chan struct{} // closing a received channel releases one Assign call
	open  chan struct{}      // once it is closed, Assign no longer blocks
}

func (a gatedAssignor) Unwrap() strategy.Assignor { return a.Assignor }

func (a gatedAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	release := make(chan struct{})
	a.calls <- release
	select {
	case <-release:
	case <-a.open:
	}
	return a.Assignor.Assign(ctx, g)
}

func TestStaleAssignmentIsNotSent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		assignor := gatedAssignor{
			Assignor: strategy.Cooperative(sticky.Assignor{}),
			calls:    make(chan chan struct{}, 10),
			open:     make(chan struct{}),
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{assignor}

		// Member b joins while the leader computes an assignment for a alone.
		a := start(t, "a", cfg, nil)
		staleCall := <-assignor.calls
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		currentCall := <-assignor.calls

		// That computation finishes during the next rebalance.
		close(staleCall)
		time.Sleep(100 * time.Millisecond) // time for the stale assignment to be sent by mistake
		close(currentCall)
		close(assignor.open) // on a busy machine there is a third round

		for _, m := range []*member{a, b} {
			m.Sees("a partition of its own", func(e consumer.Event) bool {
				ended, ok := e.(consumer.RebalanceEnded)
				if ok && len(ended.Assigned) != 1 {
					t.Errorf("%s: Assigned = %v, want a partition of one topic", m.Name, ended.Assigned)
				}
				return ok
			})
			m.WaitOwned(1)
		}
		apitest.OnceEach(t, 10, a, b)
	})
}

// A deadlineAssignor reports the time left until its deadline.
type deadlineAssignor struct {
	strategy.Assignor
	left chan<- time.Duration
}

func (d deadlineAssignor) Unwrap() strategy.Assignor { return d.Assignor }

func (d deadlineAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	deadline, _ := ctx.Deadline()
	d.left <- time.Until(deadline)
	return d.Assignor.Assign(ctx, g)
}

func TestAssignorDeadline(t *testing.T) {
	tests := map[string]struct {
		assignTimeout    time.Duration
		rebalanceTimeout time.Duration
		hasFallback      bool
		wantAtMost       time.Duration
	}{
		"no fallback":             {assignTimeout: time.Hour, wantAtMost: time.Hour},
		"a fallback gets half":    {assignTimeout: time.Hour, hasFallback: true, wantAtMost: time.Hour / 2},
		"default timeouts":        {hasFallback: true, wantAtMost: 5 * time.Second},
		"short rebalance timeout": {rebalanceTimeout: 6 * time.Second, hasFallback: true, wantAtMost: time.Second},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			left := make(chan time.Duration, 10)
			var assignor strategy.Assignor = deadlineAssignor{
				Assignor: strategy.Cooperative(sticky.Assignor{}), left: left,
			}
			if test.hasFallback {
				assignor = strategy.Fallback(assignor, sticky.Assignor{})
			}

			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{assignor}
			cfg.AssignTimeout = test.assignTimeout
			cfg.RebalanceTimeout = test.rebalanceTimeout

			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)

			if got := <-left; got > test.wantAtMost || got <= 0 {
				t.Errorf("Assign has %v until its deadline, want above 0 and at most %v", got, test.wantAtMost)
			}
		})
	}
}
