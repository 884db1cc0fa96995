package bench_test

import (
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestLeadersMoveATenthEachRound(t *testing.T) {
	q, err := bench.Leaders().New(1)
	if err != nil {
		t.Fatal(err)
	}
	for i, e := range q.Scenario.Events {
		n := 0
		for _, partitions := range e.(simulation.Relocate).Topics {
			n += len(partitions)
		}
		if n != 36 {
			t.Errorf("round %d moves %d leaders, want 36", i+1, n)
		}
	}
}

// By default, the sticky assignor moves no partitions to improve rack locality.
// So only about a third end up in their owner's rack.
func TestLeadersLocalityDecays(t *testing.T) {
	r := run(t, "leaders", sticky.Assignor{}, bench.Options{})
	first, last := r.Steps[0].Metrics, r.Steps[len(r.Steps)-1].Metrics
	if len(r.Steps) != 26 || first.RackMisses != 0 || last.RackMisses < 200 || r.Total.Voluntary != 0 {
		t.Errorf("rack misses go from %d to %d; total %+v", first.RackMisses, last.RackMisses, r.Total)
	}
}

// The LocalityMoves limit applies to a whole rebalance, including the second
// round of a cooperative rebalance.
func TestLeadersCapHolds(t *testing.T) {
	const limit = 4
	r := run(t, "leaders", strategy.Cooperative(sticky.Assignor{Locality: true, LocalityMoves: limit}), bench.Options{})
	for i, s := range r.Steps[1:] {
		if s.Moved == 0 || s.Moved > limit || s.Rounds > 2 || s.Metrics.Skew > 0 {
			t.Errorf("step %d: %+v", i+1, s)
		}
	}
}
