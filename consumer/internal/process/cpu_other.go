//go:build !unix

package process

import "time"

// CPUTime returns 0, as the CPU time is unknown on this system.
func CPUTime() time.Duration { return 0 }
