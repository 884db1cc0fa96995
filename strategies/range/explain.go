package rangeassign

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

var _ strategy.Explainer = Assignor{}

// Explain explains a partition's placement in terms of the range of partitions
// that its owner gets. It also reports loads, although they do not affect the
// assignment.
func (a Assignor) Explain(_ context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition) (strategy.Explanation, error) {
	e, err := strategy.Derive(g, answer, of, strategy.Terms{Assignor: a.Name(), Count: true})
	holder := e.Holder()
	if err != nil || holder == nil {
		return e, err
	}
	switch e.Decided {
	case strategy.ObjectiveSubscription, strategy.ObjectiveDraining:
		return e, nil
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return e, err
	}
	topic, _ := t.Topic(of.Topic)
	readers := t.Readers(topic)
	place := slices.IndexFunc(readers, func(m int32) bool { return t.Group.Members[m].ID == holder.Member })
	if place < 0 {
		return e, nil // another assignor made this assignment
	}
	e.Decided = strategy.ObjectiveOrder
	part := make([]int32, t.Group.Topics[topic].Partitions)
	if cut := a.cut(part, readers); part[of.Partition] != readers[place] {
		e.Decided = strategy.ObjectiveRacks
		e.Why = fmt.Sprintf("%s has %s-%d because of racks. Without racks, %s would be split into ranges in member "+
			"order%s, and this partition would go to %s.",
			holder.Member, e.Topic, e.Partition, e.Topic, cut, t.Group.Members[part[of.Partition]].ID)
	} else {
		e.Why = fmt.Sprintf("%s has %s-%d because the partition is in its range. The %d partitions of %s are split "+
			"into ranges in member order%s, and %s is member %d of %d. Previous owners and loads are ignored.",
			holder.Member, e.Topic, e.Partition, len(part), e.Topic, cut, holder.Member, place+1, len(readers))
	}
	holder.Says = e.Why
	return e, nil
}

// cut divides a topic's partitions among its subscribers, ignoring racks. It
// returns a description of how it divided them.
func (a Assignor) cut(part, readers []int32) string {
	if a.Even {
		cutEven(part, readers)
		return ", as evenly as possible"
	}
	cutChunks(part, readers)
	return fmt.Sprintf(", %d each until none are left", (len(part)+len(readers)-1)/len(readers))
}
