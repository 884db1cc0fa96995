package bench

import "testing"

func TestTotalStaysABoundAfterAnExactStep(t *testing.T) {
	steps := make([]Step, 2)
	for i := range steps {
		steps[i].Metrics.Members = 1
	}
	steps[0].Metrics.Bound = true

	if !total(steps).Bound {
		t.Error("Bound = false, want true")
	}
}

func TestTotalCountsStoppedStepsAndFallbacks(t *testing.T) {
	got := total([]Step{{}, {Stopped: "work limit"}, {Fallback: "sticky"}, {Fallback: "sticky"}})

	if got.Stopped != 1 || got.Fallbacks != 2 {
		t.Errorf("Stopped, Fallbacks = %d, %d, want 1, 2", got.Stopped, got.Fallbacks)
	}
}
