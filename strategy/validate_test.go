package strategy

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// twoMembers returns a group with topics t (3 partitions) and u (1). Member a
// subscribes to both. Member b subscribes to t and owns t-1.
func twoMembers() *Group {
	return &Group{
		Topics: []Topic{{Name: "t", Partitions: 3}, {Name: "u", Partitions: 1}},
		Members: []Member{
			{ID: "a", Topics: []string{"t", "u"}, Generation: 1},
			{ID: "b", Topics: []string{"t"}, Generation: 1, Owned: []TopicPartitions{{Topic: "t", Partitions: []int32{1}}}},
		},
	}
}

func list(topic string, partitions ...int32) TopicPartitions {
	return TopicPartitions{Topic: topic, Partitions: partitions}
}

func TestValidate(t *testing.T) {
	type members = map[string][]TopicPartitions
	right := members{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1, 2)}}
	for _, c := range []struct {
		name       string
		members    members
		unassigned []Unassigned
		protocol   Protocol
		want       string // all violations, in order; "" is valid
	}{
		{name: "right", members: right},
		{name: "right, cooperative", members: right, protocol: ProtocolCooperative},
		{name: "missing member", members: members{"b": {list("t", 0, 1, 2)}}, unassigned: []Unassigned{{Topic: "u", Reason: ReasonIneligible}},
			want: `member: member "a": has no entry in Members (add one, even if it is empty)`},
		{name: "unknown members", members: members{"a": right["a"], "b": right["b"], "z": nil, "y": nil},
			want: `member: member "y": is not in the group; member: member "z": is not in the group`},
		{name: "unknown topic", members: members{"a": {list("t", 0), list("u", 0), list("v", 0)}, "b": right["b"]},
			want: `topic: v, member "a": is not a topic of the group`},
		{name: "unknown partitions", members: members{"a": {list("t", 0, 3), list("u", -1, 0)}, "b": right["b"]},
			want: `partition: t, member "a": has no partition 3, only 0 to 2; ` +
				`partition: u, member "a": has no partition -1, only 0`},
		{name: "not subscribed", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2), list("u", 0)}},
			want: `subscription: u, member "b": the member does not subscribe to it`},
		{name: "twice", members: members{"a": {list("t", 0, 0, 1), list("u", 0)}, "b": right["b"]},
			want: `once: t-0, member "a": is already assigned to "a"; once: t-1, member "b": is already ` +
				`assigned to "a"`},
		{name: "forgotten", members: members{"a": {list("t", 0)}, "b": {list("t", 2)}},
			want: `complete: t-1: has no owner, but "a" subscribes ` +
				`(assign it, or list it in Unassigned with a Reason); ` +
				`complete: u-0: has no owner, but "a" subscribes ` +
				`(assign it, or list it in Unassigned with a Reason)`},
		{name: "disorder", members: members{"a": {list("u", 0), list("t", 0)}, "b": {list("t", 2, 1)}},
			want: `order: t, member "a": is out of order, after u (sort the list); ` +
				`order: t-1, member "b": is out of order, after 2 (sort the list)`},
		{name: "topic without partitions", members: members{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1, 2), list("u")}},
			want: `order: u, member "b": is listed without partitions; subscription: u, member "b": the member does not subscribe to it`},
		{name: "owned elsewhere, eager", members: members{"a": {list("t", 0, 1), list("u", 0)}, "b": {list("t", 2)}}},
		{name: "owned elsewhere, cooperative", members: members{"a": {list("t", 0, 1), list("u", 0)}, "b": {list("t", 2)}}, protocol: ProtocolCooperative,
			want: `owned: t-1, member "a": is still owned by "b" (withhold it, as strategy.Cooperative does)`},
		{name: "withheld", members: members{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld}}},
		{name: "withheld in an eager round", members: members{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 2)}},
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld}},
			want:       `reason: t-1: withheld: an eager group has no further round`},
		{name: "withheld from nobody", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld}},
			want:       `reason: u-0: withheld: nobody owns it`},
		{name: "withheld with another", members: members{"a": {list("t", 0)}, "b": {list("t", 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld}, {Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: 1}}}},
		{name: "withheld with one that is not", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: 1}}},
			want:       `reason: u-0: withheld: its unit partner t-1 is not withheld from any owner`},
		{name: "withheld with one that is not there", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "v", Partition: 1}}},
			want:       `reason: u-0: withheld: its unit partner v-1 does not exist`},
		{name: "withheld for who may not have it", members: members{"a": {list("t", 0)}, "b": {list("t", 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld, For: "z"}, {Topic: "u", Reason: ReasonWithheld, For: "b", With: &TopicPartition{Topic: "t", Partition: 1}}},
			want: `reason: t-1: withheld: it is withheld for "z", which is not a subscriber; reason: u-0: ` +
				`withheld: it is withheld for "b", which is not a subscriber`},
		{name: "withheld with ones out of range", members: members{"a": {list("t", 0)}, "b": {list("t", 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: 3}}, {Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: -1}}},
			want: `reason: t-1: withheld: its unit partner t-3 does not exist; reason: u-0: withheld: its ` +
				`unit partner t--1 does not exist`},
		{name: "withheld with the first one, which is not", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t"}}},
			want:       `reason: u-0: withheld: its unit partner t-0 is not withheld from any owner`},
		{name: "unknown topic first", members: members{"a": {list("s", 0), list("t", 0), list("u", 0, 1)}, "b": right["b"]},
			want: `partition: u, member "a": has no partition 1, only 0; ` +
				`topic: s, member "a": is not a topic of the group`},
		{name: "a topic twice", members: members{"a": {list("t", 0), list("t", 1), list("u", 0)}, "b": {list("t", 2)}},
			want: `order: t, member "a": has two entries (merge them)`},
		{name: "left out of range", members: right, unassigned: []Unassigned{{Topic: "t", Partition: 3, Reason: ReasonLimit}, {Topic: "t", Partition: -1, Reason: ReasonLimit}, {Topic: "t", Reason: ReasonLimit}},
			want: `partition: t: has no partition -1, only 0 to 2, in Unassigned; ` +
				`partition: t: has no partition 3, only 0 to 2, in Unassigned; ` +
				`reason: t-0, member "a": is assigned, and in Unassigned as well`},
		{name: "assigned and not", members: right, unassigned: []Unassigned{{Topic: "t", Partition: 2, Reason: ReasonIneligible}},
			want: `reason: t-2, member "b": is assigned, and in Unassigned as well`},
		{name: "left out twice", members: members{"a": right["a"], "b": {list("t", 1)}},
			unassigned: []Unassigned{{Topic: "t", Partition: 2, Reason: ReasonIneligible}, {Topic: "t", Partition: 2, Reason: ReasonLimit}},
			want:       `once: t-2: is in Unassigned twice`},
		{name: "left out of nowhere", members: right, unassigned: []Unassigned{{Topic: "v", Reason: ReasonLimit}, {Topic: "t", Partition: 9, Reason: ReasonLimit}},
			want: `partition: t: has no partition 9, only 0 to 2, in Unassigned; ` +
				`topic: v: is not a topic of the group, in Unassigned`},
		{name: "limit", members: members{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1)}}, unassigned: []Unassigned{{Topic: "t", Partition: 2, Reason: ReasonLimit}}},
		{name: "limit, and a member with nothing", members: members{"a": {list("t", 0), list("u", 0)}, "b": nil},
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonLimit}, {Topic: "t", Partition: 2, Reason: ReasonLimit}},
			want: `reason: t-1: limit: a subscribed member has no partitions at all; reason: t-2: limit: a ` +
				`subscribed member has no partitions at all`},
		{name: "limit, and a member that waits", members: members{"a": nil, "b": {list("t", 0)}}, protocol: ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld}, {Topic: "t", Partition: 2, Reason: ReasonLimit}, {Topic: "u", Reason: ReasonIneligible}}},
		{name: "draining, and a member that is not", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, unassigned: []Unassigned{{Topic: "u", Reason: ReasonDraining}},
			want: `reason: u-0: draining: the topic has a subscriber that is not draining, or no subscriber`},
		{name: "empty reason", members: members{"a": {list("t", 0)}, "b": right["b"]},
			unassigned: []Unassigned{{Topic: "u"}},
			want: `reason: u-0: is in Unassigned without a Reason ` +
				`(choose from [draining ineligible limit withheld])`},
		{name: "no reason", members: members{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, unassigned: []Unassigned{{Topic: "u", Reason: "because"}},
			want: `reason: u-0: because: unknown reason; choose from [draining ineligible limit withheld]`},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := Validate(twoMembers(), &Assignment{Members: c.members, Unassigned: c.unassigned}, c.protocol)
			var got []string
			if err != nil {
				var invalid *InvalidError
				if !errors.As(err, &invalid) {
					t.Fatal(err)
				}
				for _, v := range invalid.Violations {
					got = append(got, v.String())
					if !invalid.Breaks(v.Rule) {
						t.Errorf("Breaks(%s) is false", v.Rule)
					}
				}
			}
			if err != nil && len(got) > 1 && !strings.HasSuffix(err.Error(), strings.Join(got, "; ")) {
				t.Errorf("told as %q", err)
			}
			if joined := strings.Join(got, "; "); joined != c.want {
				t.Errorf("got  %s\nwant %s", joined, c.want)
			}
		})
	}
}

