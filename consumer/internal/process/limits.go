// Package process reads the process's limits on CPU and memory, and shares its
// CPU time between handlers.
package process

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit" // not the module's root, whose init sets GOMEMLIMIT
)

// A Cgroup is a directory with the files of a control group.
type Cgroup string

// Container is where a container sees its own control group.
const Container Cgroup = "/sys/fs/cgroup"

// CPULimit returns the limit of cgroup v2 as a number of processors, or 0 if
// there is none. GOMAXPROCS rounds that limit up, and is never below 2.
func (c Cgroup) CPULimit() float64 {
	var quota, period float64
	found := c.scan("cpu.max", &quota, &period)
	if !found || period <= 0 {
		return 0
	}
	return quota / period
}

// MemoryLimit returns the lowest of GOMEMLIMIT and the limits of the process's
// cgroup and its parents, in bytes. Without a limit, the result is close to
// [math.MaxInt64].
func MemoryLimit() int64 {
	// A sandbox may show its limit only here, and not at the path in /proc.
	lowest := Container.memoryLimit()

	own, err := memlimit.FromCgroup()
	if err != nil || own == 0 {
		return lowest
	}
	return int64(min(own, uint64(lowest)))
}

// memoryLimit returns the lower of GOMEMLIMIT and c's limit, in v2 or v1.
func (c Cgroup) memoryLimit() int64 {
	lowest := int64(math.MaxInt64)
	if limit := debug.SetMemoryLimit(-1); limit > 0 { // a negative argument only reads
		lowest = limit
	}

	for _, name := range []string{"memory.max", "memory/memory.limit_in_bytes"} {
		var limit int64
		found := c.scan(name, &limit)
		if found && limit > 0 {
			lowest = min(lowest, limit)
		}
	}
	return lowest
}

// scan reads a file's numbers. It returns false if the file is missing or has
// other text, such as "max".
func (c Cgroup) scan(name string, numbers ...any) bool {
	text, err := os.ReadFile(filepath.Join(string(c), name))
	if err != nil {
		return false
	}
	_, err = fmt.Sscan(string(text), numbers...)
	return err == nil
}
