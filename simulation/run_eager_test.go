package simulation_test

import (
	"testing"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestEagerMembersRebalanceOnce(t *testing.T) {
	cooperative := strategy.Cooperative(sticky.Assignor{})
	last := strategy.Choose("last", func(c strategy.Choice) *strategy.Member { return c.Members[len(c.Members)-1] })
	for _, test := range []struct {
		name     string
		eager    bool
		assignor strategy.Assignor
		want     int
	}{
		{name: "cooperative members", assignor: cooperative, want: 2},
		{name: "a wrapped assignor", eager: true, assignor: cooperative, want: 1},
		{name: "an assignor that is always cooperative", eager: true, assignor: last, want: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			scenario := &simulation.Scenario{
				Group: strategy.Group{
					Topics: []strategy.Topic{{Name: "t", Partitions: 6}}, Members: simulation.NewMembers(nil, 2),
				},
				Events: []simulation.Event{simulation.Join{Count: 1}, simulation.Leave{Members: []string{"member-3"}}},
				Eager:  test.eager,
			}

			result, err := simulation.Run(t.Context(), scenario, "", test.assignor)
			if err != nil {
				t.Fatal(err)
			}

			for _, step := range result.Steps[1:] {
				if step.Rounds != test.want || step.Metrics.Unassigned != 0 {
					t.Errorf("Run(): %s has %d rounds and %d unassigned partitions, want %d and 0",
						step.Event, step.Rounds, step.Metrics.Unassigned, test.want)
				}
			}
		})
	}
}
