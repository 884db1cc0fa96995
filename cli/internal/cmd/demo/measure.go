package demo

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// holdings are what members have, by name. Lists are in the order of topics.
type holdings map[string][]strategy.TopicPartitions

// An outcome is what a change came to in one group.
type outcome struct {
	step simulation.Step
	took time.Duration // until the group was at rest
	gap  time.Duration // the longest of a partition; 0 for the start, before which there was nothing
	late bool          // it was not at rest when it was given up waiting for that
}

// moved counts partitions that changed owner.
func (o *outcome) moved() int { return o.step.Metrics.Voluntary + o.step.Metrics.Forced }

// totals are what all changes after the start came to in one group, and how it is now.
type totals struct {
	changes, voluntary, excess, forced, rounds int
	bound                                      bool // nobody knows the excess of some change
	skew, worstSkew, regret                    float64
	gap, killed                                time.Duration // the longest of a partition, after joins and leaves, and after kills
	took                                       time.Duration // the longest until rest
}

func (t *totals) moved() int { return t.voluntary + t.forced }

// add takes in one more.
func (t *totals) add(o *outcome, kind string) {
	m := &o.step.Metrics
	t.skew, t.regret, t.worstSkew = m.Skew, m.Regret, max(t.worstSkew, m.Skew)
	t.bound = t.bound || m.Bound
	if kind == start {
		return
	}
	t.changes++
	t.voluntary += m.Voluntary
	t.excess += m.Excess
	t.forced += m.Forced
	t.rounds += o.step.Rounds
	t.took = max(t.took, o.took)
	t.lasted(kind, o.gap)
}

// lasted takes in a gap.
func (t *totals) lasted(kind string, gap time.Duration) {
	switch kind {
	case start: // before it there was nothing
	case kill:
		t.killed = max(t.killed, gap)
	default:
		t.gap = max(t.gap, gap)
	}
}

// compare makes a step of what members had before a change and have after it. Nil before is the start.
func compare(topics []strategy.Topic, before, after holdings, c change) (simulation.Step, error) {
	s := &simulation.Scenario{Group: strategy.Group{Topics: topics}}
	from := before
	if before == nil {
		from = after
	}
	for _, name := range slices.SortedFunc(maps.Keys(from), output.CompareNames) {
		s.Group.Members = append(s.Group.Members, strategy.Member{ID: name, Generation: strategy.NoGeneration})
	}
	rounds := [][]strategy.Assignment{{{Members: from}}}
	if before != nil {
		switch c.kind {
		case join:
			s.Events = append(s.Events, simulation.Join{Members: []strategy.Member{{ID: c.member, Generation: strategy.NoGeneration}}})
		default:
			s.Events = append(s.Events, simulation.Leave{Members: []string{c.member}})
		}
		rounds = append(rounds, []strategy.Assignment{{Members: after}})
	}
	r, err := simulation.PlayBack(context.Background(), s, "", rounds)
	if err != nil {
		return simulation.Step{}, err
	}
	step := r.Steps[len(r.Steps)-1]
	step.Event = c.String()
	return step, nil
}
