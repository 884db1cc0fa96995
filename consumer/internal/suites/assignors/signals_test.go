package assignors

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Lag counts from the committed offset, or from Config.Start if there is none.
func TestLag(t *testing.T) {
	for _, c := range []struct {
		start callbacks.Start
		want  []float64
	}{
		{callbacks.Start{}, []float64{5, 7, 0}},
		{callbacks.Start{From: callbacks.FromLatest}, []float64{5, 0, 0}},
		{callbacks.Start{From: callbacks.FromOffset, Offset: 2}, []float64{5, 5, 0}},
		{callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(-100 * 365 * 24 * time.Hour)}, []float64{5, 7, 0}},
		{callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(24 * time.Hour)}, []float64{5, 0, 0}},
	} {
		embeddedtest.RunVirtual(t, c.start.From.String(), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{9, 7, 0}})
			s := newSpy(strategy.SignalLag)
			cfg := calm(signalConfig(cluster, s))
			cfg.Signals.MaxAge = time.Millisecond // so that each rebalance measures the lag again
			cfg.Start = c.start
			a := start(t, "a", cfg, nil)
			a.WaitOwned(3)
			if err := a.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders", Partition: 0}: {Offset: 4}}); err != nil {
				t.Fatal(err)
			}
			embeddedtest.Eventually(t, "the lag is seen", func() bool {
				time.Sleep(20 * time.Millisecond)
				_ = a.Rejoin("to see it")
				return reflect.DeepEqual(s.signal(strategy.SignalLag), c.want)
			})
		})
	}
}

// The leader measures how many records arrive per second.
func TestRate(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		s := newSpy(strategy.SignalRate)
		a := start(t, "a", signalConfig(cluster, s), nil)
		a.WaitOwned(2)
		if x := missing(a, strategy.SignalRate); x.Err != nil || !slices.Equal(x.Topics, []string{"orders"}) {
			t.Errorf("before there is a second measurement: %+v", x)
		}
		embeddedtest.Eventually(t, "a rate", func() bool {
			embeddedtest.Produce(t, cluster, "orders", 1, 10)
			_ = a.Rejoin("to see it")
			rate := s.signal(strategy.SignalRate)
			return len(rate) == 2 && rate[0] == 0 && rate[1] > 0
		})
	})
}

// Growing lag triggers one rebalance. A further change must wait for HoldDown.
func TestSignalsHaveTheGroupRebalance(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{40, 30, 20, 10}})
		measured := make(chan struct{}, 1)
		count := consumer.Signal{Name: "count", Members: func(_ context.Context, members []strategy.Member) (map[string]float64, error) {
			answer := map[string]float64{}
			for _, m := range members {
				answer[m.ID] = 0
			}
			if len(members) == 2 {
				select {
				case measured <- struct{}{}:
				default:
				}
			}
			return answer, nil
		}}
		var members [2]*member
		for i := range members {
			cfg := signalConfig(cluster, newSpy(strategy.SignalLag, "count"), count)
			cfg.Signals.HoldDown = time.Hour
			cfg.Signals.MaxAge = 10 * time.Second
			members[i] = start(t, string(rune('a'+i)), cfg, nil)
			members[i].Polls("partitions", func() bool { return strategy.Count(members[i].Owned()) > 0 })
		}
		a, b := members[0], members[1]
		settled := func(heavy int) { // heavy is the partition count of partition 0's owner
			embeddedtest.Eventually(t, "the group is settled", func() bool {
				x, y := a.Owned(), b.Owned()
				if strategy.Count(x)+strategy.Count(y) != 4 {
					return false
				}
				for _, list := range [][]strategy.TopicPartitions{x, y} {
					if len(list) == 1 && slices.Contains(list[0].Partitions, 0) {
						return len(list[0].Partitions) == heavy
					}
				}
				return false
			})
		}
		settled(2)                                          // the members' partitions have lags 40+10 and 30+20
		embeddedtest.Produce(t, cluster, "orders", 0, 1000) // the best split is now 1040 and 30+20+10
		a.Sees("a rebalance", func(e consumer.Event) bool {
			r, ok := e.(consumer.RebalanceEnded)
			return ok && r.Cause == "signals" && r.Leader && strings.HasPrefix(r.Reason, "by count, lag, 1 partitions")
		})
		settled(1)
		embeddedtest.Produce(t, cluster, "orders", 1, 5000)
		for range 10 { // wait for ten more measurements
			<-measured
		}
		if n := a.Asked() + b.Asked(); n != 1 {
			t.Errorf("%d rebalances were asked for", n)
		}
	})
}

