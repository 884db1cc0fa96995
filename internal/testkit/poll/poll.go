// Package poll waits for a time or a condition, in tests and in benchmark
// programs.
package poll

import (
	"context"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
)

// Sleep waits for d, or until ctx ends. If ctx has ended, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	wait.Sleep(ctx, d)
	return context.Cause(ctx)
}

// Until checks a condition at an interval, until it holds. If ctx ends first,
// the error is "waiting until <what>: <cause>".
func Until(ctx context.Context, interval time.Duration, what string, holds func() bool) error {
	for !holds() {
		if err := Sleep(ctx, interval); err != nil {
			return fmt.Errorf("waiting until %s: %w", what, err)
		}
	}
	return nil
}

// Within checks a condition at an interval, and reports whether it came to hold
// within the limit. It suits tests, which word their own failure. A check always
// follows a sleep, so a stalled machine does not hide a success.
func Within(limit, interval time.Duration, holds func() bool) bool {
	deadline := time.Now().Add(limit)
	for !holds() {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(interval)
	}
	return true
}
