// Package guard calls an application's code, and turns a panic or a
// runtime.Goexit into an error. It also provides context timeouts that can be
// paused.
package guard

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// ErrExited is the error of code that called runtime.Goexit, as t.FailNow does.
var ErrExited = errors.New("the function exited its goroutine without returning")

// Call returns f's error, its panic as a [*strategy.PanicError], or [ErrExited].
// It runs f on a goroutine of its own, and waits for it.
func Call(f func() error) error {
	err, done := ErrExited, make(chan struct{})
	go func() {
		defer close(done)
		defer strategy.Recover(&err)
		err = f()
	}()
	<-done
	return err
}

// Await is like [Call], but abandons f's goroutine once ctx is done.
func Await[T any](ctx context.Context, f func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		r := result{err: ErrExited}
		defer func() { done <- r }()
		defer strategy.Recover(&r.err)
		r.value, r.err = f()
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}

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
