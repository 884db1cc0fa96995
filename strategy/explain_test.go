package strategy

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
)

func inRack(m Member, rack string) Member {
	m.Rack = rack
	return m
}

func mustDerive(t *testing.T, g *Group, assignment *Assignment, of TopicPartition, terms Terms) Explanation {
	t.Helper()
	e, err := Derive(g, assignment, of, terms)
	if err != nil {
		t.Fatalf("Derive(%v) = %v, want no error", of, err)
	}
	return e
}

func mustExplain(t *testing.T, a Assignor, g *Group, assignment *Assignment, of TopicPartition) Explanation {
	t.Helper()
	e, err := Explain(t.Context(), a, g, assignment, of)
	if err != nil {
		t.Fatalf("Explain(%v) = %v, want no error", of, err)
	}
	return e
}

// TestDerive covers each [Fate] and each [Objective] that Derive can infer.
func TestDerive(t *testing.T) {
	racked := []Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"x"}, {"y"}}}}
	cases := []struct {
		name       string
		topics     []Topic // by default t, with 6 partitions
		members    []Member
		assignment *Assignment
		partition  int32 // the partition of t to explain
		terms      Terms

		fate    Fate
		decided Objective
		why     string // a part of Explanation.Why
	}{
		{
			name:       "kept as any move is worse",
			members:    []Member{reader("a", "t", 0, 1, 2), reader("b", "t", 3, 4, 5)},
			assignment: assigned(ofT{"a": {0, 1, 2}, "b": {3, 4, 5}}),
			fate:       FateKept,
			decided:    ObjectiveBalance,
			why:        "b would have 4 partitions and a would have 2 partitions",
		},
		{
			name:       "kept as a move gains nothing",
			members:    []Member{reader("a", "t", 0, 1, 2), reader("b", "t", 3, 4), reader("c", "u")},
			assignment: assigned(ofT{"a": {0, 1, 2}, "b": {3, 4}}),
			fate:       FateKept,
			decided:    ObjectiveMovement,
			why:        "moving it to b would not make loads more even",
		},
		{
			name:       "kept though another would be better",
			members:    []Member{reader("a", "t", 0, 1, 2, 3), reader("b", "t", 4)},
			assignment: assigned(ofT{"a": {0, 1, 2, 3}, "b": {4}}),
			fate:       FateKept,
			decided:    ObjectiveUnknown,
			why:        "though loads would be more even with b",
		},
		{
			name:       "kept as no other member may have it",
			members:    []Member{reader("a", "t", 0), reader("b", "u"), draining(reader("c", "t"))},
			assignment: assigned(ofT{"a": {0}}),
			fate:       FateKept,
			decided:    ObjectiveDraining,
			why:        "no other member can take it (1 does not subscribe to t, 1 is draining)",
		},
		{
			name:       "kept as no other member subscribes",
			members:    []Member{reader("a", "t", 0), reader("b", "u")},
			assignment: assigned(ofT{"a": {0}}),
			fate:       FateKept,
			decided:    ObjectiveSubscription,
			why:        "(1 does not subscribe to t)",
		},
		{
			name:       "moved for balance",
			members:    []Member{reader("a", "t", 0, 1, 2, 3, 4, 5), reader("b", "t")},
			assignment: assigned(ofT{"a": {0, 1, 2}, "b": {3, 4, 5}}),
			partition:  3,
			fate:       FateMoved,
			decided:    ObjectiveBalance,
			why: "t-3 moves from a to b to even out loads. Without the move, a would have 4 partitions " +
				"instead of 3",
		},
		{
			name:       "moved for nothing",
			members:    []Member{reader("a", "t", 0, 1, 2), reader("b", "t")},
			assignment: assigned(ofT{"a": {0}, "b": {1, 2}}),
			partition:  1,
			fate:       FateMoved,
			decided:    ObjectiveUnknown,
			why:        "loads would be equally even if it had stayed",
		},
		{
			name:       "moved from one that drains",
			members:    []Member{draining(reader("a", "t", 0)), reader("b", "t")},
			assignment: assigned(ofT{"b": {0}}),
			fate:       FateMoved,
			decided:    ObjectiveDraining,
			why:        "moves from a, which is draining, to b",
		},
		{
			name:       "moved from one that may not have it",
			members:    []Member{reader("a", "t", 0), reader("b", "t"), reader("c", "t")},
			assignment: assigned(ofT{"b": {0}}),
			terms:      Terms{Barred: []Objective{ObjectiveEligibility, "", ""}},
			fate:       FateMoved,
			decided:    ObjectiveEligibility,
			why:        "which is not eligible under the rules",
		},
		{
			name: "forced from a former subscriber",
			members: []Member{
				{ID: "a", Topics: []string{"u"}, Owned: []TopicPartitions{list("t", 0)}, Generation: 1},
				reader("b", "t"),
				reader("c", "t"),
			},
			assignment: assigned(ofT{"b": {0}, "c": {1}}),
			fate:       FateForced,
			decided:    ObjectiveBalance,
			why:        "a no longer subscribes to t, so b gets t-0",
		},
		{
			name:       "placed with the least loaded",
			members:    []Member{reader("a", "t", 0, 1), reader("b", "t")},
			assignment: assigned(ofT{"a": {0, 1}, "b": {2}}),
			partition:  2,
			fate:       FatePlaced,
			decided:    ObjectiveBalance,
			why:        "b gets t-2, which had no owner",
		},
		{
			name:       "placed, and compared with the next least loaded",
			members:    []Member{reader("a", "t", 0), reader("b", "t", 1, 2), reader("c", "t")},
			assignment: assigned(ofT{"a": {0}, "b": {1, 2}, "c": {3}}),
			partition:  3,
			fate:       FatePlaced,
			decided:    ObjectiveBalance,
			why:        "In the best alternative, a would have 2 partitions",
		},
		{
			name:       "placed by order",
			members:    []Member{reader("a", "t"), reader("b", "t")},
			assignment: assigned(ofT{"a": {0}}),
			fate:       FatePlaced,
			decided:    ObjectiveOrder,
			why:        "the order of partitions and members breaks the tie",
		},
		{
			name:       "placed in its rack",
			topics:     racked,
			members:    []Member{inRack(reader("a", "t"), "x"), inRack(reader("b", "t"), "y")},
			assignment: assigned(ofT{"a": {0}}),
			terms:      Terms{Ties: []Objective{ObjectiveRacks}},
			fate:       FatePlaced,
			decided:    ObjectiveRacks,
			why:        "a is in the same rack as a replica",
		},
		{
			name:       "placed where few of its topic are",
			topics:     []Topic{{Name: "t", Partitions: 3}, {Name: "u", Partitions: 1}},
			members:    []Member{reader("a", "t u"), reader("b", "t u")},
			assignment: &Assignment{Members: byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 1)}}},
			terms:      Terms{Ties: []Objective{ObjectiveRacks, ObjectiveSpread}},
			fate:       FatePlaced,
			decided:    ObjectiveSpread,
			why:        "a has fewer partitions of t",
		},
		{
			name:       "placed by preference",
			members:    []Member{reader("a", "t"), reader("b", "t")},
			assignment: assigned(ofT{"b": {0}}),
			terms:      Terms{Prefer: []float64{1, 2}, Ties: []Objective{ObjectivePreference}},
			fate:       FatePlaced,
			decided:    ObjectivePreference,
			why:        "b is preferred",
		},
		{
			name:       "placed in its rack, without preferences",
			topics:     racked,
			members:    []Member{inRack(reader("a", "t"), "x"), inRack(reader("b", "t"), "y")},
			assignment: assigned(ofT{"a": {0}}),
			terms:      Terms{Ties: []Objective{ObjectivePreference, ObjectiveRacks}},
			fate:       FatePlaced,
			decided:    ObjectiveRacks,
			why:        "a is in the same rack as a replica",
		},
		{
			name:       "disputed",
			members:    []Member{reader("a", "t", 0), reader("b", "t", 0), reader("c", "t")},
			assignment: assigned(ofT{"c": {0}}),
			fate:       FatePlaced,
			decided:    ObjectiveOrder,
			why:        "which two members claimed",
		},
		{
			name:       "left out, though a member is eligible",
			members:    []Member{reader("a", "t")},
			assignment: assigned(nil, Unassigned{Topic: "t", Reason: ReasonIneligible}),
			fate:       FateUnassigned,
			decided:    ObjectiveUnknown,
			why:        "gave it to no member, and does not say why",
		},
		{
			name:       "every member is at its limit",
			members:    []Member{reader("a", "t")},
			assignment: assigned(nil, Unassigned{Topic: "t", Reason: ReasonLimit}),
			fate:       FateUnassigned,
			decided:    ObjectiveLimit,
			why:        "has reached its partition limit",
		},
		{
			name:    "others are unassigned for another reason",
			members: []Member{reader("a", "t")},
			assignment: assigned(nil,
				Unassigned{Topic: "t", Reason: ReasonLimit},
				Unassigned{Topic: "t", Partition: 1, Reason: ReasonIneligible},
				Unassigned{Topic: "u", Reason: ReasonIneligible}),
			fate:    FateUnassigned,
			decided: ObjectiveLimit,
			why:     "has reached its partition limit",
		},
		{
			name:       "For counts only if withheld",
			members:    []Member{reader("a", "t")},
			assignment: assigned(nil, Unassigned{Topic: "t", Reason: ReasonLimit, For: "a"}),
			fate:       FateUnassigned,
			decided:    ObjectiveLimit,
			why:        "has reached its partition limit",
		},
		{
			name:       "only draining",
			members:    []Member{draining(reader("a", "t"))},
			assignment: assigned(nil, Unassigned{Topic: "t", Reason: ReasonDraining}),
			fate:       FateUnassigned,
			decided:    ObjectiveDraining,
			why:        "only draining members",
		},
		{
			name:       "nobody reads it",
			members:    []Member{reader("a", "u")},
			assignment: assigned(nil),
			fate:       FateUnassigned,
			decided:    ObjectiveSubscription,
			why:        "no member subscribes to t",
		},
		{
			name:       "withheld for nobody",
			members:    []Member{reader("a", "t", 0), reader("b", "t")},
			assignment: assigned(nil, Unassigned{Topic: "t", Reason: ReasonWithheld}),
			fate:       FateWithheld,
			decided:    ObjectiveUnknown,
			why:        "a still owns it",
		},
		{
			name:       "withheld, disputed",
			members:    []Member{reader("a", "t", 0), reader("b", "t", 0)},
			assignment: assigned(nil, Unassigned{Topic: "t", Reason: ReasonWithheld}),
			fate:       FateWithheld,
			decided:    ObjectiveDispute,
			why:        "two members claim it",
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			g := oneTopic(6, c.members...)
			if c.topics != nil {
				g.Topics = c.topics
			}

			e := mustDerive(t, g, c.assignment, TopicPartition{"t", c.partition}, c.terms)

			if e.Fate != c.fate || e.Decided != c.decided {
				t.Errorf("Fate, Decided = %s, %s, want %s, %s", e.Fate, e.Decided, c.fate, c.decided)
			}
			if !strings.Contains(e.Why, c.why) {
				t.Errorf("Why = %q, want it to contain %q", e.Why, c.why)
			}
			if holder := e.Holder(); holder != nil && holder.Says != e.Why {
				t.Errorf("Holder().Says = %q, want the same as Why, %q", holder.Says, e.Why)
			}
		})
	}
}