// A change of SignalActive triggers a rebalance after a single dry run of the
// assignor.
func TestActive(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var first atomic.Int64 // selects the active partition
		var since atomic.Int64 // measurements since the change
		s := newSpy(strategy.SignalActive)
		active := consumer.Signal{Name: strategy.SignalActive, Partitions: func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error) {
			if topics[0].Name != "orders" || topics[0].Partitions != 2 {
				t.Errorf("it is asked about %+v", topics)
			}
			topics[0].Name = "mine" // the function may modify its argument
			if first.Load() == 0 {
				return map[string][]float64{"orders": {1, 0}}, nil
			}
			if since.Add(1) > 1 {
				<-ctx.Done()
			}
			return map[string][]float64{"orders": {0, 1}}, nil
		}}
		cfg := signalConfig(cluster, s, active)
		cfg.Signals.HoldDown, cfg.Signals.Timeout = time.Nanosecond, time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		if !reflect.DeepEqual(s.signal(strategy.SignalActive), []float64{1, 0}) {
			t.Errorf("the leader sees %v", s.signal(strategy.SignalActive))
		}
		before := a.Owned()[0].Partitions[0]
		first.Store(1)
		embeddedtest.Eventually(t, "partitions change places", func() bool {
			x, y := a.Owned(), b.Owned()
			return len(x) == 1 && len(y) == 1 && x[0].Partitions[0] == 1-before && y[0].Partitions[0] == before
		})
		if n := a.Asked() + b.Asked(); n != 1 {
			t.Errorf("%d rebalances were asked for", n)
		}
	})
}

// Followers measure nothing, and neither does a leader whose assignor uses no
// signal.
func TestNothingIsMeasuredInVain(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var calls [2]atomic.Int64
		counts := func(i int) consumer.Signal {
			return consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
				calls[i].Add(1)
				return map[string][]float64{"orders": {1, 1}}, nil
			}}
		}
		s := newSpy("mood")
		a := start(t, "a", signalConfig(cluster, s, counts(0)), nil)
		a.WaitOwned(2)
		b := start(t, "b", signalConfig(cluster, s, counts(1)), nil)
		a.WaitOwned(1)
		before := calls[0].Load()
		embeddedtest.Eventually(t, "the leader measures", func() bool { return calls[0].Load() > before+3 })
		if n := calls[1].Load(); n > 0 {
			t.Errorf("one that does not lead has measured %d times", n)
		}
		a.Closes() // member b becomes the leader
		b.WaitOwned(2)
		embeddedtest.Eventually(t, "the next leader measures", func() bool { return calls[1].Load() > 3 })
		b.Closes()
		before = calls[1].Load()
		cfg := signalConfig(cluster, strategy.Cooperative(sticky.Assignor{}), counts(1))
		c := start(t, "c", cfg, nil)
		c.WaitOwned(2)
		c.Closes()
		if calls[1].Load() != before {
			t.Error("what nobody looks at is measured")
		}
	})
}

// Members report their uptime only if their assignor uses it.
func TestUptime(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		s := newSpy(strategy.SignalUptime)
		a := start(t, "a", calm(signalConfig(cluster, s)), nil)
		a.WaitOwned(2)
		b := start(t, "b", calm(signalConfig(cluster, newSpy(strategy.SignalLag))), nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		x := missing(a, strategy.SignalUptime)
		if !slices.Equal(x.Members, []string{b.Stats().Member}) {
			t.Errorf("missing is %+v", x)
		}
		g := s.last()
		if len(g.Members) != 2 {
			t.Errorf("%d members", len(g.Members))
		}
		for _, m := range g.Members {
			if says := m.ID == a.Stats().Member; says != (m.Uptime > 0) {
				t.Errorf("%s has been running for %v", m.ID, m.Uptime)
			}
		}
	})
}

