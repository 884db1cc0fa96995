//go:build unix

package meter

import (
	"syscall"
	"time"
)

// processTime returns the CPU time of the process, or 0 if it is unknown.
func processTime() time.Duration {
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
