package bench_test

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestLeadersMoveATenthEachRound(t *testing.T) {
	sequence, err := leaders().New(1)
	if err != nil {
		t.Fatal(err)
	}

	for i, event := range sequence.Scenario.Events {
		moved := 0
		for _, partitions := range event.(simulation.Relocate).Topics {
			moved += len(partitions)
		}
		if moved != 36 {
			t.Errorf("round %d moves %d leaders, want 36", i+1, moved)
		}
	}
}

// By default, the sticky assignor moves no partitions to improve rack locality.
// So only about a third end up in their owner's rack.
func TestLeadersLocalityDecays(t *testing.T) {
	result := run(t, "leaders", sticky.Assignor{}, bench.Options{})

	if len(result.Steps) != 26 {
		t.Fatalf("steps = %d, want 26", len(result.Steps))
	}
	if got := result.Steps[0].Metrics.RackMisses; got != 0 {
		t.Errorf("RackMisses at the start = %d, want 0", got)
	}
	if got := result.Steps[25].Metrics.RackMisses; got < 200 {
		t.Errorf("RackMisses at the end = %d, want at least 200 of 360", got)
	}
	if got := result.Total.Voluntary; got != 0 {
		t.Errorf("Voluntary = %d, want 0", got)
	}
}

// The limit covers the second round of a cooperative rebalance too.
func TestLocalityMovesLimitsAWholeRebalance(t *testing.T) {
	const limit = 4
	assignor := strategy.Cooperative(sticky.Assignor{Locality: true, LocalityMoves: limit})

	result := run(t, "leaders", assignor, bench.Options{})

	for i, step := range result.Steps[1:] {
		if step.Moved == 0 || step.Moved > limit {
			t.Errorf("step %d: Moved = %d, want 1 to %d", i+1, step.Moved, limit)
		}
		if step.Rounds > 2 {
			t.Errorf("step %d: Rounds = %d, want at most 2", i+1, step.Rounds)
		}
		if step.Metrics.Skew > 0 {
			t.Errorf("step %d: Skew = %v, want 0", i+1, step.Metrics.Skew)
		}
	}
}

func leaders() bench.Workload {
	all := bench.All()
	return all[slices.IndexFunc(all, func(w bench.Workload) bool { return w.Name == "leaders" })]
}
