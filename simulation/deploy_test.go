package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var everyMember = []string{"*"}

func fourMembers(events ...simulation.Event) *simulation.Scenario {
	g := strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 60}}, Members: simulation.NewMembers(nil, 4)}
	return &simulation.Scenario{Group: g, Events: events}
}

// deploysOf runs a scenario, and sums up its deploys.
func deploysOf(
	t *testing.T, scenario *simulation.Scenario, assignor strategy.Assignor, options simulation.DeployOptions,
) []simulation.DeployMoves {
	t.Helper()
	result, err := simulation.Run(t.Context(), scenario, assignor.Name(), assignor)
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}

	deploys, err := simulation.Deploys(t.Context(), scenario, result, assignor, options)
	if err != nil {
		t.Fatalf("Deploys = %v, want no error", err)
	}
	return deploys
}

func TestDeploysCountsEachDeploy(t *testing.T) {
	scenario := fourMembers(
		simulation.Deploy{Members: everyMember},
		simulation.Join{Count: 1},
		simulation.Deploy{Members: []string{"member-1*"}, Surge: 1},
	)

	deploys := deploysOf(t, scenario, strategy.Cooperative(sticky.Assignor{}), simulation.DeployOptions{})

	// The second deploy replaces only one member, so revisions save nothing.
	var got []string
	for _, d := range deploys {
		got = append(got, fmt.Sprint(d.FirstStep, d.LastStep, d.Partitions, d.Moves, *d.WithRevisions))
	}
	want := []string{"1 8 60 120 {60 1 false}", "10 11 12 20 {20 1.6666666666666667 false}"}
	if !slices.Equal(got, want) {
		t.Errorf("steps, partitions, moves and moves with revisions = %q, want %q", got, want)
	}
}

func TestRevisionsNeedAStickyAssignor(t *testing.T) {
	scenario := fourMembers(simulation.Change{Leave: []string{"member-1"}, Join: []strategy.Member{{ID: "new"}}})

	got := *deploysOf(t, scenario, roundrobin.Assignor{}, simulation.DeployOptions{Whole: true})[0].WithRevisions

	if got.PerPartition != 4 || !got.CooperativeForm {
		t.Errorf("WithRevisions = %+v, want all partitions to move, in the cooperative form", got)
	}
}

func TestWaitingForASuccessorIsBounded(t *testing.T) {
	leave := simulation.Leave{Members: []string{"member-1"}}
	join := simulation.Join{Members: []strategy.Member{{ID: "new"}}}
	for gap, want := range map[time.Duration]int{9 * time.Second: 15, 11 * time.Second: 30} {
		options := simulation.DeployOptions{Whole: true, At: []time.Duration{0, gap}}

		got := deploysOf(t, fourMembers(leave, join), sticky.Assignor{}, options)[0].WithRevisions.Moves

		if got != want {
			t.Errorf("a successor after %v: %d moves, want %d", gap, got, want)
		}
	}
}

func TestWaitingForAPredecessorIsBounded(t *testing.T) {
	scenario := fourMembers(
		simulation.Change{Leave: []string{"member-1"}, Join: []strategy.Member{{ID: "first"}}},
		simulation.Join{Members: []strategy.Member{{ID: "second"}}},
		simulation.Leave{Members: []string{"member-2"}},
	)
	for gap, want := range map[time.Duration]int{29 * time.Second: 30, 31 * time.Second: 39} {
		options := simulation.DeployOptions{Whole: true, At: []time.Duration{0, 0, gap}}

		got := deploysOf(t, scenario, sticky.Assignor{}, options)[0].WithRevisions.Moves

		if got != want {
			t.Errorf("a predecessor after %v: %d moves, want %d", gap, got, want)
		}
	}
}

func TestStaticDeployHasNoFigure(t *testing.T) {
	scenario := fourMembers(simulation.Deploy{Members: everyMember})
	for i := range scenario.Group.Members {
		scenario.Group.Members[i].InstanceID = scenario.Group.Members[i].ID
	}

	got := deploysOf(t, scenario, sticky.Assignor{}, simulation.DeployOptions{})

	if got != nil {
		t.Errorf("Deploys = %+v, want nil", got)
	}
}

