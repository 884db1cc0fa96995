package simulation

import (
	"errors"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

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
