package assignors

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Signal functions fail in various ways. The leader reports the cause, and
// assigns without the signal.
func TestBadSignals(t *testing.T) {
	var forever chan struct{} // each subtest makes its own, as synctest bubbles cannot share a channel
	for why, c := range map[string]struct {
		measure func(ctx context.Context) (map[string][]float64, error)
		says    string
	}{
		"error": {func(context.Context) (map[string][]float64, error) { return nil, errors.New("no luck") }, "no luck"},
		"panic": {func(context.Context) (map[string][]float64, error) { panic("bad day") }, "bad day"},
		"nothing": {func(context.Context) (map[string][]float64, error) { return nil, nil },
			"no values for topic orders"},
		"too short": {func(context.Context) (map[string][]float64, error) { return map[string][]float64{"orders": {1}}, nil }, "1 numbers for the 2 partitions"},
		"NaN": {func(context.Context) (map[string][]float64, error) {
			return map[string][]float64{"orders": {1, math.NaN()}}, nil
		}, "NaN"},
		"hangs": {func(context.Context) (map[string][]float64, error) {
			<-forever
			return nil, nil
		}, "no response within"},
		"hangs until it is given up": {func(ctx context.Context) (map[string][]float64, error) {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}, "no response within"},
	} {
		embeddedtest.RunVirtual(t, why, func(t *testing.T) {
			forever = make(chan struct{})
			t.Cleanup(func() { close(forever) })
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
			var running, most atomic.Int32
			cfg := signalConfig(cluster, newSpy("mood", strategy.SignalLag), consumer.Signal{
				Name: "mood",
				Partitions: func(ctx context.Context, _ []strategy.Topic) (map[string][]float64, error) {
					if running.Add(1) > 1 {
						most.Store(2)
					}
					defer running.Add(-1)
					return c.measure(ctx)
				},
			})
			cfg.Signals.Timeout = 5 * time.Second
			if strings.HasPrefix(why, "hangs") {
				cfg.Signals.Timeout = 50 * time.Millisecond
			}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			a.Sees("why it is not measured", func(e consumer.Event) bool {
				x, ok := e.(consumer.SignalTrouble)
				return ok && x.Signal == "mood" && x.Err != nil && strings.Contains(x.Err.Error(), c.says)
			})
			if x := missing(a, "mood"); !slices.Equal(x.Topics, []string{"orders"}) {
				t.Errorf("missing is %+v", x)
			}
			a.WaitRecords(6)
			b := start(t, "b", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)
			if most.Load() > 0 {
				t.Error("the function is called while it runs")
			}
			if why != "hangs" {
				a.Closes()
				b.Closes()
				return
			}
			embeddedtest.Eventually(t, "it is not called again", func() bool {
				_ = a.Rejoin("to see why a plan is made without it")
				a.Mu.Lock()
				defer a.Mu.Unlock()
				return slices.ContainsFunc(a.Events, func(e consumer.Event) bool {
					x, ok := e.(consumer.SignalMissing)
					return ok && x.Err != nil &&
						strings.Contains(x.Err.Error(), "has not returned from its previous call")
				})
			})
		})
	}
}

// A signal's failure and its recovery are each reported once.
func TestSignalComesBack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var calls atomic.Int64
		cfg := signalConfig(cluster, newSpy("mood"), consumer.Signal{Name: "mood", Partitions: func(
			context.Context, []strategy.Topic,
		) (map[string][]float64, error) {
			if calls.Add(1) < 4 {
				return nil, errors.New("no luck")
			}
			return map[string][]float64{"orders": {1, 2}}, nil
		}})
		a := start(t, "a", cfg, nil)
		a.Sees("it comes back", func(e consumer.Event) bool { return e == consumer.SignalTrouble{Signal: "mood"} })
		a.Mu.Lock()
		defer a.Mu.Unlock()
		n := 0
		for _, e := range a.Events {
			if x, ok := e.(consumer.SignalTrouble); ok && x.Err != nil {
				n++
			}
		}
		if n != 1 {
			t.Errorf("that it fails is told %d times", n)
		}
	})
}

// The assignor uses a signal that nothing measures.
func TestUnmeasuredSignal(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		a := start(t, "a", calm(signalConfig(cluster, newSpy("mood"))), nil)
		if x := missing(a, "mood"); x.Err == nil || !strings.Contains(x.Err.Error(), "Config.Signals.Measure") {
			t.Errorf("it is said to be missing as %v", x.Err)
		}
		a.WaitOwned(2)
	})
}

// One of three brokers does not respond to ListOffsets. Its partitions are
// given the average lag of the other partitions.
func TestSilentBroker(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 3}, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{2, 4, 6}})
		for p := range int32(3) {
			embeddedtest.Move(t, cluster, "orders", p, p)
		}
		release := make(chan struct{})
		fake := cluster.Fake()
		fake.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if fake.CurrentNode() != 2 {
				return nil, nil, false
			}
			fake.SleepControl(func() { <-release })
			return nil, nil, false
		})
		defer close(release)
		s := newSpy(strategy.SignalLag)
		cfg := calm(signalConfig(cluster, s))
		cfg.Signals.Timeout = time.Second
		a := start(t, "a", cfg, nil)
		x := missing(a, strategy.SignalLag)
		if !slices.Equal(x.Partly, []string{"orders"}) || len(x.Topics) > 0 {
			t.Errorf("missing is %+v", x)
		}
		a.WaitOwned(3)
		if got := s.signal(strategy.SignalLag); !slices.Equal(got, []float64{2, 4, 3}) {
			t.Errorf("the leader sees %v", got)
		}
	})
}

