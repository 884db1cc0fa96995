// Package clientassign models the assignors of Sarama and kafka-go, so that
// previews of their groups show what the leader will do. They have the protocol
// names of Java's assignors, but give other assignments.
//
// Both libraries order members by member id alone. They ignore instance ids and
// racks.
package clientassign

import (
	"cmp"
	"context"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A divider gives one topic's partitions to its readers. There is at least one
// reader, and they are in the order of their member ids.
type divider func(owners, readers []int32)

// assignByTopic divides each topic without regard to the others.
func assignByTopic(ctx context.Context, g *strategy.Group, divide divider) (strategy.Assignment, error) {
	table, err := tabulate(ctx, g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	ranks := rankByID(table)
	owners := table.Unowned()
	for topic := range table.Group.Topics {
		if err := ctx.Err(); err != nil {
			return strategy.Assignment{}, err
		}
		if readers := sortedReaders(table, topic, ranks); len(readers) > 0 {
			divide(owners[table.Base(topic):table.Base(topic+1)], readers)
		}
	}
	return table.Assignment(owners), nil
}

func tabulate(ctx context.Context, g *strategy.Group) (*strategy.Table, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return strategy.Tabulate(g)
}

// rankByID returns each member's position in the order of member ids. The
// table's own order puts static members first.
func rankByID(table *strategy.Table) []int {
	members := table.Group.Members
	order := make([]int, len(members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(members[a].ID, members[b].ID) })

	ranks := make([]int, len(members))
	for rank, member := range order {
		ranks[member] = rank
	}
	return ranks
}

func sortedReaders(table *strategy.Table, topic int, ranks []int) []int32 {
	readers := slices.Clone(table.Readers(topic))
	slices.SortFunc(readers, func(a, b int32) int { return ranks[a] - ranks[b] })
	return readers
}

// fill gives all of these partitions to one member.
func fill(owners []int32, member int32) {
	for p := range owners {
		owners[p] = member
	}
}
