// Package shutdown holds the phases and time limits of a consumer's shutdown.
package shutdown

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// Grace is how long the application's code has to return after its context was
// cancelled.
const Grace = time.Second

var (
	// ErrNotRunning is the result of a request that no event loop will serve.
	ErrNotRunning = errors.New("consumer: not running")
	// ErrUnclean says that shutdown abandoned unfinished work.
	ErrUnclean = errors.New("consumer: shutdown did not finish in time")
	// ErrTimeout is the cause of the contexts that the shutdown deadline ends.
	ErrTimeout = errors.New("consumer shutdown exceeded CloseTimeout")
)

// A State says how far a group member's shutdown has come. It is safe for
// concurrent use, but only the event loop calls Begin and Deadline.
type State struct {
	// Handlers ends with Run's context, or at the deadline.
	Handlers context.Context
	// Callbacks ends only at the deadline, so that OnRevoke and the last commit
	// outlive Run's context.
	Callbacks context.Context
	// Begun is closed when shutdown begins, and Hurry when half its time is up.
	Begun, Hurry chan struct{}
	// Workers counts the goroutines that Run waits for before it returns.
	Workers sync.WaitGroup

	timeout                         time.Duration
	deadline                        time.Time
	cancelHandlers, cancelCallbacks context.CancelCauseFunc
}

// New returns the state of a running member. The caller must call Release.
func New(ctx context.Context, timeout time.Duration) *State {
	s := &State{Begun: make(chan struct{}), Hurry: make(chan struct{}), timeout: timeout}
	s.Handlers, s.cancelHandlers = context.WithCancelCause(ctx)
	s.Callbacks, s.cancelCallbacks = context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(s.Callbacks, func() { s.cancelHandlers(context.Cause(s.Callbacks)) })
	return s
}

// Begin starts the clock. Later calls do nothing.
func (s *State) Begin() {
	if s.HasBegun() {
		return
	}
	s.deadline = time.Now().Add(s.timeout)
	close(s.Begun)
	half := time.AfterFunc(s.timeout/2, func() { close(s.Hurry) })
	all := time.AfterFunc(s.timeout, func() { s.cancelCallbacks(ErrTimeout) })
	context.AfterFunc(s.Callbacks, func() {
		half.Stop()
		all.Stop()
	})
}

// HasBegun reports whether Begin was called.
func (s *State) HasBegun() bool { return wait.Closed(s.Begun) }

// Deadline returns t, or the shutdown deadline if that is earlier.
func (s *State) Deadline(t time.Time) time.Time {
	if s.HasBegun() && s.deadline.Before(t) {
		return s.deadline
	}
	return t
}

// Overdue reports whether the deadline has passed.
func (s *State) Overdue() bool { return s.HasBegun() && !time.Now().Before(s.deadline) }

// CancelHandlers ends the handlers' context once the member has left.
func (s *State) CancelHandlers() { s.cancelHandlers(ErrNotRunning) }

// Release ends both contexts.
func (s *State) Release() {
	s.cancelHandlers(nil)
	s.cancelCallbacks(nil)
}

// AwaitCancelled gives handlers whose context has ended [Grace] to return.
func AwaitCancelled(done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-time.After(Grace):
		return errors.Join(ErrUnclean, errors.New("consumer: a handler did not return after its context was cancelled"))
	}
}
