package clientassign

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/strategy"
)

// SaramaRange is Sarama's range strategy. It divides a topic as Java's does. So
// the two differ only if instance ids sort otherwise than member ids, or if
// Java follows racks.
type SaramaRange struct{}

// Name returns the protocol name, "range".
func (SaramaRange) Name() string { return "range" }

// Balance says that the assignor balances partition counts.
func (a SaramaRange) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}

// Assign returns the assignment that Sarama computes.
func (SaramaRange) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return assignByTopic(ctx, g, func(owners, readers []int32) {
		for i, reader := range readers {
			waiting := len(readers) - i
			share := (len(owners) + waiting - 1) / waiting
			fill(owners[:share], reader)
			owners = owners[share:]
		}
	})
}

// SaramaRoundRobin is Sarama's round-robin strategy. From Sarama 1.63, it
// differs from Java's only if instance ids sort otherwise than member ids.
type SaramaRoundRobin struct {
	// TextOrder sorts partitions as the text TOPIC-NUMBER, as Sarama does up to
	// 1.62. So 10 precedes 2, and the partitions of the topics t and t-1
	// interleave.
	TextOrder bool
}

// Name returns the protocol name, "roundrobin".
func (SaramaRoundRobin) Name() string { return "roundrobin" }

// Balance says that the assignor balances partition counts.
func (a SaramaRoundRobin) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}

// Assign returns the assignment that Sarama computes.
func (a SaramaRoundRobin) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	table, err := tabulate(ctx, g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	ranks := rankByID(table)
	readers := make([][]int32, len(table.Group.Topics))
	var partitions []namedPartition
	for topic, details := range table.Group.Topics {
		if err := ctx.Err(); err != nil {
			return strategy.Assignment{}, err
		}
		readers[topic] = sortedReaders(table, topic, ranks)
		if len(readers[topic]) == 0 {
			continue
		}
		for p := range int(details.Partitions) {
			name := partitionText(details.Name, p)
			partitions = append(partitions, namedPartition{name: name, topic: topic, index: table.Base(topic) + p})
		}
	}
	if a.TextOrder {
		slices.SortFunc(partitions, func(x, y namedPartition) int { return cmp.Compare(x.name, y.name) })
	}

	// The turn passes over members that do not read the partition's topic.
	owners := table.Unowned()
	nextRank := 0
	compareRank := func(member int32, rank int) int { return ranks[member] - rank }
	for _, partition := range partitions {
		candidates := readers[partition.topic]
		turn, _ := slices.BinarySearchFunc(candidates, nextRank, compareRank)
		owner := candidates[turn%len(candidates)]
		owners[partition.index] = owner
		nextRank = ranks[owner] + 1
	}
	return table.Assignment(owners), nil
}

// TextOrderMatters reports whether [SaramaRoundRobin.TextOrder] changes the
// order of a group's partitions.
func TextOrderMatters(g *strategy.Group) bool {
	last := ""
	for _, topic := range g.Canonical().Topics {
		for p := range int(topic.Partitions) {
			name := partitionText(topic.Name, p)
			if name < last {
				return true
			}
			last = name
		}
	}
	return false
}

func partitionText(topic string, partition int) string { return topic + "-" + strconv.Itoa(partition) }

// A namedPartition is a partition with its text, TOPIC-NUMBER.
type namedPartition struct {
	name  string
	topic int
	index int // the table's group-wide partition number
}
