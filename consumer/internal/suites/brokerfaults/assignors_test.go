package brokerfaults_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/testkit/assignortest"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A holders records who has each partition, from OnAssign until OnRevoke has
// returned. It calls check after each assignment.
type holders struct {
	mu    sync.Mutex
	of    map[strategy.TopicPartition]int
	check func(of map[strategy.TopicPartition]int)
}

func (h *holders) callbacks(member int, warmUp time.Duration) callbacks.Funcs {
	f := callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			h.mu.Lock()
			defer h.mu.Unlock()
			for p := range callbacks.Each(a.Added) {
				h.of[p] = member
			}
			h.check(h.of)
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			h.mu.Lock()
			defer h.mu.Unlock()
			for p := range callbacks.Each(r.Removed) {
				delete(h.of, p)
			}
			return nil
		},
	}
	if warmUp > 0 {
		f.OnPrepare = func(context.Context, *callbacks.Preparation) error { time.Sleep(warmUp); return nil }
	}
	return f
}

func (h *holders) expect(w *world, partitions, members int) {
	w.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	got := len(slices.Compact(slices.Sorted(maps.Values(h.of))))
	if len(h.of) != partitions || got != members {
		w.t.Errorf("%d members have %d partitions, want %d and %d", got, len(h.of), members, partitions)
	}
}

// A topic appears just as a member joins. The eager group is the control.
func TestJoinStaysTogether(t *testing.T) {
	tune.Slow(t)
	eager := rangeassign.Assignor{}
	forEach(t, []api{viaRun, viaBatch, viaPoll, viaTransact}, func(t *testing.T, via api) {
		for _, a := range []strategy.Assignor{eager, strategy.Cooperative(eager)} {
			for _, warmUp := range []time.Duration{0, 5 * time.Second} {
				simulate(t, sim.Options{}, func(w *world) { joinWithNewTopic(w, via, a, warmUp) })
			}
		}
	})
}

func joinWithNewTopic(w *world, via api, a strategy.Assignor, warmUp time.Duration) {
	h := holders{of: map[strategy.TopicPartition]int{}, check: func(of map[strategy.TopicPartition]int) {
		for p, member := range of {
			if other, held := of[at(int(p.Partition))]; held && other != member {
				w.t.Errorf("%s: got %v, want one member for each number", a.Name(), of)
			}
		}
	}}
	start := func(member int) {
		w.start(setup{api: via, config: consumer.Config{
			Topics: []string{orders, "payments"}, TopicInterval: time.Hour,
			Assignors: []strategy.Assignor{a}, Callbacks: h.callbacks(member, warmUp),
		}})
	}
	w.CreateTopic(orders, 4)
	start(0)
	time.Sleep(10 * time.Second)
	w.CreateTopic("payments", 4)
	start(1)
	time.Sleep(30 * time.Second)
	h.expect(w, 8, 2)
}

// rotating is a Sarama strategy that begins with another member in each plan.
type rotating struct {
	sarama.BalanceStrategy
	plans *atomic.Int32
}

func (r rotating) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	ids, first := slices.Sorted(maps.Keys(members)), r.plans.Add(1)
	plan := sarama.BalanceStrategyPlan{}
	for _, p := range topics[orders] {
		plan.Add(ids[int(first+p)%len(ids)], orders, p)
	}
	return plan, nil
}

func TestPlanThatIsNotRepeatable(t *testing.T) {
	for _, options := range []saramagroup.Options{{}, {HandOver: true}} {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 20)
			plans := new(atomic.Int32)
			var programs []*saramaProgram
			for range 11 {
				programs = append(programs, new(saramaProgram).open(w, options, func(c *sarama.Config) {
					s := rotating{sarama.NewBalanceStrategyRoundRobin(), plans}
					c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{s}
				}).loop())
				time.Sleep(4 * time.Second)
			}
			time.Sleep(15 * time.Second)
			before := plans.Load()
			w.expectHandled(5*time.Second, w.produceAll(20, 1))
			time.Sleep(time.Minute)
			if more := plans.Load() - before; more > 0 {
				w.t.Errorf("HandOver %t: %d more plans after 15 s, want 0", options.HandOver, more)
			}
			warned := strings.Contains(programs[0].log.logged(), "returned a different result")
			if warned != options.HandOver {
				w.t.Errorf("the leader warns of the strategy: %t, want %t", warned, options.HandOver)
			}
		})
	}
}

