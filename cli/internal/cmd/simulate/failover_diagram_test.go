package simulate

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// failoverDiagram draws a failover in which a member with this id joins.
func failoverDiagram(t *testing.T, others []string, id string) *diagram {
	t.Helper()
	member := func(id string) strategy.Member {
		return strategy.Member{ID: id, Topics: []string{"t"}, Generation: strategy.NoGeneration}
	}
	var group []strategy.Member
	for _, other := range others {
		group = append(group, member(other))
	}

	crash, err := protosim.Failover(t.Context(), protosim.Config{Protocol: protosim.Eager},
		[]strategy.Topic{{Name: "t", Partitions: 8}}, sticky.Assignor{}, group,
		protosim.Change{Join: []strategy.Member{member(id)}}, protosim.Phases()[0], protosim.DefaultTakeover)
	if err != nil {
		t.Fatal(err)
	}
	return sequence(crash)
}

func TestMemberNamedCoordinatorHasItsOwnLane(t *testing.T) {
	for name, others := range map[string][]string{
		"shown":  {"a"},
		"hidden": {"a1", "a2", "a3", "a4", "a5", "a6"},
	} {
		t.Run(name, func(t *testing.T) {
			got := failoverDiagram(t, others, "coordinator").rows
			want := failoverDiagram(t, others, "consumer").rows
			if !slices.Equal(got, want) {
				t.Errorf("got the rows\n%v\nwant those for any other name\n%v", got, want)
			}
		})
	}
}
