package meter

import (
	"math"
	"runtime"
	"time"
)

// saturated is the CPU utilisation at which a process counts as CPU-bound.
const saturated = 0.8

// A cpuLimit detects a CPU-bound handler. The [limit] estimator cannot detect
// such a handler, because most calls finish within one scheduler time slice and
// so do not appear to wait.
type cpuLimit struct {
	quota     float64       // the container's CPU limit; 0 if there is none
	used      time.Duration // the process's CPU time
	saturated bool          // the CPU was saturated at the last update
	limits    bool
}

// update returns the number of processors if the handler is CPU-bound, and 0 if
// not. The handler counts as CPU-bound after two consecutive updates with a
// saturated CPU. It stops counting as CPU-bound when its calls mostly wait for
// something else. The calls parameter is the mean number of calls in flight.
func (c *cpuLimit) update(dt, used time.Duration, calls float64) int {
	processors := float64(runtime.GOMAXPROCS(0))
	busy := (used - c.used).Seconds() / dt.Seconds()
	if c.quota > 0 {
		processors = min(processors, c.quota)
	}

	full := c.used > 0 && busy >= saturated*processors
	computing := calls <= 2*busy/min(1, processors)+0.1
	c.limits = full && c.saturated || c.limits && (full || c.saturated || computing)
	c.used = used
	c.saturated = full

	if c.limits {
		return int(math.Ceil(processors))
	}
	return 0
}