// A partition's leader changes between measurements. The new leader is found,
// and no value is missing.
func TestLeaderMovesBetweenMeasurements(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{2}})
		embeddedtest.Move(t, cluster, "orders", 0, 0)
		s := newSpy(strategy.SignalLag)
		cfg := signalConfig(cluster, s)
		cfg.Signals.HoldDown, cfg.TopicInterval = time.Hour, time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "the lag is seen", func() bool { return slices.Equal(s.signal(strategy.SignalLag), []float64{2, 2}) })
		embeddedtest.Produce(t, cluster, "orders", 0, 3)
		embeddedtest.Move(t, cluster, "orders", 0, 1)
		embeddedtest.Produce(t, cluster, "orders", 1, 1)
		embeddedtest.Eventually(t, "the lag at the new leader is seen", func() bool { return slices.Equal(s.signal(strategy.SignalLag), []float64{5, 3}) })
		a.Mu.Lock()
		defer a.Mu.Unlock()
		for _, e := range a.Events {
			if x, ok := e.(consumer.SignalTrouble); ok {
				t.Errorf("it is told that %v", x.Err)
			}
		}
	})
}

// A denied OffsetFetch must not count as a group without committed offsets.
func TestCommittedOffsetsAreRefused(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed,
			When: func(r kmsg.Request) bool {
				return !r.(*kmsg.OffsetFetchRequest).RequireStable // only the lag measurement omits RequireStable
			},
		})
		s := newSpy(strategy.SignalLag)
		a := start(t, "a", calm(signalConfig(cluster, s)), nil)
		a.WaitRecords(6)
		if x := missing(a, strategy.SignalLag); !slices.Equal(x.Topics, []string{"orders"}) || x.Err == nil || !strings.Contains(x.Err.Error(), "an ACL is missing: Read on Group g") {
			t.Errorf("missing is %+v", x)
		}
	})
}

// A signal that goes missing must not trigger a rebalance.
func TestLessIsKnown(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var failing, calls atomic.Int64
		s := newSpy("mood", "count")
		cfg := signalConfig(cluster, s, consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			if failing.Load() > 0 {
				return nil, errors.New("no luck")
			}
			return map[string][]float64{"orders": {1, 2}}, nil
		}}, consumer.Signal{Name: "count", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls.Add(1)
			return map[string][]float64{"orders": {1, 2}}, nil
		}})
		cfg.Signals.MaxAge, cfg.Signals.HoldDown = 300*time.Millisecond, time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "tries", func() bool { return calls.Load() > 3 })
		failing.Store(1)
		a.Sees("that it fails", func(e consumer.Event) bool {
			x, ok := e.(consumer.SignalTrouble)
			return ok && x.Err != nil
		})
		for before := calls.Load(); calls.Load() < before+20; time.Sleep(5 * time.Millisecond) {
			if s.signal("mood") == nil {
				t.Fatal("the assignor is tried without a signal that it decided by")
			}
		}
	})
}

// If OffsetFetch gets no response, the leader assigns without lag.
func TestCommittedOffsetsAreSilent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
		release := make(chan struct{})
		fake := cluster.Fake()
		fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if r.(*kmsg.OffsetFetchRequest).RequireStable { // a member that fetches its start offsets
				return nil, nil, false
			}
			fake.SleepControl(func() { <-release })
			return nil, nil, false
		})
		defer close(release)
		s := newSpy(strategy.SignalLag)
		cfg := calm(signalConfig(cluster, s))
		cfg.Signals.Timeout = 100 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitRecords(6)
		if x := missing(a, strategy.SignalLag); !slices.Equal(x.Topics, []string{"orders"}) {
			t.Errorf("missing is %+v", x)
		}
	})
}

// If the assignor hangs in one of the leader's periodic dry runs, the leader
// does not start another dry run.
func TestTriesThatHang(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		h := &hanging{spy: newSpy("mood"), forever: make(chan struct{})}
		defer close(h.forever)
		var calls atomic.Int64
		cfg := signalConfig(cluster, h, consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls.Add(1)
			return map[string][]float64{"orders": {1, 2}}, nil
		}})
		cfg.Signals.HoldDown, cfg.AssignTimeout = time.Hour, 50*time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "measurements", func() bool { return calls.Load() > 10 })
		if n := h.tries.Load(); n != 1 {
			t.Errorf("it was tried %d times", n)
		}
		a.Closes()
	})
}

type hanging struct {
	*spy
	forever chan struct{}
	tries   atomic.Int64
}

func (h *hanging) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if g.Members[0].Generation >= 0 {
		h.tries.Add(1)
		<-h.forever
	}
	return h.spy.Assign(ctx, g)
}
