package strategytest

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestDiffNamesTheFirstDifference(t *testing.T) {
	newAssignment := func() *strategy.Assignment {
		return &strategy.Assignment{
			Members: map[string][]strategy.TopicPartitions{"a": {{Topic: "t", Partitions: []int32{0, 1}}}, "b": nil},
			Unassigned: []strategy.Unassigned{
				{Topic: "t", Partition: 2, Reason: strategy.ReasonLimit},
				{Topic: "u", Reason: strategy.ReasonWithheld, With: &strategy.TopicPartition{Topic: "t"}},
			},
			UserData: map[string][]byte{"a": []byte("x")},
		}
	}
	cases := map[string]struct {
		change func(a *strategy.Assignment)
		want   string
	}{
		"nothing":                 {change: func(*strategy.Assignment) {}},
		"the order of Unassigned": {change: func(a *strategy.Assignment) { slices.Reverse(a.Unassigned) }},
		"an empty list for nil": {
			change: func(a *strategy.Assignment) { a.Members["b"] = []strategy.TopicPartitions{} },
		},
		"an owner": {
			change: func(a *strategy.Assignment) { a.Members["a"], a.Members["b"] = nil, a.Members["a"] },
			want:   `t-0 goes to "a", and then goes to "b"`,
		},
		"a missing partition": {
			change: func(a *strategy.Assignment) { a.Members["a"][0].Partitions = []int32{0} },
			want:   `t-1 goes to "a", and then is not listed`,
		},
		"the order of a list": {
			change: func(a *strategy.Assignment) { slices.Reverse(a.Members["a"][0].Partitions) },
			want:   "the partitions go to the same members, but the lists differ in their order or their empty entries",
		},
		"a reason": {
			change: func(a *strategy.Assignment) { a.Unassigned[0].Reason = strategy.ReasonIneligible },
			want:   "t-2 is unassigned (limit), and then is unassigned (ineligible)",
		},
		"a unit partner": {
			change: func(a *strategy.Assignment) { a.Unassigned[1].With.Partition = 1 },
			want:   "u-0 is unassigned (withheld) with t-0, and then is unassigned (withheld) with t-1",
		},
		"a member's user data": {
			change: func(a *strategy.Assignment) { a.UserData["a"][0] = 'y' },
			want:   `member "a" gets the user data "x", and then "y"`,
		},
		"user data for a stranger": {
			change: func(a *strategy.Assignment) { a.UserData["stranger"] = nil },
			want:   "Assignment.UserData has other entries",
		},
	}

	for name, c := range cases {
		// The change is made in place, so it also shows a copy that is shallow.
		changed := newAssignment()
		before := deepCopy(changed)
		c.change(changed)

		if got := diff(&before, changed); got != c.want {
			t.Errorf("%s: diff = %q, want %q", name, got, c.want)
		}
	}
}
