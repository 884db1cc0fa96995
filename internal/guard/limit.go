package guard

import (
	"context"
	"errors"
	"sync"
	"time"
)

// WithLimit is context.WithTimeoutCause, except that [Pause] moves the deadline.
// The cause must wrap context.DeadlineExceeded.
func WithLimit(parent context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	l := &limit{Context: ctx, done: make(chan struct{}), deadline: time.Now().Add(d)}
	l.outer, _ = parent.Value(limitKey{}).(*limit)
	l.timer = time.AfterFunc(d, func() { cancel(cause) })
	context.AfterFunc(ctx, l.end)
	return l, func() { cancel(nil) }
}

// Pause suspends all [WithLimit] timeouts of ctx until resume is first called.
func Pause(ctx context.Context) (resume func()) {
	l, _ := ctx.Value(limitKey{}).(*limit)
	l.pause(1)
	return sync.OnceFunc(func() { l.pause(-1) })
}

type limitKey struct{}

type limit struct {
	context.Context
	outer *limit // the enclosing WithLimit context, or nil
	// done is separate from the inner context's Done channel. That makes
	// derived contexts call this type's Err method.
	done  chan struct{}
	ended sync.Once

	mu       sync.Mutex
	timer    *time.Timer
	pauses   int
	deadline time.Time     // valid while the timer runs
	left     time.Duration // remaining time; valid while the timer is paused
}

func (l *limit) pause(by int) {
	for ; l != nil; l = l.outer {
		l.mu.Lock()
		if l.pauses == 0 {
			l.timer.Stop()
			l.left = time.Until(l.deadline)
		}
		l.pauses += by
		if l.pauses == 0 && l.Context.Err() == nil {
			l.deadline = time.Now().Add(l.left)
			l.timer.Reset(l.left)
		}
		l.mu.Unlock()
	}
}

func (l *limit) end() {
	l.ended.Do(func() {
		l.timer.Stop()
		close(l.done)
	})
}

func (l *limit) Done() <-chan struct{} { return l.done }

func (l *limit) Err() error {
	err := l.Context.Err()
	if err == nil {
		return nil
	}
	l.end()
	if errors.Is(context.Cause(l.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

func (l *limit) Deadline() (time.Time, bool) {
	l.mu.Lock()
	deadline := l.deadline
	if l.pauses > 0 {
		deadline = time.Now().Add(l.left)
	}
	l.mu.Unlock()
	if outer, ok := l.Context.Deadline(); ok && outer.Before(deadline) {
		return outer, true
	}
	return deadline, true
}

func (l *limit) Value(key any) any {
	if key == (limitKey{}) {
		return l
	}
	return l.Context.Value(key)
}