// chosen gives all partitions to the member with the label that it reads from
// outside the group.
type chosen struct{ name *atomic.Value }

func (chosen) Name() string { return "chosen" }

func (c chosen) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	g = g.Clone()
	for i := range g.Members {
		g.Members[i].Draining = g.Members[i].Labels["name"] != c.name.Load()
	}
	return rangeassign.Assignor{}.Assign(ctx, g)
}

func TestRejoinOverridesMovesUnderWay(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		a := chosen{new(atomic.Value)}
		h := holders{of: map[strategy.TopicPartition]int{}, check: func(map[strategy.TopicPartition]int) {}}
		a.name.Store("0")
		var last *app
		for member := range 3 {
			last = w.start(setup{config: consumer.Config{
				Assignors: []strategy.Assignor{strategy.Cooperative(a)}, Callbacks: h.callbacks(member, 20*time.Second),
				Labels: map[string]string{"name": strconv.Itoa(member)},
			}})
			time.Sleep(10 * time.Second)
		}
		for _, name := range []string{"1", "2"} { // the second comes during the warm-up
			a.name.Store(name)
			w.must(last.consumer.Rejoin("the choice has changed"))
			time.Sleep(10 * time.Second)
		}
		time.Sleep(time.Minute)
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.of[at(0)] != 2 || h.of[at(1)] != 2 {
			w.t.Errorf("got %v, want member 2 for both", h.of)
		}
	})
}

// Partitions 0 to 3 are unread until the gold member has passed on others.
func TestLimitHoldsInAWarmUp(t *testing.T) {
	text := "name: capped\nlimit: 4\neligible: partition.number >= 4 || member.labels.tier == 'gold'"
	capped, err := rules.Parse("capped.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, warmUp := range []time.Duration{0, 20 * time.Second} {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 12)
			h := holders{of: map[strategy.TopicPartition]int{}, check: func(of map[strategy.TopicPartition]int) {
				counts := map[int]int{}
				for _, member := range of {
					counts[member]++
				}
				if slices.Max(slices.Collect(maps.Values(counts))) > 4 {
					w.t.Errorf("with a warm-up of %v the members have %v, want at most 4 each", warmUp, counts)
				}
			}}
			for member, tier := range []string{"gold", "trial", "trial"} {
				w.start(setup{config: consumer.Config{
					Assignors: []strategy.Assignor{strategy.Cooperative(capped)},
					Labels:    map[string]string{"tier": tier}, Callbacks: h.callbacks(member, warmUp),
				}})
				time.Sleep(time.Minute)
			}
			h.expect(w, 12, 3)
		})
	}
}

// forgetful states that only the last member may own partition 0, and assigns it
// to the first.
type forgetful struct{ roundrobin.Assignor }

func (forgetful) Name() string { return "forgetful" }

func (forgetful) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	last := len(t.Group.Members) - 1
	return strategy.Constraints{Eligible: func(m, i int) bool { return i != 0 || m == last }}, nil
}

func TestBrokenConstraintsDoNotRebalanceForEver(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 4)
		s := setup{config: consumer.Config{Assignors: []strategy.Assignor{forgetful{}}}}
		a := w.start(s)
		w.start(s)
		time.Sleep(time.Minute)
		before := a.consumer.Stats().Generation
		time.Sleep(5 * time.Minute)
		if n := a.consumer.Stats().Generation - before; n > 0 {
			w.t.Errorf("%d rebalances while nothing changed, want 0", n)
		}
	})
}

