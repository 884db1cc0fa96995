package strategytest

import (
	"context"
	"slices"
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

// A wanderer looks up its result by the present owners. Each has a letter for
// each partition, or "-" for no owner. It keeps what it does not know.
type wanderer map[string]string

func (wanderer) Name() string { return "wanderer" }

func (w wanderer) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owners := slices.Clone(table.Keepers())
	present := make([]byte, len(owners))
	for i, owner := range owners {
		present[i] = "-ab"[owner+1]
	}
	for i, letter := range w[string(present)] {
		owners[i] = letter - 'a'
	}
	return table.Assignment(owners), nil
}

func TestMoreRoundsAreAllowedIfTheFirstResultIsStable(t *testing.T) {
	group := decode(t, `{"topics":{"t":4},"members":[
		{"id":"a","topics":["t"],"owned":{"t":[0,1,2,3]}}, {"id":"b","topics":["t"]}]}`)
	for name, c := range map[string]struct {
		afterFirst string // the result once the first one is complete
		wantFault  bool
	}{
		"stable":   {afterFirst: "baaa"},
		"unstable": {afterFirst: "abaa", wantFault: true},
	} {
		assignor := strategy.Cooperative(wanderer{
			"aaaa": "baaa", "-aaa": "abaa", "a-aa": "aaba", "aa-a": "aaab", "aaa-": "aaab", "baaa": c.afterFirst,
		})
		checks := newChecker(Options{}, func() strategy.Assignor { return assignor })
		checks.groups = []testGroup{{name, group}}

		faults := checks.apply(rule{name: "cooperative", check: checkCooperative})

		if (len(faults) > 0) != c.wantFault {
			t.Errorf("%s: faults = %v, want some: %t", name, faults, c.wantFault)
		}
	}
}
