package strategy_test

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestUnassignedPartitionIsExplainedByItsCandidates(t *testing.T) {
	onlyA := func(member, _ int) bool { return member == 0 }
	limit := func(n int) func(int) int { return func(int) int { return n } }
	for name, c := range map[string]struct {
		within  strategy.Constraints
		drainsA bool
		decided strategy.Objective
		why     string
	}{
		"nobody is eligible": {
			within:  strategy.Constraints{Eligible: func(int, int) bool { return false }},
			decided: strategy.ObjectiveEligibility, why: "no member is eligible",
		},
		"a limit of 0": {
			within:  strategy.Constraints{Limit: limit(0)},
			decided: strategy.ObjectiveLimit, why: "every eligible member has reached its partition limit",
		},
		"an idle member is not eligible": {
			within:  strategy.Constraints{Eligible: onlyA, Limit: limit(0)},
			decided: strategy.ObjectiveLimit, why: "every eligible member has reached its partition limit",
		},
		"a unit above the limit": {
			within:  strategy.Constraints{Together: func(int) string { return "all" }, Limit: limit(1)},
			decided: strategy.ObjectiveLimit, why: "with 1 more, and no eligible member has room for all",
		},
		"the eligible member drains": {
			within: strategy.Constraints{Eligible: onlyA}, drainsA: true,
			decided: strategy.ObjectiveDraining, why: "only draining members could take it",
		},
		"left out": {decided: strategy.ObjectiveUnknown, why: "p gave it to no member"},
	} {
		t.Run(name, func(t *testing.T) {
			group := &strategy.Group{
				Topics: []strategy.Topic{{Name: "t", Partitions: 2}},
				Members: []strategy.Member{
					{ID: "a", Topics: []string{"t"}, Draining: c.drainsA}, {ID: "b", Topics: []string{"t"}},
				},
			}
			answer := &strategy.Assignment{Unassigned: []strategy.Unassigned{
				{Topic: "t", Reason: strategy.ReasonIneligible},
			}}

			terms := strategy.Terms{Assignor: "p", Within: c.within}
			got, err := strategy.Derive(group, answer, strategy.TopicPartition{Topic: "t"}, terms)

			if err != nil || got.Decided != c.decided || !strings.Contains(got.Why, c.why) {
				t.Errorf("Derive = %s: %q, %v, want %s: %q", got.Decided, got.Why, err, c.decided, c.why)
			}
		})
	}
}
