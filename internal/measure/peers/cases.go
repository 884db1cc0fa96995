package main

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A Case is a group just after one kind of change, such as a member's join.
// That change is called the phase. All compared assignors get the same group.
// Except in the phases "fresh" and "arbitrary", the group's previous assignment
// comes from our sticky assignor.
type Case struct {
	Shape bench.Shape
	Phase string
}

// String names the case, as in equal/topics=100/partitions=10000/members=100/step=join.
func (c Case) String() string { return c.Shape.String() + "/step=" + c.Phase }

// Group builds the group. The result is the same in every process.
func (c Case) Group(ctx context.Context) (*strategy.Group, error) {
	return c.Shape.Group(ctx, c.Phase, sticky.Assignor{})
}

// gridCases returns a join in each group of [bench.Grid]. Among groups that
// differ only in size, smaller groups come first. [grid.measure] relies on that
// order.
func gridCases() []Case {
	var list []Case
	for _, s := range bench.Grid() {
		list = append(list, Case{s, "join"})
	}
	return list
}

// smaller reports whether c differs from other only in size, and has no more
// topics, partitions or members.
func (c Case) smaller(other Case) bool {
	a, b := c.Shape, other.Shape
	fits := a.Topics <= b.Topics && a.Topics*a.Partitions <= b.Topics*b.Partitions && a.Members <= b.Members
	a.Topics = b.Topics
	a.Partitions = b.Partitions
	a.Members = b.Members
	return fits && c != other && a == b && c.Phase == other.Phase
}

// quickCases returns the small groups that the -quick flag selects.
func quickCases() []Case {
	return slices.Concat(
		each(bench.Shape{Topics: 20, Partitions: 10, Members: 15, Subscriptions: bench.Equal}, "fresh", "join"),
		each(bench.Shape{Topics: 12, Partitions: 10, Members: 10, Subscriptions: bench.Half}, "join", "arbitrary"),
		each(bench.Shape{Topics: 12, Partitions: 8, Members: 8, Subscriptions: bench.Nested}, "fresh"))
}

func each(s bench.Shape, phases ...string) []Case {
	list := make([]Case, len(phases))
	for i, phase := range phases {
		list[i] = Case{s, phase}
	}
	return list
}
