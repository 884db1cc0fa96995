package assignors

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// PerTopic spreads each topic evenly, with as few moves as that allows.
//
// Deprecated: Use sticky.Assignor with PerTopic, which also evens the totals.
type PerTopic struct{}

// Name returns the protocol name, which all members must share.
func (PerTopic) Name() string { return "per-topic" }

// Assign runs on the group's leader in every rebalance.
func (PerTopic) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owner := t.Unowned() // a member's index for each partition
	for topic := range t.Group.Topics {
		spread(t, topic, owner)
	}
	return t.Assignment(owner), nil
}

func spread(t *strategy.Table, topic int, owner []int32) {
	readers := t.Readers(topic)
	if len(readers) == 0 {
		return
	}
	size := int(t.Group.Topics[topic].Partitions)
	share, extra := size/len(readers), size%len(readers)
	count := map[int32]int{}
	give := func(i int, m int32) {
		if count[m] == share && extra > 0 {
			extra--
		} else if count[m] >= share {
			return
		}
		owner[i] = m
		count[m]++
	}
	for i := t.Base(topic); i < t.Base(topic+1); i++ { // owners keep what fits
		if m := int32(t.Keeper(i)); slices.Contains(readers, m) {
			give(i, m)
		}
	}
	for i := t.Base(topic); i < t.Base(topic+1); i++ { // the rest goes round
		for next := i; owner[i] == strategy.NoOwner; next++ {
			give(i, readers[next%len(readers)])
		}
	}
}
