package solverinput

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestExplainPerTopic(t *testing.T) {
	// The owner has two partitions of the topic. By totals, any member could
	// take one.
	cases := map[string]struct {
		capacity float64
		others   []int // each member's partitions of the topic
		decided  strategy.Objective
		want     strategy.Objective
	}{
		"the other has as many": {
			capacity: 1,
			others:   []int{2},
			decided:  strategy.ObjectiveMovement,
			want:     strategy.ObjectiveSpread,
		},
		"the other has fewer": {
			capacity: 1,
			others:   []int{1},
			decided:  strategy.ObjectiveMovement,
			want:     strategy.ObjectiveMovement,
		},
		"a third has fewer": {
			capacity: 1,
			others:   []int{2, 1},
			decided:  strategy.ObjectiveMovement,
			want:     strategy.ObjectiveMovement,
		},
		"no other reason": {
			capacity: 1,
			others:   []int{2, 1},
			decided:  strategy.ObjectiveUnknown,
			want:     strategy.ObjectiveSpread,
		},
		"draining, with as many": {
			capacity: 0,
			others:   []int{2},
			decided:  strategy.ObjectiveMovement,
			want:     strategy.ObjectiveSpread,
		},
		"draining, with fewer": {
			capacity: 0,
			others:   []int{1},
			decided:  strategy.ObjectiveMovement,
			want:     strategy.ObjectiveMovement,
		},
	}

	for name, c := range cases {
		e := strategy.Explanation{Owner: "a", Before: "a", Fate: strategy.FateKept, Decided: c.decided}
		e.Members = []strategy.Candidate{{Member: "a", Capacity: c.capacity, InTopic: 2}}
		for i, n := range c.others {
			e.Members = append(e.Members, strategy.Candidate{
				Member: string(rune('b' + i)), Capacity: c.capacity, InTopic: n, Effect: strategy.EffectSame,
			})
		}

		decided := ExplainPerTopic(&e, false)

		if e.Decided != c.want {
			t.Errorf("%s: Decided = %s, want %s", name, e.Decided, c.want)
		}
		if want := c.want == strategy.ObjectiveSpread; decided != want {
			t.Errorf("%s: ExplainPerTopic = %t, want %t", name, decided, want)
		}
	}
}

func TestExplainPerTopicIgnoresMembersThatAreNoRivals(t *testing.T) {
	for name, other := range map[string]strategy.Candidate{
		"a member that the totals rule out": {Member: "b", Capacity: 1, InTopic: 2, Effect: strategy.EffectWorse},
		"a member without capacity":         {Member: "b", InTopic: 2, Effect: strategy.EffectSame},
	} {
		e := strategy.Explanation{Owner: "a", Before: "a", Fate: strategy.FateKept, Decided: strategy.ObjectiveBalance}
		e.Members = []strategy.Candidate{{Member: "a", Capacity: 1, InTopic: 2}, other}

		if ExplainPerTopic(&e, false) {
			t.Errorf("%s: ExplainPerTopic = true with Why %q, want false", name, e.Why)
		}
	}
}
