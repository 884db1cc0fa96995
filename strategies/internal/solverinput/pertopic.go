package solverinput

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// ExplainPerTopic corrects a derived explanation, which looks only at totals,
// for an assignor that evens out each topic first. With byClass, the assignor
// evens out the classes of [strategy.Terms.Classes] instead. ExplainPerTopic
// reports whether the topic or class decided the placement.
func ExplainPerTopic(explanation *strategy.Explanation, byClass bool) bool {
	noun, count := "topic", func(c *strategy.Candidate) int { return c.InTopic }
	if byClass {
		noun = "class"
		count = func(c *strategy.Candidate) int { return c.InClass }
	}

	// The holder counts the partition itself, unless its class is not known. Such
	// a partition stays if it can, and is otherwise placed by the totals.
	holder := explanation.Holder()
	if holder == nil || count(holder) == 0 && explanation.Fate != strategy.FateKept {
		return false
	}
	name := fmt.Sprintf("%s-%d", explanation.Topic, explanation.Partition)
	if count(holder) == 0 {
		Decide(explanation, strategy.ObjectiveMovement,
			"%s keeps %s, because the partition's class is not known.", holder.Member, name)
		return true
	}

	// Rule out each member that would make the topic or class less even. Remember
	// one of them to quote: the previous owner, or else the first that the totals
	// alone would not rule out.
	var outranked *strategy.Candidate
	for m := range explanation.Members {
		candidate := &explanation.Members[m]
		if candidate.Effect == "" || !makesLessEven(holder, candidate, count) {
			continue
		}

		isRival := explanation.Fate != strategy.FateMoved && candidate.Effect != strategy.EffectWorse
		if candidate.Member == explanation.Before || isRival && outranked == nil {
			outranked = candidate
		}
		candidate.Effect = strategy.EffectWorse
		candidate.Says = fmt.Sprintf("If %s took %s, it would have %d of that %s and %s would have %d. "+
			"The %[4]s would be less even.",
			candidate.Member, name, count(candidate)+1, noun, holder.Member, count(holder)-1)
	}
	if outranked == nil {
		return false
	}

	// If another member is still as good as the holder, the topic or class did
	// not settle the choice. The derived reason then stands, unless the previous
	// owner was ruled out.
	isAsGood := func(c strategy.Candidate) bool { return c.Effect != "" && c.Effect != strategy.EffectWorse }
	explained := explanation.Decided != strategy.ObjectiveUnknown && slices.ContainsFunc(explanation.Members, isAsGood)
	if explained && outranked.Member != explanation.Before {
		return false
	}

	Decide(explanation, strategy.ObjectiveSpread,
		"%s has %s so that the %s is even, which ranks above even totals. %s",
		holder.Member, name, noun, outranked.Says)
	return true
}

// makesLessEven reports whether moving one partition would raise the sum of
// count²/capacity.
func makesLessEven(from, to *strategy.Candidate, count func(*strategy.Candidate) int) bool {
	if from.Capacity <= 0 || to.Capacity <= 0 {
		return from.Capacity == to.Capacity && count(to) >= count(from)
	}

	// The square of a count n grows by 2n+1 with one more partition, and
	// shrinks by 2n-1 with one fewer.
	return float64(2*count(to)+1)/to.Capacity > float64(2*count(from)-1)/from.Capacity
}
