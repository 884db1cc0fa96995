// Package wait has helpers for backoff and for synchronising goroutines.
package wait

import (
	"context"
	"sync"
	"time"
)

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Until polls the given condition until it is true. It returns false if ctx
// ends first.
func Until(ctx context.Context, reached func() bool) bool {
	for d := time.Millisecond; !reached(); d = min(2*d, 20*time.Millisecond) {
		if !Sleep(ctx, d) {
			return false
		}
	}
	return true
}

// Done returns a channel that is closed when all of g's goroutines have ended.
func Done(g *sync.WaitGroup) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		g.Wait()
		close(done)
	}()
	return done
}

// Closed reports whether c is closed.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// A Signal wakes one goroutine. Several pending notifications merge into one.
type Signal chan struct{}

// NewSignal returns a signal with no notification pending.
func NewSignal() Signal { return make(Signal, 1) }

// Notify wakes the signal's receiver. It never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}
