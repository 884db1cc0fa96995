package strategy

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// byNumber is an assignor that keeps equally numbered partitions together.
type byNumber struct{ fixed }

func (byNumber) Unit(_ *Group, _ *Topic, p int32) string { return strconv.Itoa(int(p)) }

func TestCooperativeWithholds(t *testing.T) {
	topics := []string{"t"}
	cases := []struct {
		name       string
		members    []Member
		plan, want byMember
	}{
		{
			name:    "a partition that another member owns",
			members: []Member{claim("a", 4, topics, 0, 1), claim("b", 4, topics)},
			plan:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			want:    byMember{"a": {list("t", 0)}, "b": {list("t", 2)}},
		},
		{
			name:    "a stale claim masks a transfer (franz-go PR 1348)",
			members: []Member{claim("a", 1, topics, 0), claim("b", 2, topics, 0, 1, 2)},
			plan:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			want:    byMember{"a": nil, "b": {list("t", 1, 2)}},
		},
		{
			name:    "two claims of one generation (KAFKA-12984)",
			members: []Member{claim("a", 3, topics, 0, 1), claim("b", 3, topics, 1, 2)},
			plan:    byMember{"a": {list("t", 0, 1)}, "b": {list("t", 2)}},
			want:    byMember{"a": {list("t", 0)}, "b": {list("t", 2)}},
		},
		{
			name:    "a former subscriber still holds it",
			members: []Member{claim("a", 3, nil, 0), claim("b", 3, topics, 1, 2)},
			plan:    byMember{"a": nil, "b": {list("t", 0, 1, 2)}},
			want:    byMember{"a": nil, "b": {list("t", 1, 2)}},
		},
		{
			name:    "nothing to wait for",
			members: []Member{claim("a", 3, topics, 0), claim("b", 3, topics, 1)},
			plan:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
			want:    byMember{"a": {list("t", 0)}, "b": {list("t", 1, 2)}},
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			g := oneTopic(3, c.members...)

			got := mustAssign(t, Cooperative(fixed{Assignment{Members: c.plan}}), g)

			if !reflect.DeepEqual(got.Members, c.want) {
				t.Errorf("Members = %v, want %v", got.Members, c.want)
			}
			mustBeValid(t, g, &got, ProtocolCooperative)
		})
	}
}

// A new owner gets either all or none of the partitions that move together,
// because a stream join needs all its inputs.
func TestCooperativeWithholdsUnits(t *testing.T) {
	// Member a has already revoked u-1, and no member owns t-2.
	both := []string{"t", "u"}
	g := &Group{
		Topics: []Topic{{Name: "t", Partitions: 3}, {Name: "u", Partitions: 2}},
		Members: []Member{
			{ID: "a", Topics: both, Generation: 1, Owned: []TopicPartitions{list("t", 0, 1), list("u", 0)}},
			{ID: "b", Topics: both},
		},
	}
	plan := fixed{Assignment{Members: byMember{
		"a": {list("t", 0), list("u", 0)},
		"b": {list("t", 1, 2), list("u", 1)},
	}}}
	want := Assignment{
		Members: byMember{"a": {list("t", 0), list("u", 0)}, "b": {list("t", 2)}},
		Unassigned: []Unassigned{
			{Topic: "t", Partition: 1, Reason: ReasonWithheld, For: "b"},
			{Topic: "u", Partition: 1, Reason: ReasonWithheld, For: "b", With: &TopicPartition{"t", 1}},
		},
	}

	for name, inner := range map[string]Assignor{"stated units": byNumber{plan}, "default units": plan} {
		t.Run(name, func(t *testing.T) {
			got := mustAssign(t, Cooperative(inner), g)

			if !reflect.DeepEqual(got, want) {
				t.Errorf("Assign = %+v, want %+v", got, want)
			}
			mustBeValid(t, g, &got, ProtocolCooperative)
		})
	}
}

// noUnits is an assignor that states that each partition moves alone.
type noUnits struct{ fixed }

func (noUnits) Unit(*Group, *Topic, int32) string { return "" }

// renamed is a Wrapper with a name of its own.
type renamed struct {
	Assignor
	name string
}

