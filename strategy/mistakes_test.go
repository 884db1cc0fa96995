package strategy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// outcome returns the text of f's error or panic.
func outcome(f func() error) (text string) {
	defer func() {
		r := recover()
		if r != nil {
			text = fmt.Sprint(r)
		}
	}()
	return fmt.Sprint(f())
}

func TestCommonMistakesGetAMessageWithTheFix(t *testing.T) {
	table, err := strategy.Tabulate(&strategy.Group{
		Topics: []strategy.Topic{{Name: "orders", Partitions: 2}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"orders"}, Owned: []strategy.TopicPartitions{ordersOf(0)}},
			{ID: "b", Topics: []string{"orders"}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}

	validate := func(a strategy.Assignment) func() error {
		return func() error { return table.Validate(&a, strategy.ProtocolCooperative) }
	}
	toA := func(list ...strategy.TopicPartitions) func() error {
		return validate(strategy.Assignment{Members: map[string][]strategy.TopicPartitions{"a": list, "b": nil}})
	}
	noReason := table.Assignment([]int32{0, strategy.NoOwner})
	noReason.Unassigned = []strategy.Unassigned{{Topic: "orders", Partition: 1}}

	cases := map[string]struct {
		mistake func() error
		want    string
	}{
		"NoOwner": {
			mistake: validate(table.Assignment([]int32{0, strategy.NoOwner})),
			want:    `orders-1: has no owner, but "a" subscribes (assign it, or list it in Unassigned with a Reason)`,
		},
		"no reason": {
			mistake: validate(noReason),
			want:    "orders-1: is in Unassigned without a Reason (choose from [draining",
		},
		"idle member left out": {
			mistake: validate(strategy.Assignment{
				Members: map[string][]strategy.TopicPartitions{"a": {ordersOf(0, 1)}},
			}),
			want: `member "b": has no entry in Members (add one, even if it is empty)`,
		},
		"unsorted":                   {mistake: toA(ordersOf(1, 0)), want: "is out of order, after 1 (sort the list)"},
		"an entry for one partition": {mistake: toA(ordersOf(0), ordersOf(1)), want: "has two entries (merge them)"},
		"counting from 1":            {mistake: toA(ordersOf(1, 2)), want: "has no partition 2, only 0 to 1"},
		"moving in one round": {
			mistake: validate(table.Assignment([]int32{1, 0})),
			want:    "as strategy.Cooperative does",
		},
		"too few owners": {
			mistake: func() error { return validate(table.Assignment([]int32{0}))() },
			want:    "len(owner) is 1, but the group has 2 partitions; start from Table.Unowned",
		},
		"registering without New": {
			mistake: func() error {
				strategy.Register("test-mistake", strategy.Definition{})
				return nil
			},
			want: "set Definition.New to a function that creates the assignor",
		},
	}

	for name, c := range cases {
		got := outcome(c.mistake)

		if !strings.Contains(got, c.want) {
			t.Errorf("%s: message = %q, want it to contain %q", name, got, c.want)
		}
	}
}

func ordersOf(partitions ...int32) strategy.TopicPartitions {
	return strategy.TopicPartitions{Topic: "orders", Partitions: partitions}
}
