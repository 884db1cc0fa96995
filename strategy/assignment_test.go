package strategy_test

import (
	"cmp"
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestByTopic(t *testing.T) {
	sorted := []strategy.TopicPartition{{Topic: "a"}, {Topic: "a", Partition: 2}, {Topic: "b", Partition: 1}}

	got := strategy.ByTopic(sorted)

	want := []strategy.TopicPartitions{{Topic: "a", Partitions: []int32{0, 2}}, {Topic: "b", Partitions: []int32{1}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("ByTopic(%v) = %v, want %v", sorted, got, want)
	}
	if got := strategy.ByTopic(nil); got != nil {
		t.Errorf("ByTopic(nil) = %#v, want nil", got)
	}
}

func TestCompareTopicPartitions(t *testing.T) {
	sorted := []strategy.TopicPartition{
		{Topic: "a", Partition: 2},
		{Topic: "b", Partition: 0},
		{Topic: "b", Partition: 10},
		{Topic: "ba", Partition: 1},
	}

	for i, p := range sorted {
		for j, q := range sorted {
			if got, want := p.Compare(q), cmp.Compare(i, j); got != want {
				t.Errorf("%v.Compare(%v) = %d, want %d", p, q, got, want)
			}
		}
	}
}

func TestTopicPartitionsEqual(t *testing.T) {
	orders := ordersOf(0, 1)
	cases := map[string]struct {
		other strategy.TopicPartitions
		want  bool
	}{
		"the same":         {other: ordersOf(0, 1), want: true},
		"another order":    {other: ordersOf(1, 0)},
		"fewer partitions": {other: ordersOf(0)},
		"another topic":    {other: strategy.TopicPartitions{Topic: "payments", Partitions: []int32{0, 1}}},
	}

	for name, c := range cases {
		if got := orders.Equal(c.other); got != c.want {
			t.Errorf("%s: %v.Equal(%v) = %t, want %t", name, orders, c.other, got, c.want)
		}
	}
}

func TestWithholds(t *testing.T) {
	for reason, want := range map[strategy.Reason]bool{
		strategy.ReasonWithheld: true,
		strategy.ReasonLimit:    false,
		strategy.ReasonDraining: false,
	} {
		a := strategy.Assignment{Unassigned: []strategy.Unassigned{{Topic: "t", Reason: reason}}}

		if got := a.Withholds(); got != want {
			t.Errorf("Withholds with the reason %q = %t, want %t", reason, got, want)
		}
	}
}
