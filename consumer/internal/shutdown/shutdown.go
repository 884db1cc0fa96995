// Package shutdown holds the phases, time limits and failures of a consumer's
// shutdown.
//
// Handing partitions over to other members must end within a third of
// CloseTimeout, and so must OnAssign. Handlers must return within half of
// CloseTimeout. The last sixth of the timeout is reserved for leaving the
// group. Commits, OnRevoke and OnLost share the time before that; see
// [State.Step].
//
// A hand-over to a successor may take two thirds; see [State.ExtendHandOver].
package shutdown

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
)

// Grace is how long the application's code has to return after its context was
// cancelled.
const Grace = time.Second

var (
	// ErrNotRunning is returned for a request when the event loop is not
	// running.
	ErrNotRunning = errors.New("consumer: not running")
	// ErrUnclean means that shutdown abandoned unfinished work.
	ErrUnclean = errors.New("consumer: shutdown did not finish in time")
	// ErrTimeout is the cancellation cause of contexts that time out during
	// shutdown.
	ErrTimeout = errors.New("a step of shutdown exceeded its share of CloseTimeout")
)

// A State tracks the progress of a group member's shutdown. It is safe for
// concurrent use, but only the event loop calls Begin and the methods for the
// hand-over.
type State struct {
	// The Handlers context ends with Run's context, or at the shutdown
	// deadline.
	Handlers context.Context
	// The Callbacks context ends only at the shutdown deadline, so that
	// OnRevoke and the last commit outlive Run's context.
	Callbacks context.Context
	// Begun is closed when shutdown begins. Hurry is closed when the handlers'
	// share of the timeout has passed.
	Begun, Hurry chan struct{}
	// Workers counts the goroutines that Run waits for before it returns.
	Workers sync.WaitGroup

	timeout, leaving                time.Duration
	deadline                        time.Time
	hurry                           *time.Timer
	extended                        bool
	cancelHandlers, cancelCallbacks context.CancelCauseFunc

	mu       sync.Mutex
	failures []error
}

// A share holds the shutdown deadline of one step. Callback contexts carry it
// under shareKey.
type share struct {
	state *State
	end   func() time.Time // returns the step's deadline; valid only after shutdown has begun
}

type shareKey struct{}

// New returns the state of a running member. The leaving parameter is the part
// of the timeout that is reserved for leaving the group. The caller must call
// Release.
func New(ctx context.Context, timeout, leaving time.Duration) *State {
	s := &State{Begun: make(chan struct{}), Hurry: make(chan struct{}), timeout: timeout, leaving: leaving}
	s.Handlers, s.cancelHandlers = context.WithCancelCause(ctx)
	ctx = context.WithValue(context.WithoutCancel(ctx), shareKey{}, share{s, s.leaveBy})
	s.Callbacks, s.cancelCallbacks = context.WithCancelCause(ctx)
	context.AfterFunc(s.Callbacks, func() { s.cancelHandlers(context.Cause(s.Callbacks)) })
	return s
}

// Begin starts the shutdown timeout. Later calls do nothing.
func (s *State) Begin() {
	if s.HasBegun() {
		return
	}
	s.deadline = time.Now().Add(s.timeout)
	close(s.Begun)

	s.hurry = time.AfterFunc(s.timeout/2, func() { close(s.Hurry) })
	all := time.AfterFunc(s.timeout, func() { s.cancelCallbacks(ErrTimeout) })
	context.AfterFunc(s.Callbacks, func() {
		s.hurry.Stop()
		all.Stop()
	})
}

// ExtendHandOver keeps Hurry open until EndHandOver, as the member is still
// working. It does nothing before shutdown.
func (s *State) ExtendHandOver() {
	if s.HasBegun() && !s.extended {
		s.extended = s.hurry.Stop()
	}
}

