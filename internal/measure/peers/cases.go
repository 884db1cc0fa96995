package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A Case is a group just after one kind of change, such as a member's join.
// That change is called the phase. All compared assignors get the same group.
// Except in the phases "fresh" and "arbitrary", the group's previous assignment
// comes from our sticky assignor.
type Case struct {
	Shape bench.Shape `json:"shape"`
	Phase string      `json:"phase"`
}

// String names the case, as in equal/topics=100/partitions=10000/members=100/step=join.
func (c Case) String() string { return c.Shape.String() + "/step=" + c.Phase }

// Group builds the group. The result is the same in every process.
func (c Case) Group(ctx context.Context) (*strategy.Group, error) {
	return c.Shape.Group(ctx, c.Phase, sticky.Assignor{})
}

// largeCases returns the groups that are measured by default. They have sizes
// or subscriptions that [bench.Grid] does not cover.
func largeCases() []Case {
	return []Case{
		{bench.Shape{Topics: 1000, Partitions: 1000, Members: 5000, Subscriptions: bench.Equal}, "join"},
		{bench.Shape{Topics: 100, Partitions: 100, Members: 100, Subscriptions: bench.Half}, "join"},
		{bench.Shape{Topics: 1000, Partitions: 50, Members: 500, Subscriptions: bench.Nested}, "fresh"},
	}
}

// gridCases returns the groups of [bench.Grid] in every phase except
// "arbitrary". Among groups that differ only in size, smaller groups come
// first. inferFailure relies on that order.
func gridCases() []Case {
	var list []Case
	for _, s := range bench.Grid() {
		list = append(list, each(s, bench.Phases[:len(bench.Phases)-1]...)...)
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
	list := each(bench.Shape{Topics: 20, Partitions: 10, Members: 15, Subscriptions: bench.Equal}, "fresh", "join")
	list = append(list, each(bench.Shape{Topics: 12, Partitions: 10, Members: 10, Subscriptions: bench.Half}, "join", "arbitrary")...)
	return append(list, each(bench.Shape{Topics: 12, Partitions: 8, Members: 8, Subscriptions: bench.Nested}, "fresh")...)
}

func each(s bench.Shape, phases ...string) []Case {
	list := make([]Case, len(phases))
	for i, phase := range phases {
		list[i] = Case{s, phase}
	}
	return list
}

// A selection returns the default cases, or the cases of -quick or -grid.
type selection func() []Case

// match returns the cases whose name matches.
func (s selection) match(match *regexp.Regexp) []Case {
	list := s()
	selected := list[:0]
	for _, c := range list {
		if match.MatchString(c.String()) {
			selected = append(selected, c)
		}
	}
	return selected
}

// names formats a list with one item per line, for an error message.
func names[T fmt.Stringer](list []T) string {
	var b strings.Builder
	for _, x := range list {
		fmt.Fprintf(&b, "  %s\n", x)
	}
	return strings.TrimSuffix(b.String(), "\n")
}
