package strategy

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/balance"
)

// What an assignor balances; see [Balance.Of] and [PolicyMetrics.Balances].
const (
	BalancesPartitions = "partitions"
	BalancesTopics     = "topics"  // each topic's partitions first, and then the members' totals
	BalancesClasses    = "classes" // likewise, for each class within a topic; see [Balance.Classes]
	BalancesWeight     = "weight"
	BalancesLoad       = "load"    // measured work, in relation to each member's speed
	BalancesUnknown    = "unknown" // the assignor does not say
)

// A Balance declares how previews and benchmarks judge an assignor; it balances
// nothing itself. It says what the assignor aims to spread evenly over the
// members of a group. Its slices are indexed as in the group's [Table]. Weights
// and capacities lie within 0..[MaxWeight].
type Balance struct {
	// Assignor is the assignor's name. A Balance counts only for an assignor of
	// this name, so a wrapper with its own name does not inherit it.
	Assignor string
	// Of names the quantity. The default is [BalancesClasses] with Classes,
	// [BalancesWeight] with Weights, and otherwise [BalancesPartitions].
	Of string
	// Classes holds a value for each partition. Within a topic, partitions with
	// the same value form a class. Each class is spread evenly, and then the
	// members' totals. NaN means that a partition's class is not known, and the
	// assignment then gets no verdict.
	Classes []float64
	// Weights holds each partition's weight. If it is nil, each weighs 1.
	Weights []float64
	// Capacities holds each member's capacity. If it is nil, [Member.Share]
	// applies. A draining member always has 0.
	Capacities []float64
	// Gradual says that the assignor limits its moves, and may need several
	// rebalances to be even. An uneven assignment then gets no verdict.
	Gradual bool
	// Host names the member label that identifies a member's host. If it is
	// set, the best assignment has even members first, and then even hosts. A
	// member without the label is a host of its own. [BalancesTopics] and
	// [BalancesClasses] ignore Host.
	Host string
}

// Balancer is an optional interface for an [Assignor] that declares how
// previews and benchmarks judge it. Implementing Balancer balances nothing: it
// only says what Assign aims to balance. Without it, [Table.MeasureFor] cannot
// know the assignor's optimum, and the tools give no verdict on its balance.
// See also [WithBalance].
type Balancer interface {
	// Balance describes the assignor's aim for a group. The rules for Assign
	// apply.
	Balance(ctx context.Context, t *Table) (Balance, error)
}

// balanceOf returns an assignor's own Balance. It is unknown if the assignor
// fails, because a fallback has then made the assignment.
//
// A wrapper does not inherit a Balance, because most wrappers exist to balance
// something else. The name also tells an embedded assignor from the struct
// around it.
func balanceOf(ctx context.Context, assignor Assignor, table *Table) Balance {
	unknown := Balance{Of: BalancesUnknown}
	balancer, ok := As[Balancer](assignor)
	if !ok {
		return unknown
	}

	aim, err := balancer.Balance(ctx, table)
	if err != nil || !sameName(aim.Assignor, assignor.Name()) {
		return unknown
	}

	if aim.Classes != nil {
		aim.Of = cmp.Or(aim.Of, BalancesClasses)
	}
	if aim.Weights != nil {
		aim.Of = cmp.Or(aim.Of, BalancesWeight)
	}
	aim.Of = cmp.Or(aim.Of, BalancesPartitions)
	return aim
}

// sameName reports whether two names stand for one policy.
func sameName(a, b string) bool {
	return strings.TrimPrefix(a, cooperativePrefix) == strings.TrimPrefix(b, cooperativePrefix)
}

// fits reports whether b's lists have the group's lengths and valid values.
func (b *Balance) fits(t *Table) bool {
	outOfRange := func(x float64) bool { return x < 0 || notSignal(x) }
	fits := func(list []float64, n int) bool {
		return list == nil || len(list) == n && !slices.ContainsFunc(list, outOfRange)
	}
	return fits(b.Weights, t.Len()) && fits(b.Capacities, len(t.Group.Members)) &&
		(b.Classes == nil || len(b.Classes) == t.Len())
}

// withinTopics reports whether the members' totals come only second.
func (b *Balance) withinTopics() bool { return b.Of == BalancesTopics || b.Of == BalancesClasses }

// capacities returns each member's capacity.
func (b *Balance) capacities(t *Table) []float64 {
	list := make([]float64, len(t.Group.Members))
	for m := range list {
		list[m] = float64(t.Group.Members[m].Share())
		if b.Capacities != nil && list[m] > 0 {
			// A draining member's share is 0, and Capacities cannot raise it.
			list[m] = b.Capacities[m]
		}
	}
	return list
}

// hosts returns each member's host, or nil if the assignor does not even hosts.
func (b *Balance) hosts(t *Table) []int32 {
	if b.Host == "" || b.withinTopics() {
		return nil
	}
	return balance.NumberHosts(len(t.Group.Members), func(member int) (string, bool) {
		name, known := t.Group.Members[member].Labels[b.Host]
		return name, known
	})
}

// loads returns the weight that each member owns.
func (b *Balance) loads(t *Table, owner []int32) []float64 {
	list := make([]float64, len(t.Group.Members))
	for i, member := range owner {
		switch {
		case member < 0:
		case b.Weights == nil:
			list[member]++
		default:
			list[member] += b.Weights[i]
		}
	}
	return list
}
