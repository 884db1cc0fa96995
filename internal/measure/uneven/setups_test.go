//go:build e2e

package uneven

import (
	"context"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/rules"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// A setup is a client and its way of assigning partitions.
type setup struct {
	name      string
	franz     bool                                 // the client is franz-go
	configure func(*group, *consumer.Config) error // nil: the defaults
	metric    metric                               // of an autoscaler, if there is one
}

var setups = []setup{
	{name: "sticky"},
	{name: "franz-go", franz: true},
	{name: "true-weights", configure: withTrueWeights},
	{name: "load", configure: withSpec("load?cooperative")},
	{name: "rules", configure: withRules("../../../examples/rules/testdata/load-weights.yaml")},
	{name: "lag", configure: withRules("../../../examples/rules/testdata/lag.yaml")},
	{name: "load-needed", configure: withSpec("load?cooperative"), metric: neededMetric},
	{name: "sticky-needed", configure: withMeasuring, metric: neededMetric},
	{name: "sticky-lag", metric: lagMetric},
	{name: "sticky-cpu", metric: cpuMetric},
}

func (s setup) String() string { return s.name }

func withSpec(spec string) func(*group, *consumer.Config) error {
	return func(_ *group, cfg *consumer.Config) error {
		a, err := strategy.Parse(spec)
		cfg.Assignors = []strategy.Assignor{a}
		return err
	}
}

func withMeasuring(_ *group, cfg *consumer.Config) error {
	cfg.MeasureLoad = true
	return nil
}

func withRules(path string) func(*group, *consumer.Config) error {
	return func(_ *group, cfg *consumer.Config) error {
		a, err := rules.Load(path)
		if err != nil {
			return err
		}
		cfg.Assignors = []strategy.Assignor{strategy.Cooperative(a)}
		return nil
	}
}

// withTrueWeights gives the assignor the workload's exact partition weights and
// member speeds, twice a second. These values ignore backlogs and random noise.
func withTrueWeights(g *group, cfg *consumer.Config) error {
	a, err := rules.New(rules.Config{
		Name: "true-weights", Weight: "partition.signals.work", Capacity: `number(member.signals, "speed", 1)`,
		Tolerance: 0.05, Hysteresis: 0.001, Logger: cfg.Logger,
	})
	if err != nil {
		return err
	}
	cfg.Assignors = []strategy.Assignor{strategy.Cooperative(a)}
	cfg.Signals = consumer.Signals{
		Interval: 500 * time.Millisecond, HoldDown: time.Second,
		Measure: []consumer.Signal{{Name: "work", Partitions: g.trueWork}, {Name: "speed", Members: g.trueSpeeds}},
	}
	return nil
}

func (g *group) trueWork(context.Context, []strategy.Topic) (map[string][]float64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	work := make([]float64, partitions)
	for p := range work {
		work[p] = 1
		if g.measuring && g.profile.name != "noise" {
			work[p] = g.load.work(g.now(), g.logs[p].number)
		}
	}
	return map[string][]float64{g.topic: work}, nil
}

func (g *group) trueSpeeds(_ context.Context, members []strategy.Member) (map[string]float64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	speeds := map[string]float64{}
	for _, m := range members {
		speeds[m.ID] = 1
		if known := g.byID[m.ID]; known != nil && g.measuring {
			speeds[m.ID] = 1 / g.load.slowness(g.now(), known.number)
		}
	}
	return speeds, nil
}

// startConsumer runs m as a consumer of this library.
func (g *group) startConsumer(m *member) error {
	cfg := consumer.Config{
		Brokers: g.brokers, Group: g.topic, Topics: []string{g.topic},
		Sarama: embeddedtest.ConfigFor(g.brokers), Logger: slog.New(slog.DiscardHandler),
		Observer:  consumer.ObserverFunc(func(e consumer.Event) { g.observe(m, e) }),
		Callbacks: callbacks.Funcs{OnAssign: g.onAssign},
	}
	if g.mode.name == "batches" {
		cfg.Batch.MaxRecords = 400 // without a limit, a batch is that of the producer
	}
	if m.fault != "" {
		cfg.Failure.Retries = -1
	}
	if g.mode.workers {
		cfg.Workers = g.mode.parallel
	}
	if g.setup.configure != nil {
		if err := g.setup.configure(g, &cfg); err != nil {
			return err
		}
	}
	if g.mode.consume == nil {
		return g.startDropIn(m, cfg)
	}
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	m.consumer, m.stop = c, c.Stop
	g.running.Go(func() {
		err := g.mode.consume(context.Background(), c, g.handler(m))
		if m.fault == "" {
			g.fail(err)
		}
	})
	return nil
}

func (g *group) onAssign(_ context.Context, a *callbacks.Assignment) error {
	if len(a.Added) > 0 {
		time.Sleep(duration(g.load.assigning))
	}
	return nil
}

func (g *group) observe(m *member, e consumer.Event) {
	ended, ok := e.(consumer.RebalanceEnded)
	if !ok {
		return
	}
	g.mu.Lock()
	g.byID[ended.MemberID] = m
	g.mu.Unlock()
	if ended.Leader {
		g.elected(m)
	}
	for _, added := range ended.Added {
		g.assigned(m, added.Partitions)
	}
}
