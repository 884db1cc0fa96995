package handover_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// pairs groups partitions into units of two: 0 and 1, 2 and 3, and so on.
type pairs struct{}

func (pairs) Unit(_ *strategy.Group, _ *strategy.Topic, p int32) string {
	return strconv.Itoa(int(p / 2))
}

func TestArrange(t *testing.T) {
	known, all := protocol.Preparation{Known: true}, []int32{0, 1, 2, 3}
	prepares := func(running, done []int32) protocol.Preparation {
		return protocol.Preparation{Known: true, Enabled: true, Running: lists(running), Done: lists(done)}
	}
	for name, c := range map[string]struct {
		a     member
		says  [2]protocol.Preparation
		units strategy.UnitProvider
		want  string
	}{
		"new member": {member{owned: all}, [2]protocol.Preparation{known, prepares(nil, nil)}, nil,
			"a keeps [{t [0 1 2 3]}], b prepares [{t [2 3]}] and expects []"},
		"no OnPrepare": {member{owned: all}, [2]protocol.Preparation{prepares(nil, nil), known}, nil,
			"a keeps [{t [0 1]}], b prepares [] and expects [{t [2 3]}]"},
		"an older release": {member{owned: all}, [2]protocol.Preparation{{}, prepares(nil, nil)}, nil,
			"a keeps [{t [0 1]}], b prepares [] and expects [{t [2 3]}]"},
		"prepared partitions are the ones that move": {member{owned: all},
			[2]protocol.Preparation{known, prepares(nil, []int32{0, 1})}, nil,
			"a keeps [{t [2 3]}], b prepares [] and expects [{t [0 1]}]"},
		"one is prepared": {member{owned: all}, [2]protocol.Preparation{known, prepares([]int32{2}, []int32{3})}, nil,
			"a keeps [{t [0 1 2]}], b prepares [{t [2]}] and expects [{t [3]}]"},
		"half a unit is prepared": {member{owned: all},
			[2]protocol.Preparation{known, prepares([]int32{2}, []int32{3})}, pairs{},
			"a keeps [{t [0 1 2 3]}], b prepares [{t [2 3]}] and expects []"},
		"one is being revoked": {member{owned: all, releasing: []int32{3}},
			[2]protocol.Preparation{known, prepares([]int32{2, 3}, nil)}, nil,
			"a keeps [{t [0 1 2]}], b prepares [{t [2]}] and expects [{t [3]}]"},
		"half a unit is being revoked": {member{owned: all, releasing: []int32{3}},
			[2]protocol.Preparation{known, prepares([]int32{2, 3}, nil)}, pairs{},
			"a keeps [{t [0 1]}], b prepares [] and expects [{t [2 3]}]"},
		"unknown partitions": {member{owned: all}, [2]protocol.Preparation{known, prepares([]int32{-1, 4}, nil)}, nil,
			"a keeps [{t [0 1 2 3]}], b prepares [{t [2 3]}] and expects []"},
	} {
		t.Run(name, func(t *testing.T) {
			c.a.id = "a"
			j := join(t, []member{c.a, {id: "b"}})
			j.Preparations = c.says[:]
			sent, hints := arrange(t, j, 4, handover.Policy{Units: c.units})
			var incoming []strategy.TopicPartitions
			if p := hints["b"].Postponed; p != nil {
				incoming = p.Incoming
				if p.Outgoing || !hints["a"].Postponed.Outgoing {
					t.Errorf("a is told %+v, and b %+v", hints["a"].Postponed, p)
				}
			}
			got := fmt.Sprintf("a keeps %v, b prepares %v and expects %v",
				sent.Members["a"], incoming, hints["b"].Coming)
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

// Member a is handing partitions 2 and 3 over to member b, which has prepared
// them. Member c joins, and the assignor chooses c for one of the partitions.
// That partition goes to b first, so that it is not idle while c prepares.
func TestArrangeUsesFinishedPreparations(t *testing.T) {
	for name, c := range map[string]struct {
		a    member
		want string
	}{
		"revoked": {member{id: "a", owned: []int32{0, 1}},
			"b has [{t [2 3]}] and expects []; c has [] and is told &{false [{t [3]}]}"},
		"being revoked": {member{id: "a", owned: []int32{0, 1, 2, 3}, releasing: []int32{2, 3}},
			"b has [] and expects [{t [2 3]}]; c has [] and is told <nil>"},
	} {
		t.Run(name, func(t *testing.T) {
			j := join(t, []member{c.a, {id: "b"}, {id: "c"}})
			j.Preparations = []protocol.Preparation{
				{Known: true}, {Known: true, Enabled: true, Done: lists([]int32{2, 3})}, {Known: true, Enabled: true},
			}
			sent, hints := arrange(t, j, 4, handover.Policy{})
			got := fmt.Sprintf("b has %v and expects %v; c has %v and is told %v",
				sent.Members["b"], hints["b"].Coming, sent.Members["c"], hints["c"].Postponed)
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

// Member a is draining, and b is preparing all its partitions when c joins.
func TestArrangeKeepsRunningPreparations(t *testing.T) {
	all := []int32{0, 1, 2, 3}
	for want, within := range map[int]strategy.Constraints{
		4: {},
		3: {Limit: func(m int) int { return []int{4, 3, 3}[m] }},
		2: {Eligible: func(m, i int) bool { return m != 1 || i < 2 }},
	} {
		j := join(t, []member{{id: "a", owned: all}, {id: "b"}, {id: "c"}})
		j.Members[0].Draining = true
		j.Preparations = []protocol.Preparation{
			{Known: true}, {Known: true, Enabled: true, Running: lists(all)}, {Known: true, Enabled: true},
		}
		sent, hints := arrange(t, j, 4, handover.Policy{Within: within})
		if got := strategy.Count(hints["b"].Postponed.Incoming); got != want || sent.Count("a") != 4 {
			t.Errorf("b prepares %d, want %d; a keeps %d", got, want, sent.Count("a"))
		}
	}
}

func arrange(
	t *testing.T, j *protocol.Join, partitions int32, policy handover.Policy,
) (*strategy.Assignment, map[string]protocol.UserData) {
	t.Helper()
	g := handover.Pin(j, j.Group("g", 5, "a", []strategy.Topic{{Name: "t", Partitions: partitions}}))
	a, err := strategy.Cooperative(sticky.Assignor{}).Assign(context.Background(), g)
	if err != nil {
		t.Fatal(err)
	}
	sent, hints := handover.Arrange(j, tabulate(t, g), &a, policy, handover.Timing{})
	if _, err := j.EncodeAssignments(5, sent, hints); err != nil {
		t.Fatal(err)
	}
	return sent, hints
}

func TestArrangeMoreThanThereIsRoomFor(t *testing.T) {
	all := make([]int32, 40_000)
	for p := range all {
		all[p] = int32(p)
	}
	j := join(t, []member{{id: "a", owned: all}, {id: "b"}})
	j.Preparations = []protocol.Preparation{{Known: true}, {Known: true, Enabled: true}}
	sent, hints := arrange(t, j, 40_000, handover.Policy{})
	if n := strategy.Count(hints["b"].Postponed.Incoming); n < 4000 || sent.Count("a") != 20_000+n {
		t.Errorf("%d partitions are postponed, and a keeps %d", n, sent.Count("a"))
	}
}
