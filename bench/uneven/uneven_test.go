//go:build e2e

package uneven

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func TestStickyLagsOnSkewedRates(t *testing.T) {
	s := newScenario(t, "zipf", "one-slot", "sticky")
	s.length = 20 * time.Second
	r := run(t, s)
	if r.lost != 0 || r.repeated != 0 || r.moves != 0 {
		t.Errorf("%d records lost, %d repeated and %d moves; want none", r.lost, r.repeated, r.moves)
	}
	if r.p99 <= 1 {
		t.Errorf("p99 is %.2f s; want more than 1 s", r.p99)
	}
}

// The limits on latency and moves are generous, because results vary with
// goroutine scheduling.
func TestLoadKeepsUp(t *testing.T) {
	for _, c := range []struct {
		workload, mode string
		p99            float64
		moves          int
	}{
		{"zipf", "one-slot", 2, 20}, {"cost", "one-slot", 4, 30}, {"slow", "four-slots", 4, 25},
		{"slow", "workers", 4, 25}, {"noise", "one-slot", 1, 0}, {"nolimit", "one-slot", 10, 8},
	} {
		t.Run(c.workload+"/"+c.mode, func(t *testing.T) {
			t.Parallel()
			s := newScenario(t, c.workload, c.mode, "load")
			s.length = 50 * time.Second
			if r := run(t, s); r.lost != 0 || r.repeated != 0 || r.p99 > c.p99 || r.moves > c.moves {
				t.Errorf("%d records lost, %d repeated, p99 %.2f s and %d moves; want at most %v s and %d",
					r.lost, r.repeated, r.p99, r.moves, c.p99, c.moves)
			}
		})
	}
}

// Results vary with goroutine scheduling, so the test takes the median of five
// runs.
func TestSharedSlowdownNeedsNoMembers(t *testing.T) {
	var results []result
	for range 5 {
		s := newScenario(t, "shared", "one-slot", "load")
		s.length = 40 * time.Second // processing takes twice as long after 20 s
		results = append(results, run(t, s))
	}
	needs := median(results, func(r result) float64 { return slices.Max(r.needs) })
	if moves := median(results, func(r result) float64 { return float64(r.moves) }); needs > fleet+1 || moves > 8 {
		t.Errorf("%v moves; %.1f members needed", moves, needs)
	}
}
