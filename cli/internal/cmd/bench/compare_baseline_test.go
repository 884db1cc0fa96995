package bench

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategy"
)

func readTotal(t *testing.T, total string) *bench.Total {
	t.Helper()
	b, err := readBaseline("old.json", strings.NewReader(`{"workload":"w","strategy":"s","seed":1,"total":`+total+"}"))
	if err != nil {
		t.Fatalf("readBaseline = %v, want no error", err)
	}
	return new(b.runs[key{"w", "s"}][1])
}

func TestNewerFiguresAreNotSaved(t *testing.T) {
	// This stands for an older file, so add nothing to it.
	old := readTotal(t, `{"steps":1,"rounds":1,"follow_ups":1,"voluntary":1,"voluntary_minimum":1,"excess":1,`+
		`"forced":1,"placed":1,"disturbed":1,"max":1,"min":1,"skew":1,"cv":1,"regret":1,"regret_ratio":1,`+
		`"topic_skew":1,"unassigned":1,"rack_misses":1,"misplaced":1,"stopped":1,"ns":1,"allocs":1,"bytes":1,`+
		`"policy":{"violations":1,"regret":1,"excess":1}}`)
	for _, f := range allFigures() {
		if got := f.of(old); got != 1 && got != notSaved {
			t.Errorf("%s = %v in an older baseline, want notSaved: make it an int or a float64 with that "+
				"JSON name, and keep it out of zeroIfAbsent", f.name, got)
		}
	}
	now := *old
	now.LeaderRackMisses = 200
	if got := differences([]bench.Total{*old}, []bench.Total{now}); len(got) > 0 {
		t.Errorf("differences = %+v, want none in a figure that was not saved", got)
	}
}

func TestZeroFiguresAreSaved(t *testing.T) {
	text, err := json.Marshal(bench.Total{Policy: strategy.PolicyMetrics{Known: true}})
	if err != nil {
		t.Fatalf("Marshal = %v, want no error", err)
	}
	saved := readTotal(t, string(text))
	for _, f := range allFigures() {
		if got := f.of(saved); got != 0 {
			t.Errorf("a saved %s of 0 reads as %v, want 0: remove omitempty or omitzero from its field", f.name, got)
		}
	}
}