// EndHandOver ends an extension. Handlers get at least a third of the time
// until the member must leave, as they do after the longest ordinary hand-over.
func (s *State) EndHandOver() {
	if s.extended {
		s.extended = false
		s.hurry.Reset(max(time.Until(s.deadline)-s.timeout/2, time.Until(s.leaveBy())/3))
	}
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

// leaveBy returns when shutdown must start to leave the group.
func (s *State) leaveBy() time.Time { return s.deadline.Add(-s.leaving) }

// Step returns the context for an operation, such as a commit, that may begin
// before shutdown does. During shutdown, the last operation may run until the
// member must start to leave the group. Any other operation gets half of the
// time until then, so that later operations have time too.
func (s *State) Step(ctx context.Context, last bool) (context.Context, context.CancelFunc) {
	if last {
		return s.limit(ctx, s.leaveBy)
	}
	return s.limit(ctx, func() time.Time { return partway(s.leaveBy(), 0.5) })
}

// Assigning returns the context for taking over newly assigned partitions. The
// context ends after a third of the shutdown timeout, because no partition can
// be revoked while an assignment is being applied.
func (s *State) Assigning(ctx context.Context) (context.Context, context.CancelFunc) {
	return s.limit(ctx, func() time.Time { return s.deadline.Add(-s.timeout * 2 / 3) })
}

// Cleanup returns the context for work that may go on after the member has left
// the group. It ends just before the deadline, so that the work can return.
func (s *State) Cleanup(ctx context.Context) (context.Context, context.CancelFunc) {
	return s.limit(ctx, func() time.Time { return s.deadline.Add(-min(Grace, s.timeout/12)) })
}

// Part derives a context that gets a fraction of a callback context's remaining
// time. If shutdown later shortens the callback's deadline, the derived context
// is shortened too.
func Part(ctx context.Context, fraction float64) (context.Context, context.CancelFunc) {
	deadline, limited := ctx.Deadline()
	s := ctx.Value(shareKey{}).(share)
	ctx, cancelShare := s.state.limit(ctx, func() time.Time { return partway(s.end(), fraction) })
	if !limited {
		return ctx, cancelShare
	}
	ctx, cancelDeadline := context.WithDeadline(ctx, partway(deadline, fraction))
	return ctx, func() { cancelDeadline(); cancelShare() }
}

func partway(end time.Time, fraction float64) time.Time {
	return time.Now().Add(time.Duration(float64(time.Until(end)) * fraction))
}

// limit returns a context with the deadline end(). It calls end only once
// shutdown has begun.
func (s *State) limit(ctx context.Context, end func() time.Time) (context.Context, context.CancelFunc) {
	end = sync.OnceValue(end)
	ctx = context.WithValue(ctx, shareKey{}, share{s, end})
	if s.HasBegun() {
		return context.WithDeadlineCause(ctx, end(), ErrTimeout)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-s.Begun:
			if wait.Sleep(ctx, time.Until(end())) {
				cancel(ErrTimeout)
			}
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// Report adds an error to Run's result if shutdown has begun.
func (s *State) Report(err error) {
	if s.HasBegun() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.failures = append(s.failures, err)
	}
}

// Of returns the shutdown state stored in a callback's context.
func Of(ctx context.Context) *State { return ctx.Value(shareKey{}).(share).state }

// Err joins the reported errors.
func (s *State) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.failures...)
}

// Overdue reports whether the deadline has passed.
func (s *State) Overdue() bool { return s.HasBegun() && !time.Now().Before(s.deadline) }

// CancelHandlers cancels the handlers' context after the member has left the
// group.
func (s *State) CancelHandlers() { s.cancelHandlers(ErrNotRunning) }

// Release cancels the Handlers and Callbacks contexts.
func (s *State) Release() {
	s.cancelHandlers(nil)
	s.cancelCallbacks(nil)
}

// AwaitWorkers waits for the goroutines in s.Workers. It waits at most for
// [Grace], or until the shutdown deadline if that is sooner.
func (s *State) AwaitWorkers() error {
	const least = 20 * time.Millisecond // minimum wait, for goroutines that are about to end
	return AwaitWithin(wait.Done(&s.Workers), max(time.Until(s.Deadline(time.Now().Add(Grace))), least))
}

// Await waits until ended is closed. It returns ctx's error if ctx ends first.
func Await(ctx context.Context, ended <-chan struct{}) error {
	select {
	case <-ended:
	case <-ctx.Done():
	}
	if wait.Closed(ended) {
		return nil
	}
	return ctx.Err()
}

// AwaitWithin waits at most for limit until cancelled handlers have returned.
func AwaitWithin(done <-chan struct{}, limit time.Duration) error {
	select {
	case <-done:
		return nil
	case <-time.After(limit):
		return errors.Join(ErrUnclean, errors.New("consumer: a handler did not return after its context was cancelled"))
	}
}
