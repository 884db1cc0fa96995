package faultsim

import (
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
)

// shutdownChecker checks that a leaving member shuts down in time, whatever the
// network does. After the deadline, it may wait only for the running callback
// and one final Lost callback.
type shutdownChecker struct {
	noopChecker
	since map[*Process]time.Duration
}

func (c *shutdownChecker) after(w *World) error {
	for _, p := range w.procs {
		if !p.alive || p.leftAt == 0 && p.Machine.State() != membership.Leaving {
			delete(c.since, p)
			continue
		}
		if c.since == nil {
			c.since = map[*Process]time.Duration{}
		}
		since, ok := c.since[p]
		if !ok {
			since = w.now
			if p.leftAt > 0 { // time spent handing partitions over counts towards the deadline
				since = p.leftAt
			}
		}
		c.since[p] = max(since, p.paused) // restart the deadline when a pause ends
		slowest := p.spec.Callback
		for _, d := range p.spec.Slow {
			slowest = max(slowest, d)
		}
		if took, limit := w.now-c.since[p], leaveTimeout+2*slowest+50*time.Millisecond; took > limit {
			return fmt.Errorf("%s has been leaving for %v, longer than %v: %s",
				p.Name, took, limit, p.Machine.Describe())
		}
	}
	return nil
}
