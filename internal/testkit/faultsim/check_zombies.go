package faultsim

import (
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
)

// checkZombies reports a disconnected process that keeps processing after its
// session has expired. It allows the process more time during a rebalance,
// because JoinGroup has a longer timeout.
func (w *World) checkZombies() error {
	for _, p := range w.procs {
		if !p.alive || w.now < p.paused+50*time.Millisecond || w.now >= p.cutTo || p.cutTo == 0 || len(p.Machine.Owned()) == 0 {
			continue
		}
		limit := sessionTimeout + time.Second
		if p.Machine.State() != membership.Stable {
			limit += rebalanceTimeout + 5*time.Second
		}
		if gone := w.now - max(p.cutFrom, p.paused); gone > limit {
			return fmt.Errorf("%s works on, %v after it was cut off: %s", p.Name, gone, p.Machine.Describe())
		}
	}
	return nil
}
