package solverinput

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestExplainPerTopic(t *testing.T) {
	// The owner has two partitions of the topic. By totals, any member could
	// take one.
	for name, c := range map[string]struct {
		capacity float64
		others   []int // each member's partitions of the topic
		decided  strategy.Objective
		want     strategy.Objective
	}{
		"the other has as many":  {1, []int{2}, strategy.ObjectiveMovement, strategy.ObjectiveSpread},
		"the other has fewer":    {1, []int{1}, strategy.ObjectiveMovement, strategy.ObjectiveMovement},
		"a third has fewer":      {1, []int{2, 1}, strategy.ObjectiveMovement, strategy.ObjectiveMovement},
		"no other reason":        {1, []int{2, 1}, strategy.ObjectiveUnknown, strategy.ObjectiveSpread},
		"draining, with as many": {0, []int{2}, strategy.ObjectiveMovement, strategy.ObjectiveSpread},
		"draining, with fewer":   {0, []int{1}, strategy.ObjectiveMovement, strategy.ObjectiveMovement},
	} {
		e := strategy.Explanation{Owner: "a", Before: "a", Fate: strategy.FateKept, Decided: c.decided}
		e.Members = []strategy.Candidate{{Member: "a", Capacity: c.capacity, InTopic: 2}}
		for i, n := range c.others {
			e.Members = append(e.Members, strategy.Candidate{
				Member: string(rune('b' + i)), Capacity: c.capacity, InTopic: n, Effect: strategy.EffectSame,
			})
		}
		ExplainPerTopic(&e)
		if e.Decided != c.want {
			t.Errorf("%s: Decided = %s, want %s", name, e.Decided, c.want)
		}
	}
}
