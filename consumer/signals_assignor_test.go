package consumer_test

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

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
	cfg.Signals = consumer.Signals{Measure: measure, Interval: 30 * time.Millisecond, Timeout: embeddedtest.Patience, MaxAge: time.Hour, HoldDown: -1}
	return cfg
}

// calm turns off periodic measurements, so that signals trigger no rebalance.
func calm(cfg consumer.Config) consumer.Config {
	cfg.Signals.Interval = time.Hour
	return cfg
}

// ends returns the member's RebalanceEnded events. The caller must hold m.mu.
func (m *member) ends() (list []consumer.RebalanceEnded) {
	for _, e := range m.Events {
		if r, ok := e.(consumer.RebalanceEnded); ok {
			list = append(list, r)
		}
	}
	return list
}

// missing waits for a SignalMissing event about the named signal.
func (m *member) missing(signal string) (found consumer.SignalMissing) {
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
