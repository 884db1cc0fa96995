package faultsim

import (
	"runtime"
	"sync"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
)

// Faulty lets a test inject a deliberate bug into a state machine. Its zero
// value changes nothing.
type Faulty struct {
	Member      func(*membership.Config)
	Coordinator func(*coordinator.Config)
	Wrap        func(Machine) Machine // wraps a member's state machine; used only with the consumer protocol
}

// FirstBad simulates the plans of seeds 1 to n on all cores, and stops at the
// first failure. It returns the failed plan with the lowest seed, or nil. The
// likely parameter lists seeds to try first, because they are likely to fail.
func FirstBad(newPlan func(seed uint64) *Plan, n int, faulty Faulty, likely ...uint64) *Plan {
	for _, seed := range likely {
		if p := newPlan(seed); len(p.Run(faulty, false).Faults()) > 0 {
			return p
		}
	}

	// Seeds are handed out in order, and each one that has started runs to its
	// end. The result is thus the lowest failing seed, whatever the scheduling.
	var mu sync.Mutex
	var last uint64
	var bad *Plan
	next := func() (uint64, bool) {
		mu.Lock()
		defer mu.Unlock()
		last++
		return last, last <= uint64(n) && bad == nil
	}

	var group sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() {
			for seed, ok := next(); ok; seed, ok = next() {
				plan := newPlan(seed)
				if w := plan.Run(faulty, false); len(w.Faults()) > 0 {
					mu.Lock()
					if bad == nil || plan.Seed < bad.Seed {
						bad = plan
					}
					mu.Unlock()
				}
			}
		})
	}
	group.Wait()
	return bad
}
