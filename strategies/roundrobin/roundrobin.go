// Package roundrobin assigns the partitions of all topics to the members in
// turn, like Kafka's round-robin assignor. It ignores current ownership,
// weights, capacities and racks. Importing the package registers it as
// "roundrobin".
package roundrobin

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// Assignor sorts partitions by topic name and number, and assigns them to the
// members in turn. The rotation continues from one topic to the next, and skips
// members that do not subscribe. If all members have the same subscription,
// their partition counts differ by at most one. If subscriptions differ, the
// result may not be the most balanced one.
//
// A draining member gets partitions of a topic only if all its subscribers are
// draining.
//
// The zero value is ready to use. An Assignor is stateless and safe for
// concurrent use.
type Assignor struct{}

var _ strategy.Assignor = Assignor{}

// Name returns "roundrobin", the protocol name that Kafka's clients use.
func (Assignor) Name() string { return "roundrobin" }

// HostTraits is for this module's own use.
func (a Assignor) HostTraits() call.Traits { return call.Traits{OnlyReads: a} }

// Assign assigns the partitions of g. It fails only with ctx's error, or with a
// [*strategy.GroupError] if the group is invalid.
func (Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owner := table.Unowned()
	next := int32(0) // index of the member whose turn is next
	for topic := range table.Group.Topics {
		// One topic is little work, so check the context only now and then.
		if topic%1024 == 1023 && ctx.Err() != nil {
			return strategy.Assignment{}, ctx.Err()
		}
		next = deal(owner[table.Base(topic):table.Base(topic+1)], table.Readers(topic), next)
	}
	return table.Assignment(owner), nil
}

// deal assigns one topic's partitions round-robin, starting with the first
// subscriber at or after the given member index. It returns the index at which
// the following topic starts.
func deal(owners, readers []int32, next int32) int32 {
	if len(readers) == 0 {
		return next
	}

	turn, _ := slices.BinarySearch(readers, next)
	for p := range owners {
		if turn == len(readers) {
			turn = 0
		}
		owners[p] = readers[turn]
		next = readers[turn] + 1
		turn++
	}
	return next
}

func init() {
	strategy.Register("roundrobin", strategy.Definition{
		Summary: "assigns all partitions to the members in turn, like Kafka's round-robin assignor",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return Assignor{}, nil },
	})
}

// Balance says that the assignor balances partition counts; see
// [strategy.Balancer].
func (a Assignor) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}
