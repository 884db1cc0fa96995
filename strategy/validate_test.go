package strategy

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestValidate(t *testing.T) {
	// The group is that of twoMembers, in which b owns t-1.
	valid := byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1, 2)}}
	cases := []struct {
		name       string
		members    byMember
		unassigned []Unassigned
		protocol   Protocol
		want       string // all violations, in order; "" is valid
	}{
		{name: "valid", members: valid},
		{name: "valid, cooperative", members: valid, protocol: ProtocolCooperative},
		{
			name:       "missing member",
			members:    byMember{"b": {list("t", 0, 1, 2)}},
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonIneligible}},
			want:       `member: member "a": has no entry in Members (add one, even if it is empty)`,
		},
		{
			name:    "unknown members",
			members: byMember{"a": valid["a"], "b": valid["b"], "z": nil, "y": nil},
			want:    `member: member "y": is not in the group; member: member "z": is not in the group`,
		},
		{
			name:    "unknown topic",
			members: byMember{"a": {list("t", 0), list("u", 0), list("v", 0)}, "b": valid["b"]},
			want:    `topic: v, member "a": is not a topic of the group`,
		},
		{
			name:    "unknown partitions",
			members: byMember{"a": {list("t", 0, 3), list("u", -1, 0)}, "b": valid["b"]},
			want: `partition: t, member "a": has no partition 3, only 0 to 2; ` +
				`partition: u, member "a": has no partition -1, only 0`,
		},
		{
			name:    "not subscribed",
			members: byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2), list("u", 0)}},
			want:    `subscription: u, member "b": the member does not subscribe to it`,
		},
		{
			name:    "assigned twice",
			members: byMember{"a": {list("t", 0, 0, 1), list("u", 0)}, "b": valid["b"]},
			want: `once: t-0, member "a": is already assigned to "a"; ` +
				`once: t-1, member "b": is already assigned to "a"`,
		},
		{
			name:    "neither assigned nor unassigned",
			members: byMember{"a": {list("t", 0)}, "b": {list("t", 2)}},
			want: `complete: t-1: has no owner, but "a" subscribes ` +
				`(assign it, or list it in Unassigned with a Reason); ` +
				`complete: u-0: has no owner, but "a" subscribes (assign it, or list it in Unassigned with a Reason)`,
		},
		{
			name:    "out of order",
			members: byMember{"a": {list("u", 0), list("t", 0)}, "b": {list("t", 2, 1)}},
			want: `order: t, member "a": is out of order, after u (sort the list); ` +
				`order: t-1, member "b": is out of order, after 2 (sort the list)`,
		},
		{
			name:    "topic without partitions",
			members: byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1, 2), list("u")}},
			want: `order: u, member "b": is listed without partitions; ` +
				`subscription: u, member "b": the member does not subscribe to it`,
		},
		{name: "owned elsewhere, eager", members: byMember{"a": {list("t", 0, 1), list("u", 0)}, "b": {list("t", 2)}}},
		{
			name:     "owned elsewhere, cooperative",
			members:  byMember{"a": {list("t", 0, 1), list("u", 0)}, "b": {list("t", 2)}},
			protocol: ProtocolCooperative,
			want:     `owned: t-1, member "a": is still owned by "b" (withhold it, as strategy.Cooperative does)`,
		},
		{
			name:       "withheld",
			members:    byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 2)}},
			protocol:   ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld}},
		},
		{
			name:       "withheld in an eager round",
			members:    byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 2)}},
			unassigned: []Unassigned{{Topic: "t", Partition: 1, Reason: ReasonWithheld}},
			want:       `reason: t-1: withheld: an eager group has no further round`,
		},
		{
			name:       "withheld, but without an owner",
			members:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			protocol:   ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld}},
			want:       `reason: u-0: withheld: nobody owns it`,
		},
		{
			name:     "withheld with another",
			members:  byMember{"a": {list("t", 0)}, "b": {list("t", 2)}},
			protocol: ProtocolCooperative,
			unassigned: []Unassigned{
				{Topic: "t", Partition: 1, Reason: ReasonWithheld},
				{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: 1}},
			},
		},
		{
			name:     "withheld with one that is assigned",
			members:  byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			protocol: ProtocolCooperative,
			unassigned: []Unassigned{
				{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: 1}},
			},
			want: `reason: u-0: withheld: its unit partner t-1 is not withheld from any owner`,
		},
		{
			name:       "withheld with one that goes to the first member",
			members:    byMember{"a": {list("t", 0, 1)}, "b": {list("t", 2)}},
			protocol:   ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{"t", 1}}},
			want: `owned: t-1, member "a": is still owned by "b" (withhold it, as strategy.Cooperative does); ` +
				`reason: u-0: withheld: its unit partner t-1 is not withheld from any owner`,
		},
		{
			name:     "withheld with a partition of an unknown topic",
			members:  byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			protocol: ProtocolCooperative,
			unassigned: []Unassigned{
				{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "v", Partition: 1}},
			},
			want: `reason: u-0: withheld: its unit partner v-1 does not exist`,
		},
		{
			name:     "withheld for members that do not subscribe",
			members:  byMember{"a": {list("t", 0)}, "b": {list("t", 2)}},
			protocol: ProtocolCooperative,
			unassigned: []Unassigned{
				{Topic: "t", Partition: 1, Reason: ReasonWithheld, For: "z"},
				{Topic: "u", Reason: ReasonWithheld, For: "b", With: &TopicPartition{Topic: "t", Partition: 1}},
			},
			want: `reason: t-1: withheld: it is withheld for "z", which is not a subscriber; ` +
				`reason: u-0: withheld: it is withheld for "b", which is not a subscriber`,
		},
		{
			name:     "withheld with ones out of range",
			members:  byMember{"a": {list("t", 0)}, "b": {list("t", 2)}},
			protocol: ProtocolCooperative,
			unassigned: []Unassigned{
				{Topic: "t", Partition: 1, Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: 3}},
				{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t", Partition: -1}},
			},
			want: `reason: t-1: withheld: its unit partner t-3 does not exist; ` +
				`reason: u-0: withheld: its unit partner t--1 does not exist`,
		},
		{
			name:       "withheld with the first partition, which is assigned",
			members:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			protocol:   ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonWithheld, With: &TopicPartition{Topic: "t"}}},
			want:       `reason: u-0: withheld: its unit partner t-0 is not withheld from any owner`,
		},
		{
			name:    "unknown topic first",
			members: byMember{"a": {list("s", 0), list("t", 0), list("u", 0, 1)}, "b": valid["b"]},
			want: `partition: u, member "a": has no partition 1, only 0; ` +
				`topic: s, member "a": is not a topic of the group`,
		},
		{
			name:    "a topic twice",
			members: byMember{"a": {list("t", 0), list("t", 1), list("u", 0)}, "b": {list("t", 2)}},
			want:    `order: t, member "a": has two entries (merge them)`,
		},
		{
			name:    "unassigned and out of range",
			members: valid,
			unassigned: []Unassigned{
				{Topic: "t", Partition: 3, Reason: ReasonLimit},
				{Topic: "t", Partition: -1, Reason: ReasonLimit},
				{Topic: "t", Reason: ReasonLimit},
			},
			want: `partition: t: has no partition -1, only 0 to 2, in Unassigned; ` +
				`partition: t: has no partition 3, only 0 to 2, in Unassigned; ` +
				`reason: t-0, member "a": is assigned, and in Unassigned as well`,
		},
		{
			name:       "assigned and unassigned",
			members:    valid,
			unassigned: []Unassigned{{Topic: "t", Partition: 2, Reason: ReasonIneligible}},
			want:       `reason: t-2, member "b": is assigned, and in Unassigned as well`,
		},
		{
			name:    "unassigned twice",
			members: byMember{"a": valid["a"], "b": {list("t", 1)}},
			unassigned: []Unassigned{
				{Topic: "t", Partition: 2, Reason: ReasonIneligible},
				{Topic: "t", Partition: 2, Reason: ReasonLimit},
			},
			want: `once: t-2: is in Unassigned twice`,
		},
		{
			name:    "unassigned and unknown",
			members: valid,
			unassigned: []Unassigned{
				{Topic: "v", Reason: ReasonLimit},
				{Topic: "t", Partition: 9, Reason: ReasonLimit},
			},
			want: `partition: t: has no partition 9, only 0 to 2, in Unassigned; ` +
				`topic: v: is not a topic of the group, in Unassigned`,
		},
		{
			name:       "limit",
			members:    byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1)}},
			unassigned: []Unassigned{{Topic: "t", Partition: 2, Reason: ReasonLimit}},
		},
		{
			name:    "limit, and a member with nothing",
			members: byMember{"a": {list("t", 0), list("u", 0)}, "b": nil},
			unassigned: []Unassigned{
				{Topic: "t", Partition: 1, Reason: ReasonLimit},
				{Topic: "t", Partition: 2, Reason: ReasonLimit},
			},
			want: `reason: t-1: limit: a subscribed member has no partitions at all; ` +
				`reason: t-2: limit: a subscribed member has no partitions at all`,
		},
		{
			name:       "limit, and a member with nothing to wait for",
			members:    byMember{"a": nil, "b": {list("t", 0, 1, 2)}},
			protocol:   ProtocolCooperative,
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonLimit}},
			want:       `reason: u-0: limit: a subscribed member has no partitions at all`,
		},
		{
			name:     "limit, and a member that waits",
			members:  byMember{"a": nil, "b": {list("t", 0)}},
			protocol: ProtocolCooperative,
			unassigned: []Unassigned{
				{Topic: "t", Partition: 1, Reason: ReasonWithheld},
				{Topic: "t", Partition: 2, Reason: ReasonLimit},
				{Topic: "u", Reason: ReasonIneligible},
			},
		},
		{
			name:       "draining, and a member that is not",
			members:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			unassigned: []Unassigned{{Topic: "u", Reason: ReasonDraining}},
			want:       `reason: u-0: draining: the topic has a subscriber that is not draining, or no subscriber`,
		},
		{
			name:       "empty reason",
			members:    byMember{"a": {list("t", 0)}, "b": valid["b"]},
			unassigned: []Unassigned{{Topic: "u"}},
			want: `reason: u-0: is in Unassigned without a Reason ` +
				`(choose from [draining ineligible limit withheld])`,
		},
		{
			name:       "unknown reason",
			members:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			unassigned: []Unassigned{{Topic: "u", Reason: "because"}},
			want:       `reason: u-0: because: unknown reason; choose from [draining ineligible limit withheld]`,
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			err := Validate(twoMembers(), &Assignment{Members: c.members, Unassigned: c.unassigned}, c.protocol)

			if c.want == "" {
				if err != nil {
					t.Errorf("Validate = %v, want no error", err)
				}
				return
			}
			invalid, ok := errors.AsType[*InvalidError](err)
			if !ok {
				t.Fatalf("Validate = %v, want an InvalidError", err)
			}

			var texts []string
			for _, v := range invalid.Violations {
				texts = append(texts, v.String())
				if !invalid.Breaks(v.Rule) {
					t.Errorf("Breaks(%s) = false, want true", v.Rule)
				}
			}
			if got := strings.Join(texts, "; "); got != c.want {
				t.Errorf("Violations = %s\nwant %s", got, c.want)
			}
			if !strings.HasSuffix(err.Error(), c.want) {
				t.Errorf("Error = %s\nwant it to end with %s", err, c.want)
			}
		})
	}
}

