package roundrobin

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

var _ strategy.Explainer = Assignor{}

// Explain explains a partition's placement by the round-robin order. It also
// reports loads, although they do not affect the assignment.
func (a Assignor) Explain(_ context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition) (strategy.Explanation, error) {
	e, err := strategy.Derive(g, answer, of, strategy.Terms{Assignor: a.Name(), Count: true})
	holder := e.Holder()
	if err != nil || holder == nil {
		return e, err
	}
	switch e.Decided {
	case strategy.ObjectiveSubscription, strategy.ObjectiveDraining:
	default:
		e.Decided = strategy.ObjectiveOrder
		e.Why = fmt.Sprintf("%s has %s-%d because it was its turn: partitions go to the members one by one, in "+
			"order. Previous owners and loads are ignored.",
			holder.Member, e.Topic, e.Partition)
		holder.Says = e.Why
	}
	return e, nil
}