func TestDeriveCountsWeightsCapacitiesAndUnits(t *testing.T) {
	g := oneTopic(3, reader("a", "t", 0, 1), reader("b", "t", 2))
	g.Topics[0].Weights = []float64{4, 2, 1}
	g.Members[1].Capacity = 2
	// t-0 and t-2 must move together, but have different owners.
	terms := Terms{Together: []int32{0, 2}}

	e := mustDerive(t, g, assigned(ofT{"a": {0, 1}, "b": {2}}), TopicPartition{"t", 0}, terms)

	if e.Loads != "weight" || e.Weight != 5 {
		t.Errorf(`Loads, Weight = %q, %v, want "weight", 5`, e.Loads, e.Weight)
	}
	if want := []TopicPartition{{"t", 2}}; !slices.Equal(e.Together, want) {
		t.Errorf("Together = %v, want %v", e.Together, want)
	}

	a, b := e.Find("a"), e.Find("b")
	if a.Load != 6 || a.LoadThen != 2 {
		t.Errorf("Load, LoadThen of a = %v, %v, want 6, 2", a.Load, a.LoadThen)
	}
	if b.Load != 1 || b.LoadThen != 5 {
		t.Errorf("Load, LoadThen of b = %v, %v, want 1, 5", b.Load, b.LoadThen)
	}
	if b.Ratio != 0.5 || b.RatioThen != 2.5 {
		t.Errorf("Ratio, RatioThen of b = %v, %v, want 0.5, 2.5", b.Ratio, b.RatioThen)
	}
	if b.Effect != EffectBetter {
		t.Errorf("Effect of b = %v, want %v", b.Effect, EffectBetter)
	}
	const want = "If b took t-0, it would have weight 5 at capacity 2 instead of 1, " +
		"and a would have weight 2 at capacity 1 instead of 6. Loads would be more even."
	if b.Says != want {
		t.Errorf("Says of b = %q, want %q", b.Says, want)
	}
}