func TestValidateGivesADisputedPartitionToNoMember(t *testing.T) {
	g := twoMembers()
	g.Members[0].Owned = []TopicPartitions{list("t", 1)}
	a := Assignment{Members: byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1, 2)}}}

	err := Validate(g, &a, ProtocolCooperative)

	const want = `owned: t-1, member "b": is claimed by two members of one generation`
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Validate = %v, want an error with %s", err, want)
	}
}

func TestValidateAcceptsReasonDrainingIfAllSubscribersDrain(t *testing.T) {
	g := twoMembers()
	g.Members[0].Draining = true
	g.Members[1].Draining = true

	a := assigned(ofT{"a": {0}, "b": {1, 2}}, Unassigned{Topic: "u", Reason: ReasonDraining})

	mustBeValid(t, g, a, ProtocolEager)
}

func TestValidateListsOnlySomeOfAMillionViolations(t *testing.T) {
	g := oneTopic(1_000_000, Member{ID: "a", Topics: []string{"t"}})

	err := Validate(g, &Assignment{Members: byMember{"a": nil}}, ProtocolEager)

	invalid, ok := errors.AsType[*InvalidError](err)
	if !ok {
		t.Fatalf("Validate = %v, want an InvalidError", err)
	}
	if len(invalid.Violations) != maxViolations || invalid.More != 990_000 {
		t.Errorf("len(Violations), More = %d, %d, want %d, 990000",
			len(invalid.Violations), invalid.More, maxViolations)
	}
	const start, end = "invalid assignment (1000000 violations)", "; and 999995 more"
	if text := err.Error(); !strings.HasPrefix(text, start) || !strings.HasSuffix(text, end) {
		t.Errorf("Error = %q, want it to start with %q and end with %q", text, start, end)
	}
}

