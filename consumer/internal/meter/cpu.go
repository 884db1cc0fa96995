package meter

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"time"
)

// saturated is the CPU utilisation at which a process counts as CPU-bound.
const saturated = 0.8

// A cpuLimit notices when the processors limit the handler. Goroutines take turns
// on them in slices that are longer than most calls, so [limit] does not see that.
type cpuLimit struct {
	quota     float64       // the container's CPU limit; 0 if there is none
	used      time.Duration // the process's CPU time
	saturated bool          // at the last update
	limits    bool
}

// update returns the number of processors if the handler is CPU-bound, or else
// 0. It counts as CPU-bound after two saturated updates, until calls are seen
// to wait for something else. Calls is the mean number of calls in flight.
func (c *cpuLimit) update(dt, used time.Duration, calls float64) int {
	processors, busy := float64(runtime.GOMAXPROCS(0)), (used-c.used).Seconds()/dt.Seconds()
	if c.quota > 0 {
		processors = min(processors, c.quota)
	}
	full := c.used > 0 && busy >= saturated*processors
	c.limits = full && c.saturated || c.limits && (full || c.saturated || calls <= 2*busy/min(1, processors)+0.1)
	if c.used, c.saturated = used, full; c.limits {
		return int(math.Ceil(processors))
	}
	return 0
}

// quotaFile has the CPU limit of a container with cgroup v2. GOMAXPROCS rounds that
// limit up, and is never below 2.
const quotaFile = "/sys/fs/cgroup/cpu.max"

// readQuota returns the processors that a file allows, or 0 if it sets no limit.
func readQuota(path string) float64 {
	text, _ := os.ReadFile(path) // other systems have no such file
	var quota, period float64
	if _, err := fmt.Sscan(string(text), &quota, &period); err != nil || period <= 0 {
		return 0
	}
	return quota / period
}
