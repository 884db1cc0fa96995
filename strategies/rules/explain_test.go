package rules

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// TestExplain has a case for each solver step and each option that can decide a
// partition's placement.
func TestExplain(t *testing.T) {
	weights := func(list ...float64) []strategy.Topic {
		return []strategy.Topic{{Name: "t", Partitions: int32(len(list)), Weights: list}}
	}
	member := func(id string, owned ...int32) strategy.Member {
		m := strategy.Member{ID: id, Topics: []string{"t"}, Generation: 1}
		m.Labels = map[string]string{"zone": id}
		if len(owned) > 0 {
			m.Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: owned}}
		}
		return m
	}
	inOwnRack := func(m strategy.Member) strategy.Member {
		m.Rack = m.ID
		return m
	}

	cases := []struct {
		name    string
		config  Config
		topics  []strategy.Topic
		members []strategy.Member
		of      int32 // the partition to explain
		decided strategy.Objective
		says    string
	}{
		{
			name:    "eligible",
			config:  Config{Eligible: `member.labels.zone == "a"`},
			topics:  weights(1, 2),
			members: []strategy.Member{member("a"), member("b")},
			decided: strategy.ObjectiveEligibility,
			says:    "no other member can take it (1 is not eligible)",
		},
		{
			name:    "nobody is eligible",
			config:  Config{Eligible: `partition.number > 0`},
			topics:  weights(1, 2),
			members: []strategy.Member{member("a"), member("b")},
			decided: strategy.ObjectiveEligibility,
			says:    "t-0 is unassigned",
		},
		{
			name:    "the limit",
			config:  Config{Limit: "1"},
			topics:  weights(1, 1),
			members: []strategy.Member{member("a"), member("b")},
			decided: strategy.ObjectiveLimit,
			says:    "no other member can take it (1 is at the partition limit)",
		},
		{
			name:    "beyond the limit",
			config:  Config{Limit: "1"},
			topics:  weights(1, 1),
			members: []strategy.Member{member("a", 0)},
			of:      1,
			decided: strategy.ObjectiveLimit,
			says:    "has reached its partition limit",
		},
		{
			name:    "together",
			config:  Config{Together: "1", Weight: "partition.weight"},
			topics:  weights(1, 5),
			members: []strategy.Member{member("a", 0), member("b", 1)},
			decided: strategy.ObjectiveTogether,
			says:    "the partitions that must stay together with it",
		},
		{
			name:    "an overloaded member gives it up",
			config:  Config{Weight: "partition.weight", Hysteresis: -1, Tolerance: -1},
			topics:  weights(4, 4, 3, 3),
			members: []strategy.Member{member("a", 0, 1, 2, 3), member("b")},
			of:      1,
			decided: strategy.ObjectiveBalance,
			says:    "because a had more than its share",
		},
		{
			name:    "preference",
			config:  Config{Prefer: `member.labels.zone == "b" ? 1 : 0`, Weight: "2.0"},
			topics:  weights(1, 1),
			members: []strategy.Member{member("a"), member("b"), member("c")},
			decided: strategy.ObjectivePreference,
			says:    "b is preferred",
		},
		{
			name:    "kept as any move is worse",
			config:  Config{Weight: "partition.weight"},
			topics:  weights(10, 10, 9, 8),
			members: []strategy.Member{member("a", 0, 1), member("b", 2, 3)},
			decided: strategy.ObjectiveBalance,
			says:    "a keeps t-0",
		},
		{
			name:    "tolerance",
			config:  Config{Weight: "partition.weight"},
			topics:  weights(5, 1, 1, 1, 1, 1, 1),
			members: []strategy.Member{member("a", 0, 1), member("b", 2, 3, 4, 5, 6)},
			of:      1,
			decided: strategy.ObjectiveMovement,
			says:    "would not make loads more even",
		},
		{
			name:    "max_moves",
			config:  Config{Weight: "partition.weight", MaxMoves: -1},
			topics:  weights(4, 4, 3, 3),
			members: []strategy.Member{member("a", 0, 1, 2, 3), member("b")},
			of:      1,
			decided: strategy.ObjectiveMaxMoves,
			says:    "max_moves is 0; without that limit b would get it",
		},
		{
			name:    "max_moves, others first",
			config:  Config{Weight: "partition.weight", MaxMoves: -1},
			topics:  weights(4, 4, 3, 3),
			members: []strategy.Member{member("a", 0, 1, 2, 3), member("b")},
			decided: strategy.ObjectiveMaxMoves,
			says:    "this partition would still stay, but 2 more would move",
		},
		{
			name:    "tolerance, strictly elsewhere",
			config:  Config{Weight: "partition.weight"},
			topics:  weights(100, 100, 100, 10, 95, 95, 90),
			members: []strategy.Member{member("a", 0, 1, 2, 3), member("b", 4, 5, 6)},
			of:      3,
			decided: strategy.ObjectiveTolerance,
			says:    "without them, b would get it",
		},
		{
			name:    "capacity 0",
			config:  Config{Capacity: `member.labels.zone == "a" ? 0 : 1`, Weight: "partition.weight"},
			topics:  weights(4, 3),
			members: []strategy.Member{member("a", 0), member("b")},
			decided: strategy.ObjectiveDraining,
			says:    "which is draining",
		},
		{
			name:    "a step is described in the rule's own weights",
			config:  Config{Weight: "partition.weight"},
			topics:  weights(4.5, 3.5),
			members: []strategy.Member{member("a", 0, 1), member("b")},
			of:      1,
			decided: strategy.ObjectiveBalance,
			says:    "the load of a went from 8 to 4.5, and the load of b from 0 to 3.5",
		},
		{
			name:    "another member has the highest load",
			config:  Config{Weight: "partition.weight"},
			topics:  weights(2, 5, 1, 5, 100),
			members: []strategy.Member{member("a", 1), member("b", 0, 2, 3), member("c", 4)},
			decided: strategy.ObjectiveBalance,
			says:    "moving it would not lower the highest load",
		},
		{
			name:    "without tolerance, another would move",
			config:  Config{Weight: "partition.weight", MaxMoves: 9},
			topics:  weights(2, 1, 10, 10),
			members: []strategy.Member{member("a", 3), member("b", 0, 1, 2)},
			decided: strategy.ObjectiveTolerance,
			says:    "other moves even out the loads",
		},
		{
			name:    "its move would lower the highest load",
			config:  Config{Weight: "partition.weight"},
			topics:  weights(2, 5, 1, 5),
			members: []strategy.Member{member("a", 1), member("b", 0, 2, 3)},
			decided: strategy.ObjectiveTolerance,
			says:    "Moving it to a would lower the highest load from 8 to 7",
		},
		{
			name:    "locality",
			config:  Config{Locality: true},
			topics:  []strategy.Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"b"}, {"a"}}}},
			members: []strategy.Member{inOwnRack(member("a", 0)), inOwnRack(member("b", 1))},
			decided: strategy.ObjectiveRacks,
			says:    "t-0 moves from a to b for rack locality",
		},
		{
			name:    "balance, although locality is on",
			config:  Config{Locality: true},
			topics:  []strategy.Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"b"}, {"a"}}}},
			members: []strategy.Member{inOwnRack(member("a", 0, 1)), inOwnRack(member("b"))},
			decided: strategy.ObjectiveBalance,
		},
	}

	for _, test := range cases {
		t.Run(test.name, func(t *testing.T) {
			test.config.Name = "rules"
			a, err := New(test.config)
			if err != nil {
				t.Fatal(err)
			}
			g := &strategy.Group{Topics: test.topics, Members: test.members}

			answer, err := a.Assign(t.Context(), g)
			if err != nil {
				t.Fatal(err)
			}
			of := strategy.TopicPartition{Topic: "t", Partition: test.of}
			e, err := strategy.Explain(t.Context(), a, g, &answer, of)
			if err != nil {
				t.Fatal(err)
			}

			if e.Decided != test.decided || !strings.Contains(e.Why, test.says) {
				t.Errorf("Decided, Why = %s, %q, want %s, %q", e.Decided, e.Why, test.decided, test.says)
				for i := range e.Members {
					t.Logf("%+v", e.Members[i])
				}
			}
		})
	}
}

