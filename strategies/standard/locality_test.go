package standard_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

func parseRules(t *testing.T, text string) strategy.Assignor {
	t.Helper()
	a, err := rules.Parse("local.yaml", []byte("name: local\n"+text))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func parseSpec(t *testing.T, spec string) strategy.Assignor {
	t.Helper()
	a, err := strategy.Parse(spec)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func validAssignment(t *testing.T, a strategy.Assignor, g *strategy.Group) strategy.Assignment {
	t.Helper()
	got, err := a.Assign(t.Context(), g)
	if err == nil {
		err = strategy.Validate(g, &got, strategy.ProtocolOf(a))
	}
	if err != nil || got.Stopped != "" {
		t.Fatalf("Stopped, error = %q, %v, want a complete and valid assignment", got.Stopped, err)
	}
	return got
}

func topicT(partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

// crossed returns a balanced group of members a, b, ..., each in a rack with
// the same name. The members own the partitions round-robin. Each letter of the
// string is the rack of one partition.
func crossed(members int, racks string) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: int32(len(racks))}}}
	for m := range members {
		id := string(rune('a' + m))
		g.Members = append(g.Members,
			strategy.Member{ID: id, Rack: id, Topics: []string{"t"}, Generation: 1, Owned: topicT()})
	}

	for p, rack := range racks {
		g.Topics[0].Racks = append(g.Topics[0].Racks, []string{string(rack)})
		owned := &g.Members[p%members].Owned[0]
		owned.Partitions = append(owned.Partitions, int32(p))
	}
	return g
}

func TestLocalityOptions(t *testing.T) {
	const local = "options: {locality: true}\n"
	cases := map[string]struct {
		assignor strategy.Assignor
		want     []int32 // the partitions of member a
	}{
		"sticky":       {assignor: parseSpec(t, "sticky"), want: []int32{0, 2}},
		"rules":        {assignor: parseRules(t, "options: {locality: false}"), want: []int32{0, 2}},
		"sticky local": {assignor: parseSpec(t, "sticky?locality"), want: []int32{1, 3}},
		"rules local":  {assignor: parseRules(t, local), want: []int32{1, 3}},
		"sticky limited": {
			assignor: parseSpec(t, "sticky?locality&locality_moves=3"),
			want:     []int32{1, 2},
		},
		"rules limited": {
			assignor: parseRules(t, "options: {locality: true, locality_moves: 3}"),
			want:     []int32{1, 2},
		},
		"no trade fits": {
			assignor: parseSpec(t, "sticky?locality&locality_moves=1"),
			want:     []int32{0, 2},
		},
		"eligible": {
			assignor: parseRules(t, local+`eligible: member.id == "b" || partition.number < 3`),
			want:     []int32{1, 2},
		},
		"capacity": {
			assignor: parseRules(t, local+`capacity: 'member.id == "a" ? 3 : 1'`),
			want:     []int32{1, 2, 3},
		},
	}

	// Partitions 0 and 2 are in the same rack, so they are interchangeable. The
	// same is true of 1 and 3.
	parity := func(list []int32) (count [2]int) {
		for _, p := range list {
			count[p%2]++
		}
		return count
	}

	for name, c := range cases {
		got := validAssignment(t, c.assignor, crossed(2, "baba")).Members["a"]

		if parity(got[0].Partitions) != parity(c.want) {
			t.Errorf("%s: a has %v, want %v or others of the same racks", name, got, c.want)
		}
	}
}

func TestStickyRefusesInvalidLocalityOptions(t *testing.T) {
	for spec, want := range map[string]string{
		"sticky?locality&host=h":           "cannot be combined with host",
		"sticky?locality_moves=2":          "needs locality",
		"sticky?locality&locality_moves=0": "at least 1",
	} {
		if _, err := strategy.Parse(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", spec, err, want)
		}
	}

	negative := sticky.Assignor{Locality: true, LocalityMoves: -1}
	if _, err := negative.Assign(t.Context(), crossed(2, "ab")); err == nil {
		t.Error("with a negative LocalityMoves, Assign = nil, want an error")
	}
}

