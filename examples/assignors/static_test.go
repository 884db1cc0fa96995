package assignors

import (
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestStaticRestartRaisesNoDoubt(t *testing.T) {
	scenario := &simulation.Scenario{
		Group: strategy.Group{
			Topics:  []strategy.Topic{{Name: "a", Partitions: 12}, {Name: "b", Partitions: 5}},
			Members: []strategy.Member{{ID: "x", InstanceID: "x"}, {ID: "y", InstanceID: "y"}},
		},
		Events: []simulation.Event{simulation.Restart{Members: []string{"*"}}},
	}
	workload := bench.Workload{
		Name: "restart",
		New:  func(uint64) (*bench.Sequence, error) { return &bench.Sequence{Scenario: scenario}, nil },
	}

	byCPU := ByCPU{Inner: sticky.Assignor{}, CPUs: 2}
	for _, a := range []strategy.Assignor{WholeTopics{}, Ring{}, byCPU, Isolate, Pinned, Even} {
		result, err := bench.Run(t.Context(), workload, 1, a.Name(), a, bench.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if len(result.Doubts) > 0 {
			t.Errorf("doubts = %q, want none", result.Doubts)
		}
	}
}