// Fractional weights and capacities are scaled for the solver, but must be
// explained as the rules gave them.
func TestExplainReportsUnscaledValues(t *testing.T) {
	a, err := New(Config{Name: "rules", Weight: "partition.number + 0.25", Capacity: "1.5"})
	if err != nil {
		t.Fatal(err)
	}
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 3}},
		Members: []strategy.Member{{ID: "m", Topics: []string{"t"}}},
	}
	answer, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	e, err := strategy.Explain(t.Context(), a, g, &answer, strategy.TopicPartition{Topic: "t", Partition: 2})
	if err != nil {
		t.Fatal(err)
	}

	if e.Weight != 2.25 {
		t.Errorf("Weight = %v, want 2.25", e.Weight)
	}
	if m := e.Members[0]; m.Load != 3.75 || m.Capacity != 1.5 || m.Ratio != 2.5 {
		t.Errorf("Load, Capacity, Ratio = %v, %v, %v, want 3.75, 1.5, 2.5", m.Load, m.Capacity, m.Ratio)
	}
}

// explainFirst assigns a topic of two partitions to the members, and explains
// partition 0.
func explainFirst(t *testing.T, config Config, members ...strategy.Member) strategy.Explanation {
	t.Helper()
	config.Name = "rules"
	a, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 2}}, Members: members}
	answer, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	e, err := a.Explain(t.Context(), g, &answer, strategy.TopicPartition{Topic: "t"})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func subscriber(id string) strategy.Member { return strategy.Member{ID: id, Topics: []string{"t"}} }

