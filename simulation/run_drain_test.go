package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/simulation"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// witness is sticky, and notes the members of each call. A star marks a
// draining one.
type witness struct {
	calls  []string
	refuse bool // fail if a member drains
}

func (*witness) Name() string { return "witness" }

func (w *witness) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	var names []string
	for _, m := range g.Members {
		names = append(names, m.ID)
		if m.Draining {
			names = append(names, "*")
		}
	}
	call := strings.Join(names, "")
	w.calls = append(w.calls, call)
	if w.refuse && strings.Contains(call, "*") {
		return strategy.Assignment{}, errRefused
	}
	return sticky.Assignor{}.Assign(ctx, g)
}

var errRefused = errors.New("a member drains")

func pair(events ...simulation.Event) *simulation.Scenario {
	group := strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{{ID: "a"}, {ID: "b"}},
	}
	return &simulation.Scenario{Group: group, Events: events}
}

func TestWhoDrains(t *testing.T) {
	a := []string{"a"}
	leave := simulation.Leave{Members: a}
	for name, c := range map[string]struct {
		scenario *simulation.Scenario
		change   func(*simulation.Scenario)
		eager    bool
		want     string // the calls after the start
	}{
		"leave":   {scenario: pair(leave), want: "a*b b"},
		"stop":    {scenario: pair(simulation.Change{Leave: a, Stop: a}), want: "a*b b"},
		"restart": {scenario: pair(simulation.Restart{Members: a}), want: "a*b a~2b"},
		"deploy":  {scenario: pair(simulation.Deploy{Members: a}), want: "a*b b a~2b a~2b"},
		"all":     {scenario: pair(simulation.Leave{Members: []string{"*"}}), want: "a*b*"},
		"crash":   {scenario: pair(simulation.Change{Leave: a}), want: "b"},
		"eager":   {scenario: pair(leave), eager: true, want: "b"},
		"drained": {scenario: pair(simulation.Set{Members: a, Capacity: new(int32)}, leave), want: "a*b a*b b"},
		"same id": {
			scenario: pair(simulation.Change{Leave: a, Stop: a, Join: []strategy.Member{{ID: "a"}}}), want: "ab",
		},
		"no drain": {scenario: pair(leave), change: func(s *simulation.Scenario) { s.NoDrain = true }, want: "b"},
		"static": {
			scenario: pair(leave), want: "b",
			change: func(s *simulation.Scenario) { s.Group.Members[0].InstanceID = "a" },
		},
		"idle": {
			scenario: pair(leave), want: "b",
			change: func(s *simulation.Scenario) { s.Group.Members[0].Topics = []string{} },
		},
	} {
		if c.change != nil {
			c.change(c.scenario)
		}
		seen := &witness{}
		assignor := strategy.Assignor(seen)
		if !c.eager {
			assignor = strategy.Cooperative(seen)
		}

		_, err := simulation.Run(t.Context(), c.scenario, name, assignor)
		if got := strings.Join(seen.calls[1:], " "); err != nil || got != c.want {
			t.Errorf("%s: calls %q, error %v; want %q", name, got, err, c.want)
		}
	}
}

func TestFailureInDrainEndsRun(t *testing.T) {
	for _, members := range []string{"a", "*"} {
		s := pair(simulation.Leave{Members: []string{members}})
		_, err := simulation.Run(t.Context(), s, "", strategy.Cooperative(&witness{refuse: true}))
		if !errors.Is(err, errRefused) {
			t.Errorf("leave %s: error %v, want the assignor's", members, err)
		}
	}
}

func TestStopMustAlsoLeave(t *testing.T) {
	err := pair(simulation.Change{Stop: []string{"a"}}).Check()
	if err == nil || !strings.Contains(err.Error(), "not in Leave") {
		t.Errorf("Check = %v, want an error about Leave", err)
	}
}

func TestDrainKeepsMovesOfBuiltIns(t *testing.T) {
	for _, spec := range []string{"sticky?cooperative", "range?cooperative", "roundrobin?cooperative"} {
		a, err := strategy.Parse(spec)
		if err != nil {
			t.Fatal(err)
		}

		for seed := range uint64(300) {
			s := churn(rand.New(rand.NewPCG(seed, 0)))
			got := movesOf(t, s, a)
			s.NoDrain = true
			if want := movesOf(t, s, a); !slices.Equal(got, want) {
				t.Errorf("%s, seed %d:\n got %q\nwant %q", spec, seed, got, want)
			}
		}
	}
}

// churn draws a group with differing subscriptions and capacities, and stops
// its members in each way.
func churn(r *rand.Rand) *simulation.Scenario {
	s := &simulation.Scenario{}
	names := []string{"a", "b", "c"}
	for _, name := range names {
		s.Group.Topics = append(s.Group.Topics, strategy.Topic{Name: name, Partitions: 1 + r.Int32N(12)})
	}
	for i := range 3 + r.IntN(5) {
		m := strategy.Member{ID: fmt.Sprint("m", i), Topics: names[r.IntN(4)/2:], Capacity: 1 + r.Int32N(2)}
		s.Group.Members = append(s.Group.Members, m)
	}

	s.Events = []simulation.Event{
		simulation.Leave{Members: []string{"m0"}},
		simulation.Restart{Members: []string{"m1"}},
		simulation.Deploy{Members: []string{"*"}, Surge: r.IntN(3), MaxUnavailable: r.IntN(3)},
	}
	return s
}

func movesOf(t *testing.T, s *simulation.Scenario, a strategy.Assignor) (moves []string) {
	t.Helper()
	result, err := simulation.Run(t.Context(), s, a.Name(), a)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range result.Steps {
		moves = append(moves, fmt.Sprint(step.Metrics.Voluntary, "+", step.Metrics.Forced))
	}
	return moves
}
