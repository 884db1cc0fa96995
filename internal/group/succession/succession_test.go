package succession_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A round is a group of one topic under construction.
type round struct {
	succession.Planner
	within strategy.Constraints
}

func newRound(t *testing.T, partitions int32) *round {
	r := &round{}
	r.Group = &strategy.Group{Generation: 2, Topics: []strategy.Topic{{Name: "t", Partitions: partitions}}}
	r.Rollouts = map[string]protocol.Rollout{}
	r.assignWithin(t, func(*strategy.Table) strategy.Constraints { return r.within })
	return r
}

func (r *round) assignWithin(t *testing.T, within strategy.ConstraintsFunc) {
	r.Constraints = func(table *strategy.Table) (strategy.Constraints, error) { return within(table), nil }
	r.Assign = func(g *strategy.Group) (strategy.Assignment, error) {
		return strategy.Cooperative(sticky.Assignor{Within: within}).Assign(t.Context(), g)
	}
}

// add adds a member, which is named by its number.
func (r *round) add(revision string, patience time.Duration, owned ...int32) *strategy.Member {
	n := len(r.Group.Members)
	m := strategy.Member{ID: strconv.Itoa(n), Topics: []string{"t"}, Generation: 1}
	if len(owned) > 0 {
		m.Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: owned}}
	}
	r.Group.Members = append(r.Group.Members, m)
	r.Rollouts[m.ID] = protocol.Rollout{Revision: revision, Patience: patience, Size: 2, Proven: true}
	return &r.Group.Members[n]
}

// destinations returns the member that gets each partition, or "-".
func (r *round) destinations(a *strategy.Assignment) string {
	table, _ := strategy.Tabulate(r.Group)
	var text []byte
	for _, m := range table.Owners(a) {
		text = append(text, "-0123456789"[m+1])
	}
	for _, u := range a.Unassigned {
		copy(text[u.Partition:], u.For)
	}
	return string(text)
}

func TestChoices(t *testing.T) {
	stop := func(r *round, m int, patience time.Duration) {
		r.Group.Members[m].Draining = true
		r.Rollouts[strconv.Itoa(m)] = protocol.Rollout{Revision: "a", Patience: patience, Size: 2}
	}
	for name, c := range map[string]struct {
		change func(*round)
		want   string
	}{
		"the first new member is on trial": {func(r *round) { r.add("b", 1) }, "0012"},
		"the second waits":                 {func(r *round) { r.add("b", 1); r.add("b", 2) }, "0012"},
		"an unproven member gets no orphans": {func(r *round) {
			r.Rollouts[r.add("b", 1).ID] = protocol.Rollout{Revision: "b", Patience: 1}
			r.Group.Topics[0].Partitions = 6
		}, "001101"},
		"the last old member does not wait": {func(r *round) {
			r.Group.Topics[0].Partitions = 6
			stop(r, 0, 1)
			r.Rollouts["1"] = protocol.Rollout{Revision: "b"}
			r.add("b", 0, 4, 5)
		}, "121122"},
		"a stopping member waits": {func(r *round) { stop(r, 0, 1) }, "0011"},
		"its time is over":        {func(r *round) { stop(r, 0, 0) }, "1111"},
		"an eviction":             {func(r *round) { stop(r, 0, 1); r.add("a", 1) }, "2211"},
		"the most urgent first":   {func(r *round) { stop(r, 0, 2); stop(r, 1, 1); r.add("b", 1) }, "0022"},
		"the same rack first":     {func(r *round) { stop(r, 0, 1); r.add("b", 1).Rack = "x"; r.add("b", 2) }, "3311"},
		"another revision first":  {func(r *round) { stop(r, 0, 1); r.add("a", 1); r.add("b", 2) }, "3311"},
		"static members are not awaited": {func(r *round) {
			r.Group.Members[0].InstanceID, r.Group.Members[1].InstanceID = "x", "y"
			r.add("b", 1)
		}, "0012"},
		"constraints that depend on who drains": {func(r *round) {
			r.add("b", 1)
			within := strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
				away := t.Group.Members[2].Draining
				return strategy.Constraints{Eligible: func(m, i int) bool { return i > 0 || m == 2 || away }}
			})
			r.assignWithin(t, within)
		}, "2011"},
		"a member that is needed gets its full share": {func(r *round) {
			r.Group.Topics[0].Partitions = 6
			r.add("b", 1)
			r.within.Eligible = func(m, i int) bool { return m == 2 || i < 5 }
		}, "001122"},
		"only an eligible successor": {func(r *round) {
			stop(r, 0, 1)
			r.add("b", 1)
			r.within.Eligible = func(m, i int) bool { return m != 2 || i > 1 }
		}, "0012"},
		"a stopping member gets nothing": {func(r *round) {
			stop(r, 0, 1)
			r.Group.Topics[0].Partitions = 6
		}, "001111"},
		"unknown constraints": {func(r *round) {
			stop(r, 0, 1)
			r.Constraints = func(*strategy.Table) (strategy.Constraints, error) { return r.within, errors.New("no") }
		}, "1111"},
	} {
		r := newRound(t, 4)
		r.add("a", 0, 0, 1)
		r.add("a", 0, 2, 3)
		c.change(r)
		result, err := r.Run()
		if got := r.destinations(&result.Assignment); got != c.want || err != nil {
			t.Errorf("%s: got %s, want %s; error %v", name, got, c.want, err)
		}
	}
}