func (r renamed) Name() string     { return r.name }
func (r renamed) Unwrap() Assignor { return r.Assignor }

func TestUnitsOfAssumesAJoinUnlessTheAssignorRulesItOut(t *testing.T) {
	cases := map[string]struct {
		assignor Assignor
		joined   bool // t-0 and u-0 are a unit
	}{
		"no stated units":               {assignor: fixed{}, joined: true},
		"stated units":                  {assignor: noUnits{}},
		"a wrapper with the same name":  {assignor: plainWrapper{noUnits{}}},
		"a wrapper with its own name":   {assignor: renamed{noUnits{}, "mine"}, joined: true},
		"sticky":                        {assignor: funcAssignor{name: "sticky"}},
		"a user's assignor called load": {assignor: funcAssignor{name: "load"}, joined: true},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			g := twoMembers()

			units, err := UnitsOf(t.Context(), c.assignor, g)
			if err != nil {
				t.Fatal(err)
			}

			var first, second string
			if units != nil {
				first = units.Unit(g, &g.Topics[0], 0)
				second = units.Unit(g, &g.Topics[1], 0)
			}
			if joined := first != "" && first == second; joined != c.joined {
				t.Errorf("units of t-0 and u-0 = %q, %q, want them to be one: %t", first, second, c.joined)
			}
		})
	}
}

func TestCooperativeSettlesInTwoRounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// A plan that ignores the claims moves many partitions.
		g := drawGroup(t).Canonical()
		plan, err := lastResort(&Group{Topics: g.Topics, Members: withoutClaims(g.Members)}, ProtocolEager)
		if err != nil {
			t.Fatal(err)
		}
		a := Cooperative(fixed{plan})

		first := mustAssign(t, a, g)
		mustBeValid(t, g, &first, ProtocolCooperative)

		// The members rejoin with what the first round gave them.
		next := *g
		next.Members = withoutClaims(g.Members)
		for i := range next.Members {
			member := &next.Members[i]
			member.Owned = first.Members[member.ID]
			member.Generation = 10
		}

		second := mustAssign(t, a, &next)
		if len(second.Unassigned) > 0 {
			t.Fatalf("Unassigned in the second round = %v, want none", second.Unassigned)
		}
		mustBeValid(t, &next, &second, ProtocolCooperative)
	})
}

func withoutClaims(members []Member) []Member {
	out := slices.Clone(members)
	for i := range out {
		out[i].Owned = nil
		out[i].Generation = NoGeneration
	}
	return out
}

func TestCooperativeSortsUnassignedAndKeepsInvalidEntries(t *testing.T) {
	both := []string{"t", "u"}
	g := &Group{
		Topics:  []Topic{{Name: "t", Partitions: 4}, {Name: "u", Partitions: 2}},
		Members: []Member{claim("a", 4, both, 0, 1, 2), claim("b", 4, both), claim("c", 4, both)},
	}
	g.Members[0].Owned = append(g.Members[0].Owned, list("u", 0)) // t-4 must not be mistaken for u-0
	plan := Assignment{
		Members: byMember{
			"a": nil,
			"b": {list("s", 0), list("t", -1, 2, 4, 0, 9), list("u"), list("v", 1)},
			"c": {list("t", 1), list("u", 1, 2)},
		},
		Unassigned: []Unassigned{{Topic: "u", Reason: ReasonLimit}, {Topic: "t", Partition: 3, Reason: ReasonLimit}},
	}

	got := mustAssign(t, Cooperative(fixed{plan}), g)

	want := Assignment{
		Members: byMember{
			"a": nil,
			"b": {list("s", 0), list("t", -1, 4, 9), list("u"), list("v", 1)},
			"c": {list("u", 2)},
		},
		Unassigned: []Unassigned{
			{Topic: "t", Partition: 0, Reason: ReasonWithheld, For: "b"},
			{Topic: "t", Partition: 1, Reason: ReasonWithheld, For: "c"},
			{Topic: "t", Partition: 2, Reason: ReasonWithheld, For: "b"},
			{Topic: "t", Partition: 3, Reason: ReasonLimit},
			{Topic: "u", Partition: 0, Reason: ReasonLimit},
			{Topic: "u", Partition: 1, Reason: ReasonWithheld, For: "c", With: &TopicPartition{"t", 1}},
		},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("Assign = %+v, want %+v", got, want)
	}
}

