package sticky_test

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func topicT(partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

// pairOwning returns a group of members a and b, in racks of the same names,
// which read a topic t of four partitions.
func pairOwning(a, b []strategy.TopicPartitions) *strategy.Group {
	return &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "a", Rack: "a", Topics: []string{"t"}, Owned: a},
			{ID: "b", Rack: "b", Topics: []string{"t"}, Owned: b},
		},
	}
}

// Member a gets three of the four partitions, so balance does not explain why
// it has t-0.
func TestExplainNamesTheOptionOrWiderObjective(t *testing.T) {
	kept := pairOwning(topicT(0, 1, 2), topicT(3))
	cases := map[string]struct {
		assignor sticky.Assignor
		group    *strategy.Group
		stopped  string
		want     strategy.Objective
	}{
		"the budget ran out": {group: kept, stopped: "balance", want: strategy.ObjectiveBudget},
		"hosts":              {assignor: sticky.Assignor{Host: "host"}, group: kept, want: strategy.ObjectiveHosts},
		"a tolerance":        {assignor: sticky.Assignor{Tolerance: 1}, group: kept, want: strategy.ObjectiveTolerance},
		"it had no owner":    {group: pairOwning(nil, nil), want: strategy.ObjectiveOrder},
		"it moved":           {group: pairOwning(nil, topicT(0, 1, 2, 3)), want: strategy.ObjectiveMovement},
	}

	for name, c := range cases {
		answer := &strategy.Assignment{
			Members: map[string][]strategy.TopicPartitions{"a": topicT(0, 1, 2), "b": topicT(3)},
			Stopped: c.stopped,
		}

		e, err := c.assignor.Explain(t.Context(), c.group, answer, strategy.TopicPartition{Topic: "t"})

		if err != nil || e.Decided != c.want {
			t.Errorf("%s: Decided, error = %s, %v, want %s", name, e.Decided, err, c.want)
		}
	}
}

// The loads are even, but t-0 and t-2 are each in the other member's rack.
func TestExplainNamesLocalityWithinConstraints(t *testing.T) {
	g := pairOwning(topicT(0, 1), topicT(2, 3))
	g.Topics[0].Racks = [][]string{{"b"}, {"a"}, {"a"}, {"b"}}
	unconstrained := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{}
	})
	a := sticky.Assignor{Locality: true, Within: unconstrained}
	answer := assign(t, a, g)

	e, err := a.Explain(t.Context(), g, &answer, strategy.TopicPartition{Topic: "t"})

	const want = "t-0 moves from a to b for rack locality"
	if err != nil || e.Decided != strategy.ObjectiveRacks || !strings.HasPrefix(e.Why, want) {
		t.Errorf("Decided, Why, error = %s, %q, %v, want racks and %q", e.Decided, e.Why, err, want)
	}
}
