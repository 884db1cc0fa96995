package strategytest

import (
	"context"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestLikeThatAssignsNothingIsAFault(t *testing.T) {
	topics := []strategy.Topic{{Name: "orders", Partitions: 2}}
	virtual(t, func(t *testing.T) {
		for name, like := range map[string]*strategy.Group{
			"no members":     {Topics: topics},
			"no topics":      {Members: []strategy.Member{{ID: "a"}}},
			"misspelt topic": {Topics: topics, Members: []strategy.Member{{ID: "a", Topics: []string{"order"}}}},
		} {
			faults := newChecker(Options{Like: like}, always(assignorFunc(good))).apply(ruleNamed("answers"))

			const want = "no partition of Options.Like is ever assigned"
			if len(faults) != 1 || !strings.Contains(faults[0].Detail, want) {
				t.Errorf("%s: faults = %v, want one with %q", name, faults, want)
			}
		}
	})
}

func TestUnreadPartitionIsAFaultOnlyIfAMemberCouldTakeIt(t *testing.T) {
	// Member a gets t-0 and b gets t-1. The others, t-2 and u-0, stay unread.
	group := decode(t, `{"topics":{"t":3,"u":1},"members":[
		{"id":"a","topics":["t"]},
		{"id":"b","topics":["t","u"]}]}`)
	leaving := assignorFunc(func(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
		table, err := strategy.Tabulate(g)
		if err != nil {
			return strategy.Assignment{}, err
		}
		return table.AssignmentWithin([]int32{0, 1, strategy.NoOwner, strategy.NoOwner}, strategy.Constraints{}), nil
	})
	limit := func(n int) func(int) int { return func(int) int { return n } }
	units := func(names ...string) func(int) string { return func(i int) string { return names[i] } }
	notU := func(_, i int) bool { return i != 3 }
	cases := map[string]struct {
		within strategy.Constraints
		want   string // a part of the fault; "" for none
	}{
		"all are at their limit": {within: strategy.Constraints{Limit: limit(1)}},
		"room for one more":      {within: strategy.Constraints{Limit: limit(2)}, want: `admit member "a"`},
		"only b is eligible": {
			within: strategy.Constraints{Eligible: func(m, i int) bool { return m == 1 || i == 0 }},
			want:   `admit member "b"`,
		},
		"only b subscribes to the whole unit": {
			within: strategy.Constraints{Together: units("", "", "x", "x")},
			want:   `admit member "b"`,
		},
		"no room for the whole unit": {
			within: strategy.Constraints{Together: units("", "", "x", "x"), Limit: limit(2)},
		},
		"b has the rest of the unit": {
			within: strategy.Constraints{Together: units("", "x", "x", ""), Limit: limit(2)},
			want:   `admit member "b"`,
		},
		"the owner of the rest of the unit is full": {
			within: strategy.Constraints{
				Eligible: notU,
				Together: units("x", "", "x", ""),
				Limit:    func(m int) int { return []int{1, 9}[m] },
			},
		},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a := constrained{leaving, func(*strategy.Table) strategy.Constraints { return c.within }}

			faults := faultsOn("reasons", Options{Ineligible: true}, a, group)

			checkFault(t, faults, c.want)
		})
	}
}

// Member a could take each of these, if it were a partition left unread.
func TestWithheldAndUnknownPartitionsAreNotUnread(t *testing.T) {
	group := decode(t, `{"topics":{"t":2,"u":1},"members":[{"id":"a","topics":["t","u"]}]}`)
	leaving := assignorFunc(func(context.Context, *strategy.Group) (strategy.Assignment, error) {
		return strategy.Assignment{Unassigned: []strategy.Unassigned{
			{Topic: "t", Partition: 1, Reason: strategy.ReasonWithheld, For: "a"},
			{Topic: "t", Partition: 2, Reason: strategy.ReasonIneligible},
			{Topic: "unknown", Reason: strategy.ReasonIneligible},
		}}, nil
	})

	faults := faultsOn("reasons", Options{Ineligible: true}, constrained{leaving, atMost(9)}, group)

	checkFault(t, faults, "")
}
