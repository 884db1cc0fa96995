package strategy

import (
	"context"
	"log/slog"
	"slices"
	"testing"
)

// unreadable is an assignor that fails to state its constraints.
type unreadable struct{ does }

func (unreadable) Constraints(context.Context, *Table) (Constraints, error) {
	return Constraints{}, errBroken
}

// The constraints may be the reason why the owner is releasing the partition.
func TestUnknownConstraintsKeepAPromisedPartitionFromGoingBack(t *testing.T) {
	topics := []string{"t"}
	both := []TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}}
	promised := []TopicPartitions{{Topic: "t", Partitions: []int32{1}}}
	table, err := Tabulate(&Group{
		Topics: []Topic{{Name: "t", Partitions: 2}},
		Members: []Member{
			{ID: "a", Topics: topics, Owned: both, Releasing: promised},
			{ID: "b", Topics: topics, Expecting: promised},
			{ID: "c", Topics: topics},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	f := Fallback(unreadable{does{name: "unreadable"}})
	f.Logger = slog.New(slog.DiscardHandler)
	c, err := ConstraintsOf(t.Context(), f, table)
	if err != nil {
		t.Fatal(err)
	}
	for partition, want := range [][]string{{"a"}, {"b"}} {
		var got []string
		for i, m := range table.Group.Members {
			if c.Eligible(i, partition) {
				got = append(got, m.ID)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("members eligible for partition %d = %v, want %v", partition, got, want)
		}
	}
}

// pinning is an assignor whose constraints allow partition 0 only the first
// member.
type pinning struct{ answering }

func (pinning) Constraints(context.Context, *Table) (Constraints, error) {
	return Constraints{Eligible: func(member, partition int) bool { return partition > 0 || member == 0 }}, nil
}

func TestFallbackEnforcesConstraints(t *testing.T) {
	fails := answering(func(*Group) (Assignment, error) { return Assignment{}, errBroken })
	violates := answering(func(*Group) (Assignment, error) {
		return *gives(map[string][]int32{"a": {1}, "b": {0}}), nil
	})
	for name, c := range map[string]struct {
		fallback *FallbackAssignor
		causes   []Cause
		kept     []int32 // of the owner's two partitions
	}{
		"the first fails":        {Fallback(pinning{fails}), []Cause{CauseError}, []int32{0, 1}},
		"the first breaks them":  {Fallback(pinning{violates}), []Cause{CauseInvalid}, []int32{0, 1}},
		"a fallback breaks them": {Fallback(pinning{fails}, violates), []Cause{CauseError, CauseInvalid}, []int32{0}},
	} {
		var causes []Cause
		c.fallback.Logger = slog.New(slog.DiscardHandler)
		c.fallback.OnFailure = func(f Failure) { causes = append(causes, f.Cause) }
		g := &Group{Topics: []Topic{{Name: "t", Partitions: 2}}}
		g.Members = []Member{reads("a", "t", 0, 1), reads("b", "t")}
		answer, err := c.fallback.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(causes, c.causes) {
			t.Errorf("%s: causes = %v, want %v", name, causes, c.causes)
		}
		want := []TopicPartitions{{"t", c.kept}}
		if got := answer.Members["a"]; !slices.EqualFunc(got, want, TopicPartitions.Equal) {
			t.Errorf("%s: the owner has %v, want %v", name, got, want)
		}
	}
}
