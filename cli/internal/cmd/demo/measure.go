package demo

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// holdings maps member names to their partitions, in topic order.
type holdings map[string][]strategy.TopicPartitions

// An outcome is the result of one membership change in one group.
type outcome struct {
	step simulation.Step
	took time.Duration // time until the group was stable
	gap  time.Duration // longest time that a partition went unprocessed; 0 at startup
	late bool          // the group was not stable within stableTimeout
}

// moved counts partitions that changed owner.
func (o *outcome) moved() int { return o.step.Metrics.Voluntary + o.step.Metrics.Forced }

// totals holds a group's current balance and its statistics summed over all
// joins, leaves and kills.
type totals struct {
	changes, voluntary, excess, forced, rounds int
	bound                                      bool // the number of avoidable moves is unknown for some change
	skew, worstSkew, regret                    float64
	// gap is the longest processing pause after a join or leave, and killed is
	// the longest pause after a member was killed.
	gap, killed time.Duration
	took        time.Duration // longest time to become stable
	unassigned  int           // most unassigned partitions after any change
}

func (t *totals) moved() int { return t.voluntary + t.forced }

func (t *totals) add(o *outcome, kind string) {
	m := &o.step.Metrics
	t.skew = m.Skew
	t.regret = m.Regret
	t.worstSkew = max(t.worstSkew, m.Skew)
	t.bound = t.bound || verdict.Of(m).Bound
	t.unassigned = max(t.unassigned, m.Unassigned)
	if kind == start {
		return
	}
	t.changes++
	t.voluntary += m.Voluntary
	t.excess += m.Excess
	t.forced += m.Forced
	t.rounds += o.step.Rounds
	t.took = max(t.took, o.took)
	t.addGap(kind, o.gap)
}

// addGap updates the longest processing pause for the given kind of membership
// change.
func (t *totals) addGap(kind string, gap time.Duration) {
	switch kind {
	case start: // gaps are not measured at startup
	case kill:
		t.killed = max(t.killed, gap)
	default:
		t.gap = max(t.gap, gap)
	}
}

// compare builds a simulation step from the assignments before and after a
// membership change. For the initial assignment, the "before" argument is nil.
func compare(topics []strategy.Topic, before, after holdings, c change) (simulation.Step, error) {
	s := &simulation.Scenario{Group: strategy.Group{Topics: topics}}
	from := before
	if before == nil {
		from = after
	}
	for _, name := range slices.SortedFunc(maps.Keys(from), words.CompareNatural) {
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
