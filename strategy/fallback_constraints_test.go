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
