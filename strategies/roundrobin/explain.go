package roundrobin

import (
	"context"

	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

var _ strategy.Explainer = Assignor{}

// Explain explains a partition's placement by the round-robin order. It also
// reports loads, although they do not affect the assignment.
func (a Assignor) Explain(
	_ context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	explanation, err := strategy.Derive(g, answer, of, strategy.Terms{Assignor: a.Name(), Count: true})
	holder := explanation.Holder()
	if err != nil || holder == nil {
		return explanation, err
	}

	switch explanation.Decided {
	case strategy.ObjectiveSubscription, strategy.ObjectiveDraining:
		// These leave the rotation no choice, so the derived reason stands.
	default:
		solverinput.Decide(&explanation, strategy.ObjectiveOrder,
			"%s has %s-%d because it was its turn: partitions go to the members one by one, in "+
				"order. Previous owners and loads are ignored.",
			holder.Member, explanation.Topic, explanation.Partition)
	}
	return explanation, nil
}