// remote stands for a plugin. While it is down, its methods return the result of
// fail.
type remote struct {
	down        *atomic.Bool
	fail        func(context.Context) error
	constraints bool
}

func (remote) Name() string { return "remote" }

func (r remote) call(ctx context.Context) error {
	if r.down.Load() {
		return r.fail(ctx)
	}
	return nil
}

func (r remote) Constraints(ctx context.Context, _ *strategy.Table) (strategy.Constraints, error) {
	if !r.constraints {
		return strategy.Constraints{}, nil
	}
	return strategy.Constraints{}, r.call(ctx)
}

func (r remote) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if err := r.call(ctx); err != nil {
		return strategy.Assignment{}, err
	}
	return sticky.Assignor{}.Assign(ctx, g)
}

// saramagroup sets AssignTimeout to half of the rebalance timeout.
func TestHungAssignorDoesNotOutlastTheRebalance(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 4)
		hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		a := remote{down: new(atomic.Bool), fail: hang, constraints: true}
		options := saramagroup.Options{Assignors: []strategy.Assignor{a}}
		first := new(saramaProgram).open(w, options, nil).loop()
		w.expectHandled(time.Minute, w.produceAll(4, 10))
		before := first.ConsumerGroup.(saramagroup.Group).Stats().Generation
		a.down.Store(true)
		new(saramaProgram).open(w, options, nil).loop()
		time.Sleep(3 * time.Minute)
		if n := first.ConsumerGroup.(saramagroup.Group).Stats().Generation - before; n != 1 {
			w.t.Errorf("the join took %d generations, want 1", n)
		}
		w.expectHandled(5*time.Second, w.produceAll(4, 10))
	})
}

type remotePlugin struct{ remote }

func (p remotePlugin) HostTraits() call.Traits {
	return (&assignortest.Plugin{OnStart: p.call}).Traits()
}

// A follower's plugin cannot start. Its readiness says whether it would read
// everything as leader, which it then becomes.
func TestPluginThatCannotStart(t *testing.T) {
	limited := sticky.Assignor{Within: strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Limit: func(int) int { return 8 }}
	})}
	for name, c := range map[string]struct {
		constraints bool
		fallback    strategy.Assignor
		ready       bool
	}{
		"no constraints":           {false, sticky.Assignor{}, true},
		"constraints":              {true, sticky.Assignor{}, false},
		"the fallback has its own": {true, limited, true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 4)
				var log service
				start := func(down *atomic.Bool) *app {
					crash := func(context.Context) error { return errors.New("exit status 1") }
					a := strategy.Fallback(remotePlugin{remote{down, crash, c.constraints}}, c.fallback)
					defer time.Sleep(10 * time.Second)
					return w.start(setup{config: consumer.Config{
						Assignors: []strategy.Assignor{strategy.Cooperative(a)},
						Logger:    slog.New(slog.NewTextHandler(&log, nil)),
					}})
				}
				old, down := start(new(atomic.Bool)), new(atomic.Bool)
				down.Store(true)
				broken := start(down)
				err := broken.consumer.Ready()
				if (err == nil) != c.ready || !strings.Contains(log.logged(), "starting a plugin failed") {
					w.t.Errorf("Ready = %v, want ready: %t, and a warning in:\n%s", err, c.ready, log.logged())
				}
				old.crash()
				ids := w.produceAll(4, 1)
				time.Sleep(time.Minute)
				if err := w.handled.hasAll(ids); (err == nil) != c.ready {
					w.t.Errorf("as leader: %v; want all records handled: %t", err, c.ready)
				}
				down.Store(false)
				w.expectHandled(2*time.Minute, ids)
				w.within(2*time.Second, broken.consumer.Ready)
			})
		})
	}
}
