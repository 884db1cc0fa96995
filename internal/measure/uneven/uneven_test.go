//go:build e2e

package uneven

import (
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

// Results vary with goroutine scheduling. The cases of these tests are far from
// their limits.

func TestLoadRelievesLastingSkew(t *testing.T) {
	for _, c := range []struct{ workload, mode string }{
		{"zipf", "one-slot"}, {"zipf", "drop-in"}, {"cost", "poll"}, {"twohot", "batches"}, {"slowstays", "four-slots"},
		{"slowstays", "workers"}, {"zipfcold", "one-slot"},
	} {
		t.Run(c.workload+"/"+c.mode, func(t *testing.T) {
			t.Parallel()
			got := compare(t, newScenario(t, c.workload, c.mode, "load"))
			expectAllHandledOnce(t, got.load)
			if got.load.p99 > got.sticky.p99/2 {
				t.Error(got.row())
			}
		})
	}
}

func TestLoadLeavesEvenTrafficAlone(t *testing.T) {
	for _, c := range []struct{ workload, mode string }{
		{"noise", "one-slot"}, {"keyless", "one-slot"}, {"minutely", "poll"}, {"stalls", "drop-in"},
		{"delayed", "workers"}, {"shared", "one-slot"},
	} {
		t.Run(c.workload+"/"+c.mode, func(t *testing.T) {
			t.Parallel()
			s := newScenario(t, c.workload, c.mode, "load")
			s.length = 150 * time.Second
			got := compare(t, s)
			expectAllHandledOnce(t, got.load)
			if got.harm() > 1 || got.load.moves > 2 {
				t.Error(got.row())
			}
		})
	}
}

func TestScaledGroupRecovers(t *testing.T) {
	for workload, mostMembers := range map[string]int{"hang": 8, "dearer": 12, "bottleneck": 12} {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			s := newScenario(t, workload, "one-slot", "load-needed")
			s.length = 10 * time.Minute
			r := run(t, s)
			expectAllHandledOnce(t, r)
			recovered := r.p99Last < 10 || workload == "bottleneck" // its downstream is still too slow
			if !recovered || r.mostMembers > mostMembers {
				t.Errorf("the p99 is %.1f s in the end, with up to %d members", r.p99Last, r.mostMembers)
			}
		})
	}
}

func TestCalmGroupWritesFewReports(t *testing.T) {
	s := newScenario(t, "noise", "one-slot", "load")
	s.profile.shape = nothing
	s.length = 3 * time.Minute
	r := run(t, s)
	if r.reports == 0 || r.reports > r.commits/4 {
		t.Errorf("%d reports for %d commits", r.reports, r.commits)
	}
}

func expectAllHandledOnce(t *testing.T, r result) {
	t.Helper()
	if r.lost != 0 || r.repeated != 0 {
		t.Errorf("%d records lost and %d repeated", r.lost, r.repeated)
	}
}
