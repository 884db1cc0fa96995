package faultsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
)

// checkShutdowns checks that a leaving member shuts down in time, whatever the
// network does. After the deadline, it may wait only for the running callback
// and one final Lost callback.
func (w *World) checkShutdowns() error {
	for _, p := range w.procs {
		if !p.alive || p.leftAt == 0 && p.Machine.State() != membership.Leaving {
			delete(w.leaving, p)
			continue
		}
		since, ok := w.leaving[p]
		if !ok {
			since = w.now
			if p.leftAt > 0 { // time spent handing partitions over counts towards the deadline
				since = p.leftAt
			}
		}
		w.leaving[p] = max(since, p.paused) // restart the deadline when a pause ends
		slowest := max(p.spec.Callback, slices.Max(p.spec.Slow[:]))
		if took, limit := w.now-w.leaving[p], leaveTimeout+2*slowest+50*time.Millisecond; took > limit {
			return fmt.Errorf("%s has been leaving for %v, longer than %v: %s",
				p.Name, took, limit, p.Machine.Describe())
		}
	}
	return nil
}