func TestDeriveDescribesADrainingOwner(t *testing.T) {
	g := twoMembers()
	g.Members[0].Draining = true
	assignment := &Assignment{Members: byMember{"a": {list("t", 0, 2), list("u", 0)}, "b": {list("t", 1)}}}

	e := mustDerive(t, g, assignment, TopicPartition{"t", 0}, Terms{})

	a := e.Find("a")
	if a.Partitions != 3 || a.InTopic != 2 {
		t.Errorf("Partitions, InTopic = %d, %d, want 3, 2", a.Partitions, a.InTopic)
	}
	if a.Capacity != 0 || a.Ratio != 0 || a.RatioThen != 0 {
		t.Errorf("Capacity, Ratio, RatioThen = %v, %v, %v, want 0 for each", a.Capacity, a.Ratio, a.RatioThen)
	}
}

// A draining member is the last choice, whatever the loads.
func TestDeriveRatesAMoveBetweenDrainingMembersAndOthers(t *testing.T) {
	a, b := reader("a", "t"), reader("b", "t")
	cases := map[string]struct {
		members []Member
		lists   ofT
		barred  []Objective
		want    Effect // of moving t-0 from a to b
	}{
		"to a fuller member that stays": {
			members: []Member{draining(a), b},
			lists:   ofT{"a": {0}, "b": {1, 2}},
			want:    EffectBetter,
		},
		"to an idle draining member": {
			members: []Member{a, draining(b)},
			lists:   ofT{"a": {0, 1, 2}},
			barred:  []Objective{ObjectiveEligibility, ""}, // or b would be no candidate
			want:    EffectWorse,
		},
		"both drain, so the loads decide": {
			members: []Member{draining(a), draining(b)},
			lists:   ofT{"a": {0, 1, 2}},
			want:    EffectBetter,
		},
	}

	for name, c := range cases {
		g := oneTopic(3, c.members...)

		e := mustDerive(t, g, assigned(c.lists), TopicPartition{"t", 0}, Terms{Barred: c.barred})

		if got := e.Find("b").Effect; got != c.want {
			t.Errorf("%s: Effect = %q, want %q", name, got, c.want)
		}
	}
}

