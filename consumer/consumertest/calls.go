package consumertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// errHung means that a call did not return.
var errHung = errors.New("hung")

// A panicError reports a panic or runtime.Goexit in the application.
type panicError struct{ text string }

func (e *panicError) Error() string { return e.text }

// run calls f on a new goroutine. The channel receives f's result or a
// [*panicError].
func run(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() {
		err := error(&panicError{"exited its goroutine, for example through t.FailNow"})
		defer func() {
			if v := recover(); v != nil {
				err = &panicError{fmt.Sprintf("panicked: %v%s", v, origin())}
			}
			result <- err
		}()
		err = f()
	}()
	return result
}

// origin returns the source location of the panic being recovered.
func origin() string {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for panicked := false; ; {
		frame, more := frames.Next()
		inRuntime := strings.HasPrefix(frame.Function, "runtime.")
		if panicked && !inRuntime {
			return fmt.Sprintf(", in %s (%s:%d)", frame.Function, frame.File, frame.Line)
		}
		panicked = panicked || inRuntime && strings.Contains(frame.Function, "panic")
		if !more {
			return ""
		}
	}
}

// The constant moment is how long a callback runs before the test ends its
// context.
const moment = 50 * time.Microsecond

// callback calls f, with a context that ends as step.ends specifies. Meanwhile,
// it handles records of the other partitions. It returns f's error, a
// [*panicError], errHung, or errReported if the handler failed.
func (h *history) callback(step *step, f func(context.Context) error) error {
	// Read the clock before WithTimeout, so that the deadline is never earlier
	// than began + timeout.
	began := time.Now()
	ctx, interrupt := context.WithCancelCause(context.Background())
	defer interrupt(nil)

	timeout := h.patience
	switch step.ends {
	case lives:
	case endedBefore:
		interrupt(step.cause)
	case endsInCall:
		time.AfterFunc(moment, func() { interrupt(step.cause) })
	case timesOut:
		timeout = moment
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	// A real consumer keeps delivering the other partitions during a callback.
	staying := without(h.host.delivering(), step.parts)
	result := run(func() error { return f(ctx) })
	handled := make(chan error, 1)
	go func() { handled <- h.handle(staying) }()

	err := h.await(result, began, step)
	if errors.Is(err, errHung) {
		return err
	}
	if failed := <-handled; failed != nil {
		return failed
	}
	return err
}

// await waits for a callback, with a grace period after its context ends.
func (h *history) await(result <-chan error, began time.Time, s *step) error {
	limit := 2 * h.patience
	if s.ends != lives {
		limit = h.patience
		if s.kind == prepare {
			limit /= 5 // 1 s by default, which is how long a real consumer waits for OnPrepare
		}
	}
	select {
	case err := <-result:
		if s.ends == lives && time.Since(began) >= h.patience {
			h.fault(ruleReturns, "%s returned only after its %v deadline", s.kind, h.patience)
			h.hang() // count the slow call as hung, so that no further calls are made
			return errHung
		}
		return err
	case <-time.After(limit):
		h.hang()
		if s.ends == lives {
			h.fault(ruleReturns, "%s did not return after its %v deadline", s.kind, h.patience)
		} else {
			h.fault(ruleContext, "%s did not return within %v after its context ended", s.kind, limit)
		}
		return errHung
	}
}

// handle handles one record of each partition, concurrently.
func (h *history) handle(parts []strategy.TopicPartition) error {
	errs := make([]error, len(parts))
	var working sync.WaitGroup
	for i, p := range parts {
		working.Go(func() { errs[i] = h.handleOne(p) })
	}
	working.Wait()
	return cmp.Or(errs...)
}

// errReported means that the failure is already recorded as a fault.
var errReported = errors.New("reported")

// bounded calls one of the Subject's hooks with a timeout. The first argument
// is the hook's name, for fault reports. After an error, f may still be
// running, so do not read its results.
func (h *history) bounded(what string, f func() error) error {
	select {
	case err := <-run(f):
		switch _, panicked := errors.AsType[*panicError](err); {
		case err == nil:
			return nil
		case panicked:
			h.fault(rulePanics, "%s %v", what, err)
		default:
			h.fault(ruleErrors, "%s failed: %v", what, err)
		}
		return errReported
	case <-time.After(h.patience):
		h.hang()
		h.fault(ruleReturns, "%s did not return within %v", what, h.patience)
		return errHung
	}
}

// handleOne handles a partition's next record.
func (h *history) handleOne(p strategy.TopicPartition) error {
	offset, done := h.host.work(p)
	if h.subject.Handle != nil {
		err := h.bounded(fmt.Sprintf("the handler of %s at offset %d", name(p), offset), func() error { return h.subject.Handle(p, offset) })
		if err != nil {
			return err
		}
	}
	done()
	return nil
}
