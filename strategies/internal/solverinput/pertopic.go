package solverinput

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// ExplainPerTopic corrects a derived explanation, which looks only at totals,
// for an assignor that evens out each topic first. It reports whether the topic
// decided the placement.
func ExplainPerTopic(e *strategy.Explanation) bool {
	holder := e.Holder()
	if holder == nil {
		return false
	}
	name := fmt.Sprintf("%s-%d", e.Topic, e.Partition)
	var outranked *strategy.Candidate // a member that the totals alone would not rule out
	for m := range e.Members {
		c := &e.Members[m]
		if c.Effect == "" || !makesTopicLessEven(holder, c) {
			continue
		}
		isRival := e.Fate != strategy.FateMoved && c.Effect != strategy.EffectWorse
		if c.Member == e.Before || isRival && outranked == nil {
			outranked = c
		}
		c.Effect = strategy.EffectWorse
		c.Says = fmt.Sprintf("If %s took %s, it would have %d of that topic and %s would have %d. "+
			"The topic would be less even.", c.Member, name, c.InTopic+1, holder.Member, holder.InTopic-1)
	}
	if outranked == nil {
		return false
	}
	isAsGood := func(c strategy.Candidate) bool { return c.Effect != "" && c.Effect != strategy.EffectWorse }
	explained := e.Decided != strategy.ObjectiveUnknown && slices.ContainsFunc(e.Members, isAsGood)
	if explained && outranked.Member != e.Before {
		return false
	}
	e.Decided = strategy.ObjectiveSpread
	e.Why = fmt.Sprintf("%s has %s so that the topic is even, which ranks above even totals. %s",
		holder.Member, name, outranked.Says)
	holder.Says = e.Why
	return true
}

func makesTopicLessEven(from, to *strategy.Candidate) bool {
	if from.Capacity <= 0 || to.Capacity <= 0 {
		return from.Capacity == to.Capacity && to.InTopic >= from.InTopic
	}
	return float64(2*to.InTopic+1)/to.Capacity > float64(2*from.InTopic-1)/from.Capacity
}