func drawRound(t *testing.T, seed uint64) *round {
	random := rand.New(rand.NewPCG(seed, 1))
	r := newRound(t, 1+random.Int32N(12))
	owned := make([][]int32, 1+random.IntN(8))
	owners := 1 + random.IntN(len(owned))
	for p := range r.Group.Topics[0].Partitions {
		m := random.IntN(owners)
		if random.IntN(20) > 0 {
			owned[m] = append(owned[m], p)
		}
	}
	for _, list := range owned {
		r.add(strconv.Itoa(random.IntN(3)), time.Duration(random.IntN(4)), list...).Draining = random.IntN(3) == 0
	}
	for _, m := range r.Group.Members {
		rollout := r.Rollouts[m.ID]
		rollout.Size, rollout.Proven = random.Int32N(5), random.IntN(3) == 0
		r.Rollouts[m.ID] = rollout
	}
	dice := random.Perm(100)
	if random.IntN(2) == 0 {
		r.within.Eligible = func(m, i int) bool { return dice[8*i+m]%5 > 0 }
	}
	switch random.IntN(3) {
	case 0:
		r.within.Together = func(i int) string { return strconv.Itoa(i / 2) }
	case 1:
		r.within.Limit = func(m int) int { return dice[m] % 7 }
	}
	return r
}

// Every round is valid, keeps the constraints, and leaves no more partitions
// unread than the assignor alone. The rounds come to an end.
func TestSeededRounds(t *testing.T) {
	for seed := range uint64(10_000) {
		r := drawRound(t, seed/2)
		if seed%2 == 1 {
			r.within = strategy.Constraints{Eligible: r.within.Eligible}
			r.spreadWithoutSignal(t)
			for id, rollout := range r.Rollouts {
				rollout.Age = time.Duration(rollout.Revision[0])
				r.Rollouts[id] = rollout
			}
		}

		for rounds := 1; ; rounds++ {
			a, err := r.runChecked()
			if err != nil || rounds > 6 {
				t.Fatalf("seed %d, round %d: %v", seed, rounds, err)
			}
			if !a.Withholds() {
				break
			}
			r.apply(a)
		}
	}
}

func (r *round) runChecked() (*strategy.Assignment, error) {
	before := r.Group.Clone()
	table, _ := strategy.Tabulate(before)
	control, _ := r.Assign(before)
	result, err := r.Run()
	a := &result.Assignment
	unread := func(a *strategy.Assignment) int {
		return len(slices.DeleteFunc([]byte(r.destinations(a)), func(b byte) bool { return b != '-' }))
	}
	if unread(a) > unread(&control) || !reflect.DeepEqual(before, r.Group.Clone()) {
		return a, fmt.Errorf("%s against %s, or the input has changed", r.destinations(a), r.destinations(&control))
	}
	for id, s := range result.Roles {
		if s.Role.Waits() && r.Rollouts[id].Patience == 0 {
			return a, fmt.Errorf("member %s waits without patience", id)
		}
	}
	seen := strategy.Validate(result.Group, a, strategy.ProtocolCooperative)
	return a, errors.Join(err, seen, table.ValidateConstraints(a, r.within))
}

func (r *round) apply(a *strategy.Assignment) {
	r.Group = r.Group.Clone()
	for i := range r.Group.Members {
		m := &r.Group.Members[i]
		var coming []strategy.TopicPartition
		for _, u := range a.Unassigned {
			if u.For == m.ID {
				coming = append(coming, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
			}
		}
		m.Owned, m.Expecting = a.Members[m.ID], strategy.ByTopic(coming)
	}
}

func TestSizeLeavesOutMembersOnTrial(t *testing.T) {
	a := &strategy.Assignment{Unassigned: []strategy.Unassigned{{For: "0"}, {For: "1"}, {For: "2"}, {For: "3"}}}
	for _, c := range []struct {
		revisions    string
		before, want int32
	}{{"aaab", 3, 3}, {"aabb", 3, 3}, {"aaab", 0, 3}, {"aaab", 2, 3}, {"aaaa", 3, 4}, {"aabb", 5, 4}} {
		rollouts := map[string]protocol.Rollout{}
		for m, revision := range c.revisions {
			rollouts[strconv.Itoa(m)] = protocol.Rollout{Revision: string(revision), Size: c.before}
		}
		if got := succession.SizeOf(a, rollouts); got != c.want {
			t.Errorf("revisions %s after a size of %d: got %d, want %d", c.revisions, c.before, got, c.want)
		}
	}
}
