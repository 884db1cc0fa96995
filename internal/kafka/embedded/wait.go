package embedded

import (
	"context"
	"time"
)

// Wait polls until condition is true. It returns a context error if ctx ends or
// a minute passes first.
func Wait(ctx context.Context, condition func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for !condition() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(5 * time.Millisecond):
		}
	}
	return nil
}