func TestDeriveNamesTheConstraintThatBarsAMember(t *testing.T) {
	// The explanation is about t-0, which b gets. Member a has t-2 and t-3.
	g := oneTopic(4, reader("a", "t"), reader("b", "t"))
	assignment := assigned(ofT{"a": {2, 3}, "b": {0, 1}})
	onlyB := func(partition int) func(m, i int) bool {
		return func(m, i int) bool { return m == 1 || i != partition }
	}
	firstTwo := func(i int) string { return []string{"pair", "pair", "", ""}[i] }
	atMost := func(n int) func(int) int { return func(int) int { return n } }
	cases := map[string]struct {
		within Constraints
		want   Objective // for a
	}{
		"not eligible":             {within: Constraints{Eligible: onlyB(0)}, want: ObjectiveEligibility},
		"not eligible for another": {within: Constraints{Eligible: onlyB(1)}},
		"at its limit":             {within: Constraints{Limit: atMost(2)}, want: ObjectiveLimit},
		"below its limit":          {within: Constraints{Limit: atMost(3)}},
		"not eligible for the whole unit": {
			within: Constraints{Eligible: onlyB(1), Together: firstTwo},
			want:   ObjectiveTogether,
		},
		"no room for the whole unit": {
			within: Constraints{Limit: atMost(3), Together: firstTwo},
			want:   ObjectiveLimit,
		},
	}

	for name, c := range cases {
		e := mustDerive(t, g, assignment, TopicPartition{"t", 0}, Terms{Within: c.within})

		if a, b := e.Find("a").Barred, e.Find("b").Barred; a != c.want || b != "" {
			t.Errorf(`%s: Barred of a and b = %q, %q, want %q, ""`, name, a, b, c.want)
		}
	}
}

