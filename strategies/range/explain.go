package rangeassign

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

var _ strategy.Explainer = Assignor{}

// Explain explains a partition's placement in terms of the range of partitions
// that its owner gets. It also reports loads, although they do not affect the
// assignment.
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
		return explanation, nil // these leave the ranges no choice
	}

	table, err := strategy.Tabulate(g)
	if err != nil {
		return explanation, err
	}
	topic, _ := table.Topic(of.Topic)
	readers := table.Readers(topic)
	position := slices.IndexFunc(readers, func(m int32) bool { return table.Group.Members[m].ID == holder.Member })
	if position < 0 {
		return explanation, nil // another assignor made this assignment
	}

	// Divide the topic again without racks. If that gives the partition another
	// owner, the racks have decided.
	owners := make([]int32, table.Group.Topics[topic].Partitions)
	method := a.cut(owners, readers)
	if owner := owners[of.Partition]; owner != readers[position] {
		solverinput.Decide(&explanation, strategy.ObjectiveRacks,
			"%s has %s-%d because of racks. Without racks, %s would be split into ranges in member "+
				"order%s, and this partition would go to %s.",
			holder.Member, explanation.Topic, explanation.Partition,
			explanation.Topic, method, table.Group.Members[owner].ID)
	} else {
		solverinput.Decide(&explanation, strategy.ObjectiveOrder,
			"%s has %s-%d because the partition is in its range. The %d partitions of %s are split "+
				"into ranges in member order%s, and %s is member %d of %d. Previous owners and loads are ignored.",
			holder.Member, explanation.Topic, explanation.Partition,
			len(owners), explanation.Topic, method, holder.Member, position+1, len(readers))
	}
	return explanation, nil
}

// cut divides a topic's partitions among its subscribers, ignoring racks. It
// returns a description of how it divided them.
func (a Assignor) cut(owners, readers []int32) string {
	if a.Even {
		cutEven(owners, readers)
		return ", as evenly as possible"
	}
	cutChunks(owners, readers)
	return fmt.Sprintf(", %d each until none are left", (len(owners)+len(readers)-1)/len(readers))
}
