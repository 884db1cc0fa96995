package consumer

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// userCode is the name prefix of the functions that call application code, such
// as enterRecord and entering.Revoked.
const userCode = "github.com/assignkit/assignkit/consumer.enter"

// composedCode is the name prefix of the functions in package callbacks that
// call application code.
const composedCode = "github.com/assignkit/assignkit/callbacks.enter"

// calledBack reports whether a handler or callback is on this goroutine's
// stack.
//
// Close then does not wait, because a handler or callback that closes its
// consumer would wait for itself.
func calledBack() bool {
	callers := make([]uintptr, 256)
	n := runtime.Callers(2, callers)
	for n == len(callers) { // the stack may have more frames
		callers = make([]uintptr, 2*n)
		n = runtime.Callers(2, callers)
	}

	frames := runtime.CallersFrames(callers[:n])
	for {
		frame, more := frames.Next()
		if strings.HasPrefix(frame.Function, userCode) || strings.HasPrefix(frame.Function, composedCode) {
			return true
		}
		if !more {
			return false
		}
	}
}

// errExited is the error of application code that called runtime.Goexit.
var errExited = guard.ErrExited

// failIfExited ends Run if application code has called runtime.Goexit. Before
// calling application code, set *err to errExited and defer failIfExited. A
// normal return then overwrites *err. failIfExited also applies checkNil to
// *err.
func (s *sink) failIfExited(offset int64, err *error) {
	if *err == errExited { //nolint:errorlint // a wrapped one was returned
		s.Stop()
		s.failRun(&HandlerError{Partition: s.At, Offset: offset, Err: *err}, 1)
	}
	*err = checkNil(*err)
}

// checkNil replaces a typed nil pointer in err with a configuration error.
// Calling the pointer's methods could panic, and the application probably meant
// to return nil.
func checkNil(err error) error {
	if v := reflect.ValueOf(err); err != nil && v.Kind() == reflect.Pointer && v.IsNil() {
		return misconfigured(fmt.Sprintf("the error is a nil %T; return an untyped nil", err))
	}
	return err
}

// enterRecord calls the handler for one record. It returns a panic as an error,
// and ends Run if the handler calls runtime.Goexit.
func enterRecord(s *sink, handle Handler, msg *Message) (err error) {
	// After a panic or Goexit, err keeps this value.
	err = errExited
	offset := msg.offset

	// This runs for every record, so it has only one deferred call, which does
	// nothing after a success.
	defer func() {
		if err == nil {
			return
		}
		panicked := recover()
		if panicked != nil {
			err = &strategy.PanicError{Value: panicked, Stack: debug.Stack()}
		}
		s.failIfExited(offset, &err)
	}()

	return handle(s.Handlers, msg)
}

// enterInline is like enterRecord, but calls any function. Use it on hot paths,
// where the extra goroutine of enterCode costs too much.
func enterInline(s *sink, offset int64, f func() error) (err error) {
	err = errExited
	// Recover runs first, so that failIfExited does not take a panic for
	// Goexit.
	defer s.failIfExited(offset, &err)
	defer guard.Recover(&err)
	return f()
}

func enterInterceptor(i sarama.ConsumerInterceptor, m *sarama.ConsumerMessage) (err error) {
	defer guard.Recover(&err)
	i.OnConsume(m)
	return nil
}

// entering wraps callbacks in methods that [calledBack] recognises on the
// stack.
type entering struct {
	callbacks.Callbacks
	unordered bool
	view      storeView
}

func (e entering) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	a.Unordered = e.unordered
	ctx = offsetstore.Attach(ctx, a, e.view)
	return e.Callbacks.Assigned(ctx, a)
}

func (e entering) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	return e.Callbacks.Revoked(ctx, r)
}

func (e entering) Lost(ctx context.Context, l *callbacks.Loss) error {
	return e.Callbacks.Lost(ctx, l)
}

// enteringPreparer wraps OnPrepare and OnDiscard so that [calledBack]
// recognises them. It returns a panic as an error.
type enteringPreparer struct{ callbacks.OnPrepare }

func (e enteringPreparer) Preparing(ctx context.Context, p *callbacks.Preparation) error {
	return enterCode(func() error { return e.OnPrepare.Preparing(ctx, p) })
}

func (e enteringPreparer) Discarded(ctx context.Context, p *callbacks.Preparation) error {
	return enterCode(func() error { return e.OnPrepare.Discarded(ctx, p) })
}

// enterCode calls f and returns its error. A panic is returned as an error, and
// a call to runtime.Goexit is returned as errExited. f runs on its own
// goroutine, so that runtime.Goexit does not end the caller's goroutine.
func enterCode(f func() error) error { return guard.Call(func() error { return enter(f) }) }

// enter calls f from a stack frame that [calledBack] recognises.
func enter(f func() error) error { return checkNil(f()) }
