package clientassign

import (
	"context"

	"github.com/assignkit/assignkit/strategy"
)

// KafkaGoRange is kafka-go's RangeGroupBalancer. Where Java gives a topic's
// remainder to the first members, it spreads the longer ranges over the group,
// and the last member always has one.
//
// kafka-go takes partitions in the order of the broker's metadata. Its models
// assume that this order is ascending.
type KafkaGoRange struct{}

// Name returns the protocol name, "range".
func (KafkaGoRange) Name() string { return "range" }

// Balance says that the assignor balances partition counts.
func (a KafkaGoRange) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}

// Assign returns the assignment that kafka-go computes.
func (KafkaGoRange) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return assignByTopic(ctx, g, func(owners, readers []int32) {
		var start int64
		for i, reader := range readers {
			end := int64(i+1) * int64(len(owners)) / int64(len(readers))
			fill(owners[start:end], reader)
			start = end
		}
	})
}

// KafkaGoRoundRobin is kafka-go's RoundRobinGroupBalancer. Unlike Java's, it
// starts each topic at the first member, so the remainders add up there.
type KafkaGoRoundRobin struct{}

// Name returns the protocol name, "roundrobin".
func (KafkaGoRoundRobin) Name() string { return "roundrobin" }

// Balance says that the assignor balances partition counts.
func (a KafkaGoRoundRobin) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}

// Assign returns the assignment that kafka-go computes.
func (KafkaGoRoundRobin) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return assignByTopic(ctx, g, func(owners, readers []int32) {
		for p := range owners {
			owners[p] = readers[p%len(readers)]
		}
	})
}