// A measurement hangs during a rebalance. The leader uses the earlier values
// instead of waiting.
func TestPlanTakesWhatIsKnown(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		s := newSpy("mood")
		var calls atomic.Int64
		cfg := calm(signalConfig(cluster, s, consumer.Signal{Name: "mood", Partitions: func(ctx context.Context, _ []strategy.Topic) (map[string][]float64, error) {
			if calls.Add(1) > 1 {
				<-ctx.Done()
			}
			return map[string][]float64{"orders": {1, 2}}, nil
		}}))
		cfg.Signals.Timeout = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		ended := func(n int) {
			t.Helper()
			a.Wait("the end of a rebalance", func() bool { return a.Count() == 2 && len(a.RebalancesEnded()) == n })
		}
		for round := range 2 {
			ended(round + 1)
			synctest.Wait() // let the previous measurement finish, so that the rebalance can start a new one
			_ = a.Rejoin("to have a plan")
		}
		ended(3)
		if got := s.signal("mood"); !slices.Equal(got, []float64{1, 2}) {
			t.Errorf("the leader sees %v", got)
		}
		embeddedtest.Eventually(t, "a measurement with the rebalance", func() bool { return calls.Load() == 2 })
	})
}

// The assignor starts using another signal while the group is stable, as when a
// rules file is replaced.
func TestAssignorLooksElsewhere(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		s := newSpy(strategy.SignalLag)
		var calls atomic.Int64
		cfg := signalConfig(cluster, s, consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls.Add(1)
			return map[string][]float64{"orders": {1, 2}}, nil
		}})
		cfg.Signals.HoldDown = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		if calls.Load() > 0 {
			t.Error("what nobody looks at is measured")
		}
		s.look("mood")
		embeddedtest.Eventually(t, "it is tried with that", func() bool { return slices.Equal(s.signal("mood"), []float64{1, 2}) })
		if n := a.Asked(); n > 0 {
			t.Errorf("%d rebalances were asked for", n)
		}
	})
}

const cpuRules = "name: p\ncapacity: member.signals.cpu ?? 1\n"

// A goldCPU is a member signal. It is 1 for all members until raised is set, and
// then 3 for the gold member.
type goldCPU struct{ raised atomic.Bool }

func (c *goldCPU) configure(cfg *consumer.Config) {
	measure := func(ctx context.Context, members []strategy.Member) (map[string]float64, error) {
		if c.raised.Load() {
			return cpuByTier(ctx, members)
		}
		cpus := map[string]float64{}
		for _, m := range members {
			cpus[m.ID] = 1
		}
		return cpus, nil
	}
	cfg.Signals = consumer.Signals{
		Measure: []consumer.Signal{{Name: "cpu", Members: measure}}, Interval: time.Second, HoldDown: time.Second,
	}
}

// An outage makes an assignor fail while down is set.
type outage struct {
	strategy.Assignor
	down *atomic.Bool
}

func (o outage) Unwrap() strategy.Assignor { return o.Assignor }

func (o outage) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if o.down.Load() {
		return strategy.Assignment{}, errors.New("the assignor is down")
	}
	return o.Assignor.Assign(ctx, g)
}

// An assignor fails in one rebalance, and recovers with the fallback's result.
// Signals must start rebalances again.
func TestSignalsAfterARecoveryThatMovesNothing(t *testing.T) {
	tune.Slow(t)
	for name, fails := range map[string]bool{"control": false, "after a failure": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			var cpu goldCPU
			var down atomic.Bool
			g := startRuled(t, true, func(cfg *consumer.Config) {
				cpu.configure(cfg)
				cfg.Assignors[0] = outage{cfg.Assignors[0], &down}
			})
			g.edit(cpuRules, 0, 1)
			g.wantAfter(applyTime, 6, 0)

			down.Store(fails)
			if err := g.members[0].Rejoin("any cause"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			down.Store(false)
			g.wantAfter(2*time.Minute, 6, 0)
			g.wantPolicy(0, cpuRules, cpuRules, "") // the leader says that the policy works again

			cpu.raised.Store(true)
			g.wantAfter(10*time.Minute, 9, 2)
		})
	}
}

