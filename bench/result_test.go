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