// ExplainingAssignor is exported, because Explain cannot read an unexported
// embedded field.
type ExplainingAssignor struct{ fixed }

func (a ExplainingAssignor) Explain(context.Context, *Group, *Assignment, TopicPartition) (Explanation, error) {
	return Explanation{Assignor: a.Name()}, nil
}

// embedding inherits Explain, but has its own name and assignment.
type embedding struct {
	ExplainingAssignor
	name       string
	assignment *Assignment
}

func (e embedding) Name() string                                       { return e.name }
func (e embedding) Assign(context.Context, *Group) (Assignment, error) { return *e.assignment, nil }

func TestExplainUsesEmbeddedReasonsOnlyForTheSameAssignment(t *testing.T) {
	g := oneTopic(1, reader("a", "t"), reader("b", "t"))
	toA, toB := assigned(ofT{"a": {0}}), assigned(ofT{"b": {0}})
	inner := ExplainingAssignor{fixed{*toA}}
	cases := map[string]struct {
		name       string
		assignment *Assignment
		derived    bool
		note       string // a part of the notes; "" for none
	}{
		"the same":           {name: inner.Name(), assignment: toA},
		"another name":       {name: "mine", assignment: toA, note: "these are the reasons of fixed"},
		"another assignment": {name: inner.Name(), assignment: toB, derived: true, note: "those reasons are left out"},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			e := mustExplain(t, embedding{inner, c.name, c.assignment}, g, c.assignment, TopicPartition{"t", 0})

			if e.Derived != c.derived {
				t.Errorf("Derived = %t, want %t", e.Derived, c.derived)
			}
			if notes := strings.Join(e.Notes, "\n"); !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
				t.Errorf("Notes = %q, want %q", e.Notes, c.note)
			}
		})
	}
}

func TestExplainRefusesUnknownPartitions(t *testing.T) {
	g := oneTopic(1)

	for _, of := range []TopicPartition{{"u", 0}, {"t", 1}, {"t", -1}} {
		if _, err := Explain(t.Context(), fixed{}, g, &Assignment{}, of); !isError[*GroupError](err) {
			t.Errorf("Explain(%v) = %v, want a GroupError", of, err)
		}
		if _, err := Derive(g, nil, of, Terms{}); !isError[*GroupError](err) {
			t.Errorf("Derive(%v) = %v, want a GroupError", of, err)
		}
	}
}