type refusesDraining struct{ sticky.Assignor }

func (a refusesDraining) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return m.Draining }) {
		return strategy.Assignment{}, errors.New("a member drains")
	}
	return a.Assignor.Assign(ctx, g)
}

func TestDeploySaysWhyRevisionsAreMissing(t *testing.T) {
	scenario := fourMembers(simulation.Deploy{Members: everyMember})
	scenario.Group.Topics[0].Partitions = 132_000

	for want, options := range map[string]simulation.DeployOptions{
		"a member drains": {AnySize: true},
		"too large":       {},
	} {
		got := deploysOf(t, scenario, refusesDraining{}, options)[0]

		if got.PerPartition != 2 {
			t.Errorf("%+v: PerPartition = %v, want 2", options, got.PerPartition)
		}
		if got.WithRevisions != nil || !strings.Contains(got.Problem, want) {
			t.Errorf("%+v: WithRevisions, Problem = %+v, %q, want nil, %q",
				options, got.WithRevisions, got.Problem, want)
		}
	}
}

// The limit is a million for steps × (partitions + 10 × members).
func TestMembersCountTowardTheSizeOfADeploy(t *testing.T) {
	for members, want := range map[int]string{
		220: "a member drains",      // 440 × 2260 = 994,400
		221: preview.DeployTooLarge, // 442 × 2270 = 1,003,340
	} {
		scenario := fourMembers(simulation.Deploy{Members: everyMember})
		scenario.Group.Members = simulation.NewMembers(nil, members)

		got := deploysOf(t, scenario, refusesDraining{}, simulation.DeployOptions{})[0]

		if !strings.Contains(got.Problem, want) {
			t.Errorf("%d members: Problem = %q, want %q", members, got.Problem, want)
		}
	}
}

func TestDeploysRefusesArgumentsThatDoNotMatch(t *testing.T) {
	scenario := fourMembers(simulation.Deploy{Members: []string{"member-1"}})
	result, err := simulation.Run(t.Context(), scenario, "sticky", sticky.Assignor{})
	if err != nil {
		t.Fatal(err)
	}

	tests := map[string]struct {
		scenario *simulation.Scenario
		at       []time.Duration
	}{
		"another scenario": {scenario: fourMembers(simulation.Deploy{Members: everyMember})},
		"a time too many":  {scenario: scenario, at: []time.Duration{0, 0, 0}},
	}
	for name, test := range tests {
		options := simulation.DeployOptions{At: test.at}

		_, err := simulation.Deploys(t.Context(), test.scenario, result, sticky.Assignor{}, options)

		const want = "differ in the number of steps"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: Deploys = %v, want an error with %q", name, err, want)
		}
	}
}

// watchesRevocations notes whether its latest assignment revokes a partition.
type watchesRevocations struct {
	sticky.Assignor
	revoked bool
}

func (w *watchesRevocations) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	assignment, err := w.Assignor.Assign(ctx, g)
	w.revoked = slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		return !partitionlist.ContainsAll(assignment.Members[m.ID], m.Owned)
	})
	return assignment, err
}

func TestDeployWithRevisionsRunsFollowUpRounds(t *testing.T) {
	scenario := fourMembers(
		simulation.Change{Leave: []string{"member-1"}, Join: []strategy.Member{{ID: "successor"}}},
		simulation.Join{Members: []strategy.Member{{ID: "extra"}}},
	)
	assignor := &watchesRevocations{}

	deploy := deploysOf(t, scenario, assignor, simulation.DeployOptions{Whole: true})[0]

	if deploy.WithRevisions == nil {
		t.Fatalf("Problem = %q, want a run with revisions", deploy.Problem)
	}
	if assignor.revoked {
		t.Error("the last round revokes partitions, want another round after it")
	}
}
