package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// recording returns a scenario with one event, and assignments for it that Run
// would reject. In the last, t-0 moves without being withheld, and t-5 is
// missing.
func recording() (*Scenario, [][]strategy.Assignment) {
	scenario := small()
	scenario.Events = []Event{Change{Label: "later", Set: []strategy.Member{{ID: "member-1", Rack: "r"}}}}

	type members = map[string][]strategy.TopicPartitions
	owns := func(partitions ...int32) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
	}
	start := strategy.Assignment{
		Members: members{"member-1": owns(0, 1), "member-2": owns(2, 3), "member-3": owns(4, 5)},
	}
	firstRound := strategy.Assignment{
		Members:    members{"member-1": owns(0), "member-2": owns(2, 3), "member-3": owns(4, 5)},
		Unassigned: []strategy.Unassigned{{Topic: "t", Partition: 1, Reason: strategy.ReasonWithheld}},
	}
	secondRound := strategy.Assignment{
		Members: members{"member-1": nil, "member-2": owns(0, 1, 2, 3), "member-3": owns(4)},
	}
	return scenario, [][]strategy.Assignment{{start}, {firstRound, secondRound}}
}

func TestPlayBackToleratesWhatRealGroupsDo(t *testing.T) {
	scenario, rounds := recording()

	result, err := PlayBack(t.Context(), scenario, "recorded", rounds)
	if err != nil {
		t.Fatalf("PlayBack = %v, want no error", err)
	}

	step := &result.Steps[1]
	if step.Rounds != 2 || step.WithheldFirst != 1 {
		t.Errorf("Rounds, WithheldFirst = %d, %d, want 2, 1", step.Rounds, step.WithheldFirst)
	}
	if len(step.Moved) != 3 || step.Metrics.Voluntary != 3 {
		t.Errorf("Moved, Voluntary = %v, %d, want 3 voluntary moves", step.Moved, step.Metrics.Voluntary)
	}
	if step.Metrics.Unassigned != 1 {
		t.Errorf("Unassigned = %d, want 1", step.Metrics.Unassigned)
	}
	if step.Metrics.Policy != (strategy.PolicyMetrics{}) {
		t.Errorf("Policy = %+v, want zero, as there is no assignor", step.Metrics.Policy)
	}
}

func TestPlayBackRefusesAStepWithoutAnAssignment(t *testing.T) {
	scenario, rounds := recording()

	_, err := PlayBack(t.Context(), scenario, "recorded", rounds[:1])

	const want = "no assignment is recorded"
	failed, ok := errors.AsType[*RunError](err)
	if !ok || failed.Step != 1 || !strings.Contains(err.Error(), want) {
		t.Errorf("PlayBack = %v, want a *RunError for step 1 with %q", err, want)
	}
}

func TestPlayBackRefusesAnUnknownMember(t *testing.T) {
	scenario, rounds := recording()
	rounds[1][1].Members["stranger"] = nil

	_, err := PlayBack(t.Context(), scenario, "recorded", rounds)

	const want = `round 2: invalid assignment (1 violation); member: member "stranger": is not in the group`
	if _, ok := errors.AsType[*RunError](err); !ok || !strings.Contains(err.Error(), want) {
		t.Errorf("PlayBack = %v, want a *RunError with %q", err, want)
	}
}

// All partitions move without being withheld. That is tolerated, but makes more
// violations than an error lists.
func TestPlayBackFindsViolationAfterToleratedOnes(t *testing.T) {
	const count = 12_000
	all := make([]int32, count)
	for i := range all {
		all[i] = int32(i)
	}
	partitions := func(topic string, list ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: list}
	}

	type members = map[string][]strategy.TopicPartitions
	for want, moved := range map[strategy.Rule]members{
		"":                     {"member-2": {partitions("t", all...)}},
		strategy.RuleMember:    {"member-2": {partitions("t", all...)}, "stranger": nil},
		strategy.RuleTopic:     {"member-2": {partitions("t", all...), partitions("u", 0)}},
		strategy.RulePartition: {"member-2": {partitions("t", slices.Concat(all, []int32{count})...)}},
		strategy.RuleOnce:      {"member-2": {partitions("t", slices.Concat(all, []int32{count - 1})...)}},
	} {
		t.Run(string(want), func(t *testing.T) {
			scenario := &Scenario{Group: strategy.Group{
				Topics: []strategy.Topic{{Name: "t", Partitions: count}}, Members: NewMembers(nil, 2),
			}}
			first := members{"member-1": {partitions("t", all...)}, "member-2": nil}
			moved["member-1"] = nil

			_, err := PlayBack(t.Context(), scenario, "recorded",
				[][]strategy.Assignment{{{Members: first}, {Members: moved}}})

			invalid, ok := errors.AsType[*strategy.InvalidError](err)
			switch {
			case want == "" && err != nil:
				t.Errorf("PlayBack = %v, want no error", err)
			case want != "" && (!ok || !invalid.Breaks(want)):
				t.Errorf("PlayBack = %v, want a violation of the rule %q", err, want)
			}
		})
	}
}