type panickingExplainer struct{ fixed }

func (panickingExplainer) Explain(context.Context, *Group, *Assignment, TopicPartition) (Explanation, error) {
	panic("no reason")
}

func TestExplainReturnsAPanicAsAnError(t *testing.T) {
	_, err := Explain(t.Context(), panickingExplainer{}, oneTopic(1), &Assignment{}, TopicPartition{"t", 0})

	if !isError[*PanicError](err) {
		t.Errorf("Explain = %v, want a PanicError", err)
	}
}

func TestExplainFollowsACooperativeMoveThroughBothRounds(t *testing.T) {
	g := oneTopic(2, reader("a", "t", 0, 1), reader("b", "t"))
	a := Cooperative(fixed{*assigned(ofT{"a": {0}, "b": {1}})})
	moving := TopicPartition{"t", 1}

	first := mustAssign(t, a, g)
	e := mustExplain(t, a, g, &first, moving)

	if e.Fate != FateWithheld || e.Decided != ObjectiveBalance || !e.Derived {
		t.Errorf("first round: Fate, Decided, Derived = %s, %s, %t, want %s, %s, true",
			e.Fate, e.Decided, e.Derived, FateWithheld, ObjectiveBalance)
	}
	if e.Before != "a" || e.Owner != "" || e.For != "b" {
		t.Errorf(`first round: Before, Owner, For = %q, %q, %q, want "a", "", "b"`, e.Before, e.Owner, e.For)
	}
	const want = "a still owns it and must revoke it first; b gets it in the next round"
	if !strings.Contains(e.Why, want) {
		t.Errorf("first round: Why = %q, want it to contain %q", e.Why, want)
	}

	// Member a has revoked the partition, and b expects it.
	g.Members[0].Owned[0].Partitions = []int32{0}
	g.Members[1].Expecting = []TopicPartitions{list("t", 1)}
	second := mustAssign(t, a, g)
	e = mustExplain(t, a, g, &second, moving)

	if e.Fate != FatePlaced || e.Decided != ObjectivePromise {
		t.Errorf("second round: Fate, Decided = %s, %s, want %s, %s", e.Fate, e.Decided, FatePlaced, ObjectivePromise)
	}
	if e.Before != "" || e.Owner != "b" {
		t.Errorf(`second round: Before, Owner = %q, %q, want "", "b"`, e.Before, e.Owner)
	}
}

func TestExplainAPromiseToTheFirstMember(t *testing.T) {
	g := oneTopic(1, reader("a", "t"), reader("b", "t"))
	g.Members[0].Expecting = []TopicPartitions{list("t", 0)}
	assignment := assigned(ofT{"a": {0}})

	e := mustExplain(t, Cooperative(fixed{*assignment}), g, assignment, TopicPartition{"t", 0})

	if e.Decided != ObjectivePromise {
		t.Errorf("Decided = %s, want %s", e.Decided, ObjectivePromise)
	}
}

func TestExplainNamesTheFallbackThatAssigned(t *testing.T) {
	g := oneTopic(1, reader("a", "t"))
	failing := funcAssignor{"failing", func(context.Context, *Group) (Assignment, error) {
		return Assignment{}, errors.New("no idea")
	}}

	for want, then := range map[string][]Assignor{
		"fixed":        {fixed{*assigned(ofT{"a": {0}})}},
		lastResortName: nil,
	} {
		t.Run(want, func(t *testing.T) {
			f := Fallback(failing, then...)
			f.Logger = discard
			assignment := mustAssign(t, f, g)

			e := mustExplain(t, f, g, &assignment, TopicPartition{"t", 0})

			if e.Assignor != want || e.Owner != "a" {
				t.Errorf(`Assignor, Owner = %q, %q, want %q, "a"`, e.Assignor, e.Owner, want)
			}
			if len(e.Notes) == 0 || !strings.Contains(e.Notes[0], "no idea") {
				t.Errorf("Notes = %q, want the first assignor's error in the first", e.Notes)
			}
		})
	}
}