func TestValidateDisputed(t *testing.T) {
	g := twoMembers()
	g.Members[0].Owned = []TopicPartitions{list("t", 1)}
	a := Assignment{Members: map[string][]TopicPartitions{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1, 2)}}}
	err := Validate(g, &a, ProtocolCooperative)
	if err == nil || !strings.Contains(err.Error(), `owned: t-1, member "b": is claimed by two members of one generation`) {
		t.Errorf("a disputed partition may go to nobody: %v", err)
	}
}

func TestValidateAllDraining(t *testing.T) {
	g := twoMembers()
	g.Members[0].Draining, g.Members[1].Draining = true, true
	a := Assignment{Members: map[string][]TopicPartitions{"a": {list("t", 0)}, "b": {list("t", 1, 2)}}, Unassigned: []Unassigned{{Topic: "u", Reason: ReasonDraining}}}
	if err := Validate(g, &a, ProtocolEager); err != nil {
		t.Error(err)
	}
}

// A million violations are reported in bounded memory.
func TestValidateManyViolations(t *testing.T) {
	g := &Group{Topics: []Topic{{Name: "t", Partitions: 1_000_000}}, Members: []Member{{ID: "a", Topics: []string{"t"}}}}
	err := Validate(g, &Assignment{Members: map[string][]TopicPartitions{"a": nil}}, ProtocolEager)
	var invalid *InvalidError
	if !errors.As(err, &invalid) || len(invalid.Violations) != maxViolations || invalid.More != 990_000 {
		t.Fatalf("%v", err)
	}
	if want := "invalid assignment (1000000 violations)"; !strings.HasPrefix(err.Error(), want) || !strings.HasSuffix(err.Error(), "; and 999995 more") {
		t.Errorf("%s", err)
	}
}

