package assignors

import (
	"cmp"
	"context"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// WholeTopics gives each topic to one member, the largest topics first.
type WholeTopics struct{}

// Name returns the protocol name, which all members must share.
func (WholeTopics) Name() string { return "whole-topics" }

// Assign runs on the group's leader in every rebalance.
func (WholeTopics) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owner := t.Unowned() // a member's index for each partition
	count := make([]int, len(t.Group.Members))
	for _, topic := range largestFirst(t) {
		readers := t.Readers(topic)
		if len(readers) == 0 {
			continue
		}
		least := slices.MinFunc(readers, func(a, b int32) int { return count[a] - count[b] })
		for i := t.Base(topic); i < t.Base(topic+1); i++ {
			owner[i] = least
			count[least]++
		}
	}
	return t.Assignment(owner), nil
}

func largestFirst(t *strategy.Table) []int {
	sizes := t.Sizes()
	topics := make([]int, len(sizes))
	for i := range topics {
		topics[i] = i
	}
	slices.SortStableFunc(topics, func(a, b int) int { return cmp.Compare(sizes[b], sizes[a]) })
	return topics
}
