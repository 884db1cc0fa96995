// Package guard calls an application's code, and turns a panic or a
// runtime.Goexit into an error. It also provides context timeouts that can be
// paused, reports slow calls, and lets a host postpone a callback.
package guard

import (
	"context"
	"errors"
	"runtime/debug"

	"github.com/assignkit/assignkit/internal/task"
	"github.com/assignkit/assignkit/strategy"
)

// ErrExited is the error of code that called runtime.Goexit, as t.FailNow does.
var ErrExited = errors.New("the function exited its goroutine without returning")

// Recover stores a panic in *err as a [*strategy.PanicError]. Defer it.
func Recover(err *error) {
	if v := recover(); v != nil {
		*err = &strategy.PanicError{Value: v, Stack: debug.Stack()}
	}
}

// Call returns f's error, its panic as a [*strategy.PanicError], or [ErrExited].
// It runs f on a goroutine of its own, and waits for it.
func Call(f func() error) error {
	_, err := Await(context.Background(), func() (any, error) { return nil, f() })
	return err
}

// Await is like [Call], but abandons f's goroutine once ctx is done.
func Await[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	t := task.Start(ErrExited, func() (_ T, err error) {
		defer Recover(&err)
		return f()
	})
	if !t.Wait(ctx.Done()) {
		return none, ctx.Err()
	}
	return t.Value, t.Err
}
