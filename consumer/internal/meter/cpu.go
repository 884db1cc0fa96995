package meter

import (
	"runtime"
	"time"
)

// saturated is the share of its processors at which a process is limited by them.
const saturated = 0.8

// A cpuLimit notices when the processors limit the handler. Goroutines take turns
// on them in slices that are longer than most calls, so [limit] does not see that.
type cpuLimit struct {
	used      time.Duration // of the process
	saturated bool          // at the last update
	limits    bool
}

// update returns the number of processors if they are the limit, or else 0. They
// are from two saturated updates on, until calls are seen to wait for something
// else. Calls is the mean number in flight.
func (c *cpuLimit) update(dt, used time.Duration, calls float64) int {
	processors, busy := runtime.GOMAXPROCS(0), (used-c.used).Seconds()/dt.Seconds()
	full := c.used > 0 && busy >= saturated*float64(processors)
	c.limits = full && c.saturated || c.limits && (full || c.saturated || calls <= 2*busy+0.1)
	if c.used, c.saturated = used, full; c.limits {
		return processors
	}
	return 0
}