func TestManyViolationsHideNoRule(t *testing.T) {
	g := &Group{
		Topics:  []Topic{{Name: "t", Partitions: 2 * maxViolations}},
		Members: []Member{{ID: "a", Topics: []string{"t"}}},
	}
	nonexistent := slices.Repeat([]int32{-1}, maxViolations)
	a := &Assignment{Members: map[string][]TopicPartitions{
		"a": {list("t", nonexistent...), list("t", 0, 0), list("u", 0)}, "stranger": nil,
	}}

	err := Validate(g, a, ProtocolEager)

	invalid, ok := errors.AsType[*InvalidError](err)
	if !ok {
		t.Fatalf("Validate = %v, want an InvalidError", err)
	}
	for _, rule := range []Rule{RulePartition, RuleOrder, RuleOnce, RuleTopic, RuleMember, RuleComplete} {
		if !invalid.Breaks(rule) {
			t.Errorf("Breaks(%s) = false, want true", rule)
		}
	}
	if want := 2*maxViolations + 3; len(invalid.Violations) != maxViolations || invalid.More != want {
		t.Errorf("got %d violations and %d more, want %d and %d",
			len(invalid.Violations), invalid.More, maxViolations, want)
	}
}

func TestReasonsAreSorted(t *testing.T) {
	if !slices.IsSorted(Reasons()) {
		t.Error(Reasons())
	}
}

func TestOmittedPartitionNamesASubscriber(t *testing.T) {
	g := &Group{Topics: []Topic{{Name: "t", Partitions: 1}}, Members: []Member{reads("a", "u"), reads("b", "t")}}
	err := Validate(g, &Assignment{}, ProtocolEager)
	const want = `has no owner, but "b" subscribes`
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want it to contain %s", err, want)
	}
}
