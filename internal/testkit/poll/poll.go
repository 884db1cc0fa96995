// Package poll waits for a time or a condition, in programs that have no
// [testing.T].
package poll

import (
	"context"
	"fmt"
	"time"
)

// Sleep waits for d, or until ctx ends. If ctx has ended, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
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