func TestRulesRefuseInvalidLocalityOptions(t *testing.T) {
	refusals := map[string]string{
		"options: {racks: leader}":                     "racks: needs locality",
		"options: {locality: yes}":                     "not true or false",
		"options: {locality_moves: 2}":                 "locality_moves: needs locality",
		"options: {locality: true, locality_moves: 0}": "locality_moves: must be from 1",
		"options: {locality: true, max_moves: 0}":      "max_moves: cannot be combined",
		"options: {locality: true, tolerance: 0.1}":    "tolerance: cannot be combined",
		"options: {locality: true, hysteresis: 0.1}":   "hysteresis: cannot be combined",
		"options: {locality: true}\nweight: 2":         "local.yaml:3:9: weight: cannot be combined",
		"options: {locality: true}\nprefer: 2":         "prefer: cannot be combined",
		"options: {locality: true}\ntogether: 2":       "together: cannot be combined",
		"options: {locality: true}\nlimit: 2":          "limit: cannot be combined",
	}

	for text, want := range refusals {
		_, err := rules.Parse("local.yaml", []byte("name: local\n"+text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", text, err, want)
		}
	}
}

func TestLocalityIsExplained(t *testing.T) {
	for _, a := range []strategy.Assignor{
		parseSpec(t, "sticky?locality"), parseSpec(t, "sticky?locality&cooperative"),
		parseRules(t, "options: {locality: true}"),
	} {
		g := crossed(2, "bx")
		got := validAssignment(t, a, g)

		for p, want := range []string{
			"t-0 moves from a to b for rack locality: it is not local to rack a of a",
			"t-1 moves from b to a for rack locality: the move lets another partition",
		} {
			of := strategy.TopicPartition{Topic: "t", Partition: int32(p)}
			e, err := strategy.Explain(t.Context(), a, g, &got, of)
			if err != nil || e.Decided != strategy.ObjectiveRacks || !strings.HasPrefix(e.Why, want) {
				t.Errorf("%s: Decided, Why, error = %s, %q, %v, want racks and %q",
					a.Name(), e.Decided, e.Why, err, want)
			}
		}
	}
}

// If every rack has a replica, partitions move to their leader's rack only with
// the option racks=leader.
func TestLocalityByLeader(t *testing.T) {
	g := crossed(2, "ba")
	g.Topics[0].Racks = [][]string{{"a", "b"}, {"a", "b"}}
	g.Topics[0].LeaderRacks = []string{"b", ""}
	before := g.Clone()

	if got := validAssignment(t, parseSpec(t, "sticky?locality"), g); !reflect.DeepEqual(got.Members["a"], topicT(0)) {
		t.Errorf("by replicas, assignment = %v, want a to keep t-0", got.Members)
	}

	for _, a := range []strategy.Assignor{
		parseSpec(t, "sticky?locality&racks=leader"), parseRules(t, "options: {locality: true, racks: leader}"),
	} {
		got := validAssignment(t, a, g)
		e, err := strategy.Explain(t.Context(), a, g, &got, strategy.TopicPartition{Topic: "t"})
		if err != nil || e.Owner != "b" || !strings.Contains(e.Why, "not local to rack a") {
			t.Errorf("%s: Owner, Why, error = %s, %q, %v, want a move to b for its rack", a.Name(), e.Owner, e.Why, err)
		}
	}

	if !reflect.DeepEqual(g, before) {
		t.Errorf("group after the calls = %+v, want it unchanged: %+v", g, before)
	}
}

func TestLocalityContract(t *testing.T) {
	strategytest.Options{Patience: time.Minute}.Run(t,
		func() strategy.Assignor { return sticky.Assignor{Locality: true} })
}

// Restricting members with an "eligible" rule gives the same assignment as
// restricting their subscriptions. A cooperative rebalance finishes in two
// rounds, whether or not members set Member.Expecting.
func TestLocalityWithEligibility(t *testing.T) {
	eager := parseRules(t, `options: {locality: true}
eligible: member.labels.tier == "gold" || partition.topic != "payments"`)
	a := strategy.Cooperative(eager)
	random := rand.New(rand.NewPCG(1, 2))

	for n := range 200 {
		g := &strategy.Group{Topics: []strategy.Topic{{Name: "orders"}, {Name: "payments"}}}
		for m := range 2 + random.IntN(8) {
			g.Members = append(g.Members, strategy.Member{
				ID: fmt.Sprint("m", m), Rack: strconv.Itoa(random.IntN(3)), Topics: []string{"orders", "payments"},
				Labels: map[string]string{"tier": []string{"gold", "bronze"}[m%2]},
			})
		}
		for i := range g.Topics {
			g.Topics[i].Partitions = 1 + random.Int32N(30)
		}

		// The first owners are chosen before the racks are known.
		adopt(g, validAssignment(t, eager, g), false)
		for i := range g.Topics {
			for range g.Topics[i].Partitions {
				g.Topics[i].Racks = append(g.Topics[i].Racks, []string{strconv.Itoa(random.IntN(3))})
			}
		}

		subscribed := g.Clone()
		for m := 1; m < len(g.Members); m += 2 {
			subscribed.Members[m].Topics = []string{"orders"}
		}
		want := validAssignment(t, sticky.Assignor{Locality: true}, subscribed)
		if got := validAssignment(t, eager, g); !reflect.DeepEqual(got.Members, want.Members) {
			t.Fatalf("case %d: got %v, want %v", n, got.Members, want.Members)
		}

		promises := n%2 == 0
		adopt(g, validAssignment(t, a, g), promises)
		second := validAssignment(t, a, g)
		if len(second.Unassigned) > 0 || promises && !reflect.DeepEqual(second.Members, want.Members) {
			t.Fatalf("case %d: second round %+v, want %v", n, second, want.Members)
		}
	}
}

// Each cooperative rebalance takes two rounds, and moves no more partitions
// than locality_moves allows.
func TestLocalityLimitHoldsPerRebalance(t *testing.T) {
	for _, promises := range []bool{false, true} {
		for _, a := range []strategy.Assignor{
			parseSpec(t, "sticky?cooperative&locality&locality_moves=2"),
			strategy.Cooperative(parseRules(t, "options: {locality: true, locality_moves: 2}")),
		} {
			g := crossed(2, "bababa")
			for round, withheld := range []int{2, 0, 2, 0, 2, 0, 0} {
				got := validAssignment(t, a, g)
				if len(got.Unassigned) != withheld {
					t.Fatalf("%s, promises %v: round %d withholds %v, want %d partitions",
						a.Name(), promises, round, got.Unassigned, withheld)
				}
				adopt(g, got, promises)
			}

			if got := g.Members[0].Owned; !reflect.DeepEqual(got, topicT(1, 3, 5)) {
				t.Errorf("%s, promises %v: a ends with %v, want t-1, t-3 and t-5", a.Name(), promises, got)
			}
		}
	}
}

// adopt updates the group so that each member owns its assigned partitions.
func adopt(g *strategy.Group, a strategy.Assignment, promises bool) {
	for i := range g.Members {
		m := &g.Members[i]
		m.Owned = a.Members[m.ID]
		m.Generation++
		m.Expecting = nil

		for _, u := range a.Unassigned {
			if !promises || u.For != m.ID {
				continue
			}
			if n := len(m.Expecting); n == 0 || m.Expecting[n-1].Topic != u.Topic {
				m.Expecting = append(m.Expecting, strategy.TopicPartitions{Topic: u.Topic})
			}
			last := &m.Expecting[len(m.Expecting)-1]
			last.Partitions = append(last.Partitions, u.Partition)
		}
	}
}