func TestExplainReportsFractionalWeightAndConfiguredCapacity(t *testing.T) {
	member := subscriber("a")
	member.Capacity = 3

	e := explainFirst(t, Config{Weight: "2.25 - partition.number"}, member)

	if e.Weight != 2.25 || e.Members[0].Capacity != 3 {
		t.Errorf("Weight, Capacity = %v, %v, want 2.25, 3", e.Weight, e.Members[0].Capacity)
	}
}

func TestExplainQuotesEligibleForExcludedMembersOnly(t *testing.T) {
	e := explainFirst(t, Config{Eligible: `member.id != "b"`}, subscriber("a"), subscriber("b"), subscriber("c"))

	const quote = `the eligible rule is false: member.id != "b"`
	for _, m := range e.Members {
		if want := m.Member == "b"; strings.Contains(m.Says, quote) != want {
			t.Errorf("Says of %s = %q, want the rule quoted: %t", m.Member, m.Says, want)
		}
	}
}

func TestExplainNotesAllowUnreadForUnassignedPartitionsOnly(t *testing.T) {
	const note = "allow_unread is true: partition.number == 0"
	for eligible, want := range map[string]bool{"false": true, "true": false} {
		e := explainFirst(t, Config{Eligible: eligible, AllowUnread: "partition.number == 0"}, subscriber("a"))

		if slices.Contains(e.Notes, note) != want {
			t.Errorf("with eligible %s, Notes = %q, want %q among them: %t", eligible, e.Notes, note, want)
		}
	}
}

func TestExplainRefusesUnknownPartitions(t *testing.T) {
	a, err := New(Config{Name: "rules", Prefer: "1"})
	if err != nil {
		t.Fatal(err)
	}
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: []strategy.Member{subscriber("a")},
	}

	for name, of := range map[string]strategy.TopicPartition{
		"an unknown topic":   {Topic: "u"},
		"a negative number":  {Topic: "t", Partition: -1},
		"one after the last": {Topic: "t", Partition: 2},
	} {
		if _, err := a.Explain(t.Context(), g, &strategy.Assignment{}, of); err == nil {
			t.Errorf("%s: Explain = nil, want an error", name)
		}
	}
}
