package strategy

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"strings"

	"pgregory.net/rapid"
)

// The random groups are small, so the property tests can try many of them. The
// flag -rapid.checks overrides the number.
func init() {
	if err := flag.Set("rapid.checks", "500"); err != nil {
		panic(err)
	}
}

var (
	errBroken = errors.New("broken")
	discard   = slog.New(slog.DiscardHandler)
)

// byMember is the type of Assignment.Members.
type byMember = map[string][]TopicPartitions

// fixed is an assignor that returns the same assignment for every group.
type fixed struct{ Assignment }

func (fixed) Name() string                                         { return "fixed" }
func (f fixed) Assign(context.Context, *Group) (Assignment, error) { return f.Assignment, nil }

// An assignFunc is the Assign method of an assignor.
type assignFunc func(context.Context, *Group) (Assignment, error)

// funcAssignor is an assignor that runs a function.
type funcAssignor struct {
	name   string
	assign assignFunc
}

func (f funcAssignor) Name() string { return f.name }

func (f funcAssignor) Assign(ctx context.Context, g *Group) (Assignment, error) {
	return f.assign(ctx, g)
}

func failAssign(context.Context, *Group) (Assignment, error) { return Assignment{}, errBroken }

// validAssign returns a valid eager assignment for any group.
func validAssign(_ context.Context, g *Group) (Assignment, error) {
	return lastResort(g, ProtocolEager)
}

// A fataler is a *testing.T or a *rapid.T.
type fataler interface {
	Helper()
	Context() context.Context
	Fatalf(format string, args ...any)
}

func mustTabulate(t fataler, g *Group) *Table {
	t.Helper()
	table, err := Tabulate(g)
	if err != nil {
		t.Fatalf("Tabulate = %v, want no error", err)
	}
	return table
}

func mustAssign(t fataler, a Assignor, g *Group) Assignment {
	t.Helper()
	assignment, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatalf("Assign of %s = %v, want no error", a.Name(), err)
	}
	return assignment
}

func mustBeValid(t fataler, g *Group, a *Assignment, protocol Protocol) {
	t.Helper()
	if err := Validate(g, a, protocol); err != nil {
		t.Fatalf("Validate(%+v, %s) = %v, want no error", a, protocol, err)
	}
}

// isError reports whether err is or wraps an error of type E.
func isError[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func list(topic string, partitions ...int32) TopicPartitions {
	return TopicPartitions{Topic: topic, Partitions: partitions}
}

// claim returns a member that subscribes to the given topics and claims the
// given partitions of topic "t".
func claim(id string, generation int32, topics []string, partitions ...int32) Member {
	m := Member{ID: id, Topics: topics, Generation: generation}
	if partitions != nil {
		m.Owned = []TopicPartitions{list("t", partitions...)}
	}
	return m
}

// reader returns a member that subscribes to the topics, which spaces separate,
// and owns the given partitions of the first.
func reader(id string, topics string, owned ...int32) Member {
	m := Member{ID: id, Topics: strings.Fields(topics), Generation: 1}
	if len(owned) > 0 {
		m.Owned = []TopicPartitions{list(m.Topics[0], owned...)}
	}
	return m
}

func draining(m Member) Member {
	m.Draining = true
	return m
}

// ofT lists each member's partitions of topic "t".
type ofT = map[string][]int32

// assigned builds an assignment of topic "t".
func assigned(lists ofT, unassigned ...Unassigned) *Assignment {
	a := &Assignment{Members: byMember{}, Unassigned: unassigned}
	for id, partitions := range lists {
		a.Members[id] = []TopicPartitions{list("t", partitions...)}
	}
	return a
}

// oneTopic returns a group whose only topic is "t".
func oneTopic(partitions int32, members ...Member) *Group {
	return &Group{Topics: []Topic{{Name: "t", Partitions: partitions}}, Members: members}
}

// twoMembers returns a group with topics t (3 partitions) and u (1). Member a
// subscribes to both. Member b subscribes to t and owns t-1.
func twoMembers() *Group {
	return &Group{
		Topics:  []Topic{{Name: "t", Partitions: 3}, {Name: "u", Partitions: 1}},
		Members: []Member{reader("a", "t u"), reader("b", "t", 1)},
	}
}

// drawGroup generates a small, unsorted group with duplicate entries. Its
// ownership claims may be stale, conflict, or name nonexistent partitions.
func drawGroup(t *rapid.T) *Group {
	g := &Group{Name: "g", Generation: 9}
	for i := range rapid.IntRange(0, 4).Draw(t, "topics") {
		partitions := rapid.Int32Range(0, 5).Draw(t, "partitions")
		g.Topics = append(g.Topics, Topic{Name: fmt.Sprintf("t%d", i), Partitions: partitions})
	}
	g.Topics = rapid.Permutation(g.Topics).Draw(t, "order")

	names := []string{"t0", "t1", "t2", "t3", "gone"}
	for i := range rapid.IntRange(0, 5).Draw(t, "members") {
		m := Member{ID: fmt.Sprintf("m%d", i), Generation: rapid.Int32Range(-1, 3).Draw(t, "generation")}
		if rapid.IntRange(0, 3).Draw(t, "static") == 0 {
			m.InstanceID = fmt.Sprintf("i%d", 9-i)
		}
		m.Draining = rapid.IntRange(0, 5).Draw(t, "draining") == 0
		m.Capacity = rapid.Int32Range(0, 3).Draw(t, "capacity")
		m.Topics = rapid.SliceOfN(rapid.SampledFrom(names), 0, 6).Draw(t, "subscription")

		for range rapid.IntRange(0, 3).Draw(t, "claims") {
			m.Owned = append(m.Owned, TopicPartitions{
				Topic:      rapid.SampledFrom(names).Draw(t, "claimed"),
				Partitions: rapid.SliceOfN(rapid.Int32Range(-1, 6), 0, 4).Draw(t, "numbers"),
			})
		}
		g.Members = append(g.Members, m)
	}
	g.Members = rapid.Permutation(g.Members).Draw(t, "order")
	return g
}