// With one topic there are no units, and withholding takes a shorter path.
func TestCooperativeKeepsInvalidEntriesOfAGroupWithOneTopic(t *testing.T) {
	g := oneTopic(2, reader("a", "t", 0), reader("b", "t"))
	plan := Assignment{Members: byMember{"a": {list("t", 0)}, "b": {list("s", 0), list("t", -1, 1, 2)}}}

	got := mustAssign(t, Cooperative(fixed{plan}), g)

	if !reflect.DeepEqual(got, plan) {
		t.Errorf("Assign = %+v, want the plan as it is: %+v", got, plan)
	}
}

// An assignor may return a member's Owned slice. Stale claims in it must still
// be withheld.
func TestCooperativeChecksAReusedOwnedList(t *testing.T) {
	topics := []string{"t"}
	g := oneTopic(2, claim("a", 4, topics, 0, 1), claim("b", 1, topics, 0))
	assign := func(ofA ...TopicPartitions) Assignment {
		plan := byMember{"a": ofA, "b": g.Members[1].Owned}
		return mustAssign(t, Cooperative(fixed{Assignment{Members: plan}}), g)
	}

	got := assign()
	if got.Count("b") != 0 || len(got.Unassigned) != 1 {
		t.Errorf("with a stale claim of b: Assign = %+v, want its partition withheld", got)
	}

	g.Members[1].Generation = 5
	got = assign(list("t", 1))
	if got.Count("a") != 1 || got.Count("b") != 1 || got.Unassigned != nil {
		t.Errorf("with the latest claim of b: Assign = %+v, want a partition for each and none withheld", got)
	}

	g.Members = []Member{claim("a", 5, topics, 0), claim("b", 5, topics, 1)}
	got = assign(list("t", 0, 1))
	if got.Count("a") != 1 || len(got.Unassigned) != 1 {
		t.Errorf("with b's partition also planned for a: Assign = %+v, want it withheld from a", got)
	}
}

func TestCooperativeRefusesAnInvalidGroup(t *testing.T) {
	_, err := Cooperative(fixed{}).Assign(t.Context(), &Group{Members: []Member{{}}})

	if !isError[*GroupError](err) {
		t.Errorf("Assign = %v, want a GroupError", err)
	}
}

func TestCooperativeReturnsOnlyTheErrorOfAFailedAssignor(t *testing.T) {
	inner := funcAssignor{"broken", func(context.Context, *Group) (Assignment, error) {
		return Assignment{Stopped: "x"}, errBroken
	}}

	got, err := Cooperative(inner).Assign(t.Context(), twoMembers())

	if !errors.Is(err, errBroken) || got.Stopped != "" {
		t.Errorf("Assign = %+v, %v, want no assignment and %v", got, err, errBroken)
	}
}

func TestCooperativeChangesNameAndProtocol(t *testing.T) {
	a := Cooperative(fixed{})

	const want = "cooperative-fixed"
	if got := a.Name(); got != want {
		t.Errorf("Name = %q, want %q", got, want)
	}
	if got := Cooperative(a).Name(); got != want {
		t.Errorf("Name after a second Cooperative = %q, want %q", got, want)
	}
	if got := ProtocolOf(a); got != ProtocolCooperative {
		t.Errorf("ProtocolOf = %s, want cooperative", got)
	}
	if got := ProtocolOf(fixed{}); got != ProtocolEager {
		t.Errorf("ProtocolOf the inner assignor = %s, want eager", got)
	}
}

func TestProtocolString(t *testing.T) {
	for protocol, want := range map[Protocol]string{ProtocolEager: "eager", ProtocolCooperative: "cooperative"} {
		if got := protocol.String(); got != want {
			t.Errorf("Protocol(%d).String = %q, want %q", protocol, got, want)
		}
	}
}
