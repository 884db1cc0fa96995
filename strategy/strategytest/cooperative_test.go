package strategytest

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestStillMovingNamesTheFirstPartitionThatChanges(t *testing.T) {
	// Member a owns t-0 and u-0. The others, t-1, t-2 and u-1, have no owner.
	group := decode(t, `{"topics":{"t":3,"u":2},"members":[
		{"id":"a","topics":["t","u"],"owned":{"t":[0],"u":[0]},"generation":8},
		{"id":"b","topics":["t","u"]}]}`)
	table, err := strategy.Tabulate(group)
	if err != nil {
		t.Fatal(err)
	}
	const a, b = 0, 1
	const none = strategy.NoOwner
	cases := map[string]struct {
		owners     []int32
		unassigned []strategy.Unassigned
		want       string
	}{
		"no partition": {owners: []int32{a, none, none, a, none}, want: "a member's list changes"},
		"moved":        {owners: []int32{a, none, none, b, none}, want: `u-0 is taken from "a" yet again`},
		"placed late": {
			owners: []int32{a, none, a, a, none},
			want:   `t-2 had no owner until then, and now goes to "a"`,
		},
		"withheld, after one that stays unread": {
			owners: []int32{a, none, none, a, none},
			unassigned: []strategy.Unassigned{
				{Topic: "t", Partition: 1, Reason: strategy.ReasonIneligible},
				{Topic: "u", Partition: 1, Reason: strategy.ReasonWithheld},
			},
			want: "u-1 had no owner until then, and now is unassigned (withheld)",
		},
	}

	for name, c := range cases {
		assignment := table.Assignment(c.owners)
		assignment.Unassigned = c.unassigned

		if got := stillMoving(group, &assignment); got != c.want {
			t.Errorf("%s: stillMoving = %q, want %q", name, got, c.want)
		}
	}
}
