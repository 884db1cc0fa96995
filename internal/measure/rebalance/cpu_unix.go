//go:build unix

package main

import (
	"syscall"
	"time"
)

// processorTime returns the user and system time that this process has used.
func processorTime() (time.Duration, error) {
	var r syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &r)
	return time.Duration(r.Utime.Nano() + r.Stime.Nano()), err
}