// Rules fail in one rebalance, and their correction keeps the assignment. Signals
// must start rebalances again.
func TestSignalsAfterACorrectionThatMovesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var cpu goldCPU
		g := startRuled(t, true, cpu.configure)
		cpu.raised.Store(true)
		time.Sleep(time.Minute)
		// These rules pass their dry run, and divide by zero once the signal has fallen.
		g.edit("name: p\ncapacity: 'member.labels.tier == \"gold\" ? 2 / (member.signals.cpu - 1) : 1'\n", 0, 1)
		time.Sleep(applyTime)
		cpu.raised.Store(false)
		time.Sleep(applyTime)
		if err := g.members[0].Rejoin("any cause"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(applyTime)
		if g.logged("assignor failed") == 0 {
			t.Fatalf("want the rules to fail; the log is:\n%s", &g.log)
		}
		g.edit(cpuRules, 0, 1)
		g.wantAfter(2*time.Minute, 6, 0)
		g.wantPolicy(0, cpuRules, cpuRules, "")

		cpu.raised.Store(true)
		g.wantAfter(10*time.Minute, 9, 2)
	})
}

// A spy is an assignor that records its input. It uses one signal as the
// partitions' weights. Starting with the heaviest, it gives each partition to
// the least loaded member. If the signal is missing, it uses the sticky
// assignor.
type spy struct {
	weighs string

	mu      sync.Mutex
	looksAt []string
	seen    []*strategy.Group
}

func newSpy(weighs string, others ...string) *spy {
	return &spy{looksAt: append(others, weighs), weighs: weighs}
}

func (*spy) Name() string                { return "cooperative-spy" }
func (*spy) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (s *spy) Signals() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.looksAt
}

// look adds a signal to those that the assignor uses.
func (s *spy) look(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.looksAt = append(slices.Clone(s.looksAt), name)
}

func (s *spy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.mu.Lock()
	s.seen = append(s.seen, g.Clone())
	s.mu.Unlock()
	return strategy.Cooperative(sharing{s.weighs}).Assign(ctx, g)
}

// last returns the input of the latest Assign call.
func (s *spy) last() *strategy.Group {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.seen) == 0 {
		return &strategy.Group{}
	}
	return s.seen[len(s.seen)-1]
}

// signal returns a signal's values for the only topic of the last input.
func (s *spy) signal(name string) []float64 {
	if g := s.last(); len(g.Topics) == 1 {
		return g.Topics[0].Signals[name]
	}
	return nil
}

type sharing struct{ weighs string }

func (sharing) Name() string { return "sharing" }

func (s sharing) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Topics) != 1 || g.Topics[0].Signals[s.weighs] == nil {
		return sticky.Assignor{}.Assign(ctx, g)
	}
	weights := g.Topics[0].Signals[s.weighs]
	order := make([]int32, len(weights))
	for p := range order {
		order[p] = int32(p)
	}
	slices.SortStableFunc(order, func(p, q int32) int { return cmp.Compare(weights[q], weights[p]) })
	loads, has := make([]float64, len(g.Members)), make([][]int32, len(g.Members))
	for _, p := range order {
		to := 0
		for m := range loads {
			if cmp.Or(cmp.Compare(loads[m], loads[to]), cmp.Compare(len(has[m]), len(has[to]))) < 0 {
				to = m
			}
		}
		loads[to] += weights[p]
		has[to] = append(has[to], p)
	}
	answer := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for m, list := range has {
		slices.Sort(list)
		answer.Members[g.Members[m].ID] = nil
		if len(list) > 0 {
			answer.Members[g.Members[m].ID] = []strategy.TopicPartitions{{Topic: g.Topics[0].Name, Partitions: list}}
		}
	}
	return answer, nil
}

// signalConfig makes the leader measure signals often, with a generous timeout.
func signalConfig(cluster *embedded.Cluster, s strategy.Assignor, measure ...consumer.Signal) consumer.Config {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{s}
	cfg.Commits = consumer.CommitManual
	cfg.Signals = consumer.Signals{
		Measure: measure, Interval: 30 * time.Millisecond, Timeout: embeddedtest.Patience,
		MaxAge: time.Hour, HoldDown: -1,
	}
	return cfg
}

// calm turns off periodic measurements, so that signals trigger no rebalance.
func calm(cfg consumer.Config) consumer.Config {
	cfg.Signals.Interval = time.Hour
	return cfg
}

// missing waits for a SignalMissing event about the named signal.
func missing(m *member, signal string) (found consumer.SignalMissing) {
	m.T.Helper()
	m.Sees("a plan without "+signal, func(e consumer.Event) bool {
		x, ok := e.(consumer.SignalMissing)
		ok = ok && x.Signal == signal
		if ok {
			found = x
		}
		return ok
	})
	return found
}
