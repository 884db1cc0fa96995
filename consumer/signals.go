package consumer

import (
	"cmp"
	"time"

	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// Signals configures how the group's leader measures the values that assignors
// use. A consumer reports its failures as [SignalTrouble] and [SignalMissing].
type Signals = strategy.Signals

// A Signal is a value that the application measures.
type Signal = strategy.Signal

// These defaults apply if an assignor uses load signals. They are shorter than
// the usual defaults, because measured load shows whether a partition really
// needs to move.
const (
	loadInterval = time.Second
	loadMaxAge   = 10 * time.Second
	loadHoldDown = 3 * time.Second
)

// validateSignals fills in the defaults of c.Signals.
func (c *Config) validateSignals() error {
	s := &c.Signals
	if c.usesLoad && s.Interval == 0 {
		s.Interval = loadInterval
		s.MaxAge = cmp.Or(s.MaxAge, loadMaxAge)
	}
	if c.usesLoad {
		s.HoldDown = cmp.Or(s.HoldDown, loadHoldDown)
	}
	return signals.Complete(s, "consumer", c.RebalanceTimeout)
}
