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
	used  time.Duration
	until time.Duration
}

// update returns the number of processors if they were lately saturated, or else 0.
func (c *cpuLimit) update(now, dt, used time.Duration) int {
	processors := runtime.GOMAXPROCS(0)
	if c.used > 0 && (used-c.used).Seconds() >= saturated*float64(processors)*dt.Seconds() {
		c.until = now + peakMemory*time.Second
	}
	if c.used = used; now < c.until {
		return processors
	}
	return 0
}
