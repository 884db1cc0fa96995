package assignors

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A spy is a cooperative [weightedAssignor] that records its input.
type spy struct {
	weightSignal string

	mu      sync.Mutex
	signals []string
	inputs  []*strategy.Group
}

// newSpy returns a spy that asks for all the given signals, and uses the first
// as the partitions' weights.
func newSpy(weightSignal string, others ...string) *spy {
	return &spy{signals: append(others, weightSignal), weightSignal: weightSignal}
}

func (*spy) Name() string                { return "cooperative-spy" }
func (*spy) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (s *spy) Signals() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signals
}

// addSignal adds a signal to those that the assignor asks for.
func (s *spy) addSignal(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.signals = append(slices.Clone(s.signals), name)
}

func (s *spy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.mu.Lock()
	s.inputs = append(s.inputs, g.Clone())
	s.mu.Unlock()

	return strategy.Cooperative(weightedAssignor{signal: s.weightSignal}).Assign(ctx, g)
}

// inputsWith returns the inputs that had the given number of members.
func (s *spy) inputsWith(members int) []*strategy.Group {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.inputs), func(g *strategy.Group) bool { return len(g.Members) != members })
}

// lastInput returns the input of the latest Assign call.
func (s *spy) lastInput() *strategy.Group {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.inputs) == 0 {
		return &strategy.Group{}
	}
	return s.inputs[len(s.inputs)-1]
}

// signal returns a signal's values for the only topic of the last input.
func (s *spy) signal(name string) []float64 {
	if g := s.lastInput(); len(g.Topics) == 1 {
		return g.Topics[0].Signals[name]
	}
	return nil
}

// A weightedAssignor uses one signal as the partitions' weights. Starting with
// the heaviest, it gives each partition to the least loaded member. If the
// signal is missing, it uses the sticky assignor.
type weightedAssignor struct{ signal string }

func (weightedAssignor) Name() string { return "weighted" }

func (w weightedAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Topics) != 1 || g.Topics[0].Signals[w.signal] == nil {
		return sticky.Assignor{}.Assign(ctx, g)
	}

	topic := g.Topics[0]
	weights := topic.Signals[w.signal]
	heaviestFirst := make([]int32, len(weights))
	for p := range heaviestFirst {
		heaviestFirst[p] = int32(p)
	}
	slices.SortStableFunc(heaviestFirst, func(p, q int32) int { return cmp.Compare(weights[q], weights[p]) })

	// Among members of equal load, the one with fewer partitions comes first.
	loads := make([]float64, len(g.Members))
	owned := make([][]int32, len(g.Members))
	for _, p := range heaviestFirst {
		to := 0
		for m := range loads {
			if cmp.Or(cmp.Compare(loads[m], loads[to]), cmp.Compare(len(owned[m]), len(owned[to]))) < 0 {
				to = m
			}
		}
		loads[to] += weights[p]
		owned[to] = append(owned[to], p)
	}

	assignment := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for m, partitions := range owned {
		id := g.Members[m].ID
		slices.Sort(partitions)
		assignment.Members[id] = nil
		if len(partitions) > 0 {
			assignment.Members[id] = []strategy.TopicPartitions{{Topic: topic.Name, Partitions: partitions}}
		}
	}
	return assignment, nil
}

// signalConfig makes the leader measure signals often, with a generous timeout.
func signalConfig(cluster *embedded.Cluster, assignor strategy.Assignor, measure ...consumer.Signal) consumer.Config {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{assignor}
	cfg.Commits = consumer.CommitManual
	cfg.Signals = consumer.Signals{
		Measure: measure, Interval: 30 * time.Millisecond, Timeout: embeddedtest.Patience,
		MaxAge: time.Hour, HoldDown: -1,
	}
	return cfg
}

// onDemand turns off periodic measurements, so that the leader measures only
// for an assignment, and signals trigger no rebalance.
func onDemand(cfg consumer.Config) consumer.Config {
	cfg.Signals.Interval = time.Hour
	return cfg
}

// ordersSignal returns a partition signal for the topic "orders".
func ordersSignal(name string, measure func(context.Context) ([]float64, error)) consumer.Signal {
	partitions := func(ctx context.Context, _ []strategy.Topic) (map[string][]float64, error) {
		values, err := measure(ctx)
		if values == nil {
			return nil, err
		}
		return map[string][]float64{"orders": values}, err
	}
	return consumer.Signal{Name: name, Partitions: partitions}
}

// countedSignal returns an [ordersSignal] with fixed values, which counts its
// measurements in calls.
func countedSignal(name string, calls *atomic.Int64, values ...float64) consumer.Signal {
	return ordersSignal(name, func(context.Context) ([]float64, error) {
		calls.Add(1)
		return slices.Clone(values), nil
	})
}

// sameForAll returns the result of a member signal with one value for all.
func sameForAll(members []strategy.Member, value float64) map[string]float64 {
	values := map[string]float64{}
	for _, m := range members {
		values[m.ID] = value
	}
	return values
}

// waitMissing waits for a SignalMissing event about the named signal.
func waitMissing(m *member, signal string) (found consumer.SignalMissing) {
	m.T.Helper()
	m.Sees("an assignment without "+signal, func(e consumer.Event) bool {
		missing, ok := e.(consumer.SignalMissing)
		if !ok || missing.Signal != signal {
			return false
		}
		found = missing
		return true
	})
	return found
}
