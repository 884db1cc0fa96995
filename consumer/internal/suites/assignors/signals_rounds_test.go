package assignors

import (
	"context"
	"fmt"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Signal values change constantly, and each change would move a partition. All
// rounds of a rebalance use the same values, so the second round is the last.
func TestRoundsSeeTheSame(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		s := newSpy("mood", strategy.SignalUptime)
		var calls atomic.Int64
		mood := consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			n := calls.Add(1)
			list := make([]float64, 6)
			for p := range list {
				list[p] = float64((int64(p)*7+n*13)%17+1) + float64(n)/1e6 // no two measurements are alike
			}
			return map[string][]float64{"orders": list}, nil
		}}
		cfg := signalConfig(cluster, s, mood)
		cfg.Signals.Interval = time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)
		b := start(t, "b", cfg, nil)
		embeddedtest.Eventually(t, "all is assigned", func() bool { return strategy.Count(a.Owned()) == 3 && strategy.Count(b.Owned()) == 3 })
		var rounds []*strategy.Group
		s.mu.Lock()
		for _, g := range s.seen {
			if len(g.Members) == 2 {
				rounds = append(rounds, g)
			}
		}
		s.mu.Unlock()
		if len(rounds) != 2 {
			t.Fatalf("there are %d rounds", len(rounds))
		}
		if x, y := rounds[0], rounds[1]; x.Topics[0].Signals["mood"] == nil || !reflect.DeepEqual(x.Topics[0].Signals, y.Topics[0].Signals) {
			t.Errorf("the rounds see %v and %v", x.Topics[0].Signals, y.Topics[0].Signals)
		}
		for m := range rounds[0].Members {
			if x, y := rounds[0].Members[m], rounds[1].Members[m]; x.Uptime == 0 || x.Uptime != y.Uptime {
				t.Errorf("the rounds see that %s has been running for %v and %v", x.ID, x.Uptime, y.Uptime)
			}
		}
		seen := calls.Load()
		_ = a.Rejoin("to have a plan of another rebalance")
		embeddedtest.Eventually(t, "it is planned by other numbers", func() bool {
			return calls.Load() > seen && !reflect.DeepEqual(s.last().Topics[0].Signals, rounds[1].Topics[0].Signals)
		})
	})
}

// A member joins while the leader measures signals for the old membership. The
// leader cancels that measurement, and measures again for the new assignment.
// No dry run of the assignor may delay the assignment.
func TestNoTryBeforeAPlan(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var slow atomic.Bool
		measuring := make(chan struct{})
		s := &watched{spy: newSpy("mood")}
		mood := consumer.Signal{Name: "mood", Members: func(ctx context.Context, members []strategy.Member) (map[string]float64, error) {
			if len(members) == 1 && s.tries.Load() > 2 && slow.CompareAndSwap(false, true) {
				close(measuring)
				<-ctx.Done()
			}
			answer := map[string]float64{}
			for _, m := range members {
				answer[m.ID] = 1
			}
			return answer, nil
		}}
		cfg := signalConfig(cluster, s, mood)
		cfg.Signals.HoldDown = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		<-measuring
		tries := s.tries.Load()
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		if n := s.tries.Load(); n > tries {
			t.Errorf("the group as it was before is tried %d times", n-tries)
		}
	})
}

// watched is an assignor that counts its calls for a group with one member.
type watched struct {
	*spy
	tries atomic.Int64
}

func (w *watched) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Members) == 1 {
		w.tries.Add(1)
	}
	return w.spy.Assign(ctx, g)
}

// The first assignor always hangs, so its fallback computes the assignment. The
// leader must stop its periodic dry runs of the assignors after the first
// dry run.
func TestTriesOfAChainThatHangs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		s := &stuck{spy: newSpy("mood"), forever: make(chan struct{})}
		defer close(s.forever)
		var calls atomic.Int64
		chain := strategy.Fallback(s, strategy.Cooperative(sticky.Assignor{}))
		chain.Timeout = 20 * time.Millisecond
		cfg := signalConfig(cluster, chain, consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls.Add(1)
			return map[string][]float64{"orders": {1, 2}}, nil
		}})
		cfg.Signals.HoldDown = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "measurements", func() bool { return calls.Load() > 10 })
		if n := s.asked.Load(); n != 2 {
			t.Errorf("it was asked %d times, for one plan", n)
		}
		a.Closes()
	})
}

type stuck struct {
	*spy
	forever chan struct{}
	asked   atomic.Int64
}

func (s *stuck) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	s.asked.Add(1)
	<-s.forever
	return strategy.Assignment{}, nil
}

// Several rebalances finish while OnAssign runs. Each is reported in order,
// with its own reason and partitions.
func TestGenerationsDuringCallback(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var generation atomic.Int32
		cluster.Fake().ControlKey(int16(kmsg.Heartbeat), func(r kmsg.Request) (kmsg.Response, error, bool) {
			generation.Store(r.(*kmsg.HeartbeatRequest).Generation)
			return nil, nil, false
		})
		held, release := context.WithCancel(t.Context())
		defer release()
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			<-held.Done()
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		for _, next := range []int32{2, 3} {
			if err := a.Rejoin(fmt.Sprint("for ", next)); err != nil {
				t.Fatal(err)
			}
			a.Polls("the next generation", func() bool { return generation.Load() == next })
		}
		release()
		var got []string
		a.Wait("three rebalances", func() bool {
			got = nil
			for _, e := range a.Events {
				switch e := e.(type) {
				case consumer.RebalanceBegan:
					got = append(got, e.Reason)
				case consumer.RebalanceEnded:
					got = append(got, fmt.Sprintf("%d adds %d", e.Generation, strategy.Count(e.Added)))
				}
			}
			return len(got) >= 6
		})
		if want := []string{"1 adds 2", "for 2", "2 adds 0", "for 3", "3 adds 0"}; !reflect.DeepEqual(got[1:], want) {
			t.Errorf("events %q, want %q", got[1:], want)
		}
	})
}
