package coordinator_test

import (
	"testing"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/testkit/faultsim"
)

// Deliberate faults of a coordinator, each of which the histories find.
func TestHistoriesFindFaults(t *testing.T) {
	for _, bug := range []struct{ name, why string }{
		{"static id kept", "a static member's former self is not fenced"},
		{"commits of any generation", "a commit is stored after its partition was given to another"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			faulty := faultsim.Faulty{Coordinator: func(c *coordinator.Config) { coordinator.SetBug(c, bug.name) }}
			bad := faultsim.FirstBad(12000, faulty, 9765) // of which few find the first
			if bad == nil {
				t.Fatalf("not found: %s", bug.why)
			}
			if errs := bad.Run(faultsim.Faulty{}, false).Faults(); len(errs) > 0 {
				t.Fatalf("seed %d fails without the fault, too: %v", bad.Seed, errs[0])
			}
			t.Logf("seed %d: %v", bad.Seed, bad.Run(faulty, false).Faults()[0])
		})
	}
}
