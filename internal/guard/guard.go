// Package guard calls an application's code, and turns a panic or a
// runtime.Goexit into an error. It also provides context timeouts that can be
// paused, reports slow calls, and lets a host postpone a callback.
package guard

import (
	"context"
	"errors"
	"runtime/debug"

	"github.com/assignkit/assignkit/strategy"
)

// ErrExited is the error of code that called runtime.Goexit, as t.FailNow does.
var ErrExited = errors.New("the function exited its goroutine without returning")

// Recover, when deferred, stores a panic in *err as a [*strategy.PanicError].
func Recover(err *error) {
	if v := recover(); v != nil {
		*err = &strategy.PanicError{Value: v, Stack: debug.Stack()}
	}
}

// Call returns f's error, its panic as a [*strategy.PanicError], or [ErrExited].
// It runs f on a goroutine of its own, and waits for it.
func Call(f func() error) error {
	err, done := ErrExited, make(chan struct{})
	go func() {
		defer close(done)
		defer Recover(&err)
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
		defer Recover(&r.err)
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