func TestManyViolationsHideNoRule(t *testing.T) {
	g := oneTopic(2*maxViolations, Member{ID: "a", Topics: []string{"t"}})
	nonexistent := slices.Repeat([]int32{-1}, maxViolations)
	a := &Assignment{Members: byMember{
		"a":        {list("t", nonexistent...), list("t", 0, 0), list("u", 0)},
		"stranger": nil,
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
		t.Errorf("len(Violations), More = %d, %d, want %d, %d",
			len(invalid.Violations), invalid.More, maxViolations, want)
	}
}

func TestReasonsAreSorted(t *testing.T) {
	if !slices.IsSorted(knownReasons) {
		t.Errorf("knownReasons = %v, want them sorted", knownReasons)
	}
}

func TestOmittedPartitionNamesASubscriber(t *testing.T) {
	g := oneTopic(1, reader("a", "u"), reader("b", "t"))

	err := Validate(g, &Assignment{}, ProtocolEager)

	const want = `has no owner, but "b" subscribes`
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Validate = %v, want an error with %s", err, want)
	}
}

func TestValidateConstraints(t *testing.T) {
	table := mustTabulate(t, oneTopic(3, reader("a", "t"), reader("b", "t")))
	assignment := assigned(ofT{"a": {0, 1}, "b": {2}})
	cases := map[string]struct {
		within Constraints
		want   string // a part of the error; "" is valid
	}{
		"no constraints": {},
		"all kept": {within: Constraints{
			Eligible: func(m, i int) bool { return m == 0 || i == 2 },
			Together: func(i int) string { return []string{"pair", "pair", ""}[i] },
			Limit:    func(int) int { return 2 },
		}},
		"not eligible": {
			within: Constraints{Eligible: func(m, _ int) bool { return m == 0 }},
			want:   `t-2, member "b": the member is not eligible`,
		},
		"a split unit": {
			within: Constraints{Together: func(int) string { return "all" }},
			want:   `t-2, member "b": must have the same owner as t-0`,
		},
		"above the limit": {
			within: Constraints{Limit: func(int) int { return 1 }},
			want:   `member "a": has 2 partitions, and its limit is 1`,
		},
	}

	for name, c := range cases {
		err := table.ValidateConstraints(assignment, c.within)

		if c.want == "" && err != nil {
			t.Errorf("%s: ValidateConstraints = %v, want no error", name, err)
		}
		if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: ValidateConstraints = %v, want an error with %s", name, err, c.want)
		}
	}
}
