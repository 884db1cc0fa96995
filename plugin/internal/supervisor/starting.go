package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/delay"
	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/plugin/internal/logs"
)

// An attempt is one try at starting the plugin. Several callers may wait for
// it. They may read err once done is closed.
type attempt struct {
	image *image
	out   *logs.Output
	done  chan struct{} // closed when the attempt finishes
	err   error         // nil if the start succeeded or callers should retry
}

// acquire returns the running process. If necessary, it starts the process and
// waits until it is ready or ctx ends. The caller must release the process.
func (s *Supervisor) acquire(ctx context.Context) (*instance, error) {
	for {
		if err := ctx.Err(); err != nil {
			return nil, s.fail("start", err)
		}
		proc, pending, err := s.enter(ctx)
		if err != nil || proc != nil {
			return proc, err
		}

		// The start runs in the background, and continues if this caller gives
		// up. Once it has succeeded, the next iteration takes the process.
		select {
		case <-pending.done:
			if pending.err != nil {
				return nil, pending.err
			}
		case <-ctx.Done():
			err := fmt.Errorf("it was not ready yet: %w", ctx.Err())
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				err = fmt.Errorf("%w: %w", pluginerr.ErrUnresponsive, err)
			}
			return nil, s.failQuoting("start", err, pending.out)
		}
	}
}

// awaitStart is like acquire, for a caller that needs no process yet.
func (s *Supervisor) awaitStart(ctx context.Context) error {
	proc, err := s.acquire(ctx)
	if err == nil {
		s.release(proc)
	}
	return err
}

// failsToStart reports whether the last start of the version that ctx pins has
// failed.
func (s *Supervisor) failsToStart(ctx context.Context) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	img := s.imageFor(ctx)
	return img != nil && img.current == nil && img.backoff.failures > 0 && errors.Is(img.cause, pluginerr.ErrStart)
}

// enter returns the running process, and counts the caller as a call in flight.
// If there is no process, it returns a start attempt to wait for. Both happen
// under one lock, so callers share one attempt, and a process that they have
// got is not stopped under them by an upgrade.
func (s *Supervisor) enter(ctx context.Context) (*instance, *attempt, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.closed.Err() != nil {
		return nil, nil, s.fail("start", pluginerr.ErrClosed)
	}
	img := s.imageFor(ctx)
	if img == nil {
		return nil, nil, s.fail("start", s.gone) // the plugin has left the lock file
	}

	if img.current != nil {
		img.current.calls++
		return img.current, nil, nil
	}

	if img.starting == nil {
		// Fail at once, so that the caller can use its fallback, and a plugin
		// in a crash loop is not started for every call.
		if left := img.backoff.left(time.Now()); left > 0 {
			return nil, nil, s.fail("start", fmt.Errorf("%w by %s after %d failures; the last one was: %w",
				pluginerr.ErrBackoff, left.Round(time.Millisecond), img.backoff.failures, img.cause))
		}

		pending := &attempt{image: img, done: make(chan struct{}), out: logs.NewOutput(s.log, &s.limiter)}
		img.starting = pending
		s.tasks.Go(func() { s.attempt(pending) })
	}
	return nil, img.starting, nil
}

// attempt starts a process, records the outcome and wakes the waiting callers.
func (s *Supervisor) attempt(pending *attempt) {
	proc, err := s.start(s.closed, "start", pending.image, pending.out)
	if errors.Is(err, pluginerr.ErrChanged) && s.relock != nil {
		// The executable does not match its lock file entry. A deployment may
		// have replaced both, so reread the lock file and upgrade.
		relockErr := s.relock(s.closed)
		err = cmp.Or(relockErr, err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	pending.image.starting = nil
	switch {
	case s.closed.Err() != nil:
		pending.err = s.fail("start", pluginerr.ErrClosed)
	case !s.inUse(pending.image):
		// The plugin was upgraded during the start, so waiting callers retry.
	case err != nil:
		pending.err = err
		s.recordFailure(pending.image, err, &pending.image.backoff)

		// Later errors quote the cause, and name the plugin and operation
		// themselves.
		pending.image.cause = errors.Unwrap(err)
	default:
		s.adopt(proc)
		proc = nil
	}

	// A process that started but was not adopted is no longer wanted.
	if proc != nil {
		s.discard(proc)
	}

	// If an upgrade has ended this version, remove its copy of the executable.
	// That had to wait for this start.
	s.dropUnused(pending.image)
	close(pending.done)
}

// start starts a process from a verified copy of the executable, and checks
// that it describes itself as expected; see [image.check]. The caller must
// adopt or discard it. ctx must be cancelled when the supervisor closes.
func (s *Supervisor) start(ctx context.Context, op string, img *image, out *logs.Output) (*instance, error) {
	// Statistics and callers tell failures apart by their sentinel errors, such
	// as the refusals: the executable is missing or may not run. An error that
	// has none, as from copying the file, counts as a failed start.
	params, err := img.launch(ctx)
	if err != nil && !isAny(err, refusals...) && !isAny(err, pluginerr.ErrStart, pluginerr.ErrClosed) {
		err = fmt.Errorf("%w: %w", pluginerr.ErrStart, err)
	}
	if err != nil {
		return nil, s.fail(op, err)
	}

	params.Output = out
	params.Tasks = &s.tasks
	params.Timeout = max(params.Timeout, s.leastStartTimeout())
	started, err := s.StartProcess(ctx, params)
	if err == nil {
		proc := &instance{Process: started, image: img}
		err = img.check(proc.Described)
		if err == nil {
			s.log.Info("plugin started", "version", proc.Described.GetVersion(), "pid", proc.ID())
			return proc, nil
		}
		s.discard(proc)
	} else if ctx.Err() != nil {
		err = fmt.Errorf("%w: it was not ready yet: %w", pluginerr.ErrStart, ctx.Err())
	}

	return nil, s.failQuoting(op, err, out)
}

// ExtendStartTimeout lets the plugin take at least as long to start as a call
// with this timeout may take.
func (s *Supervisor) ExtendStartTimeout(call time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longestCall = max(s.longestCall, call)
}

func (s *Supervisor) leastStartTimeout() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.longestCall
}

// discard kills a process that never became the current process. It has no
// goroutine that watches its exit, so its cleanup starts here.
func (s *Supervisor) discard(proc *instance) {
	proc.Kill()
	s.tasks.Go(proc.CleanUp)
}

// restartLater starts a process in the background after the backoff delay. The
// caller holds s.mu.
//
// Starting the process during the next call could exceed that call's deadline.
// That is worst for the broker-side assignor in java/, which runs plugins
// through assignctl. The broker asks it again only when the group or its topics
// change.
func (s *Supervisor) restartLater(img *image) {
	// keepRunning is false until the plugin has run, or Start or StartSupplier
	// was called. Until then, only a call starts it. One loop serves each
	// version, and a closed supervisor takes no new tasks.
	if !s.keepRunning || img.restarting || s.closed.Err() != nil {
		return
	}

	img.restarting = true
	s.tasks.Go(func() {
		for s.awaitRestart(img) {
			err := s.awaitStart(s.pin(s.closed, img.version()))

			// ErrBackoff only means that another failure has extended the
			// delay.
			if err != nil && s.closed.Err() == nil && !errors.Is(err, pluginerr.ErrBackoff) {
				s.log.Warn("restarting the plugin failed; retrying", "error", err)
			}
		}
	})
}

// awaitRestart waits for the backoff. It reports false if no process is needed.
func (s *Supervisor) awaitRestart(img *image) bool {
	// Decide and update the flag under one lock. A failure in between would
	// otherwise rely on a restart loop that is about to end.
	s.mu.Lock()
	needed := img.current == nil && s.inUse(img) && s.closed.Err() == nil
	img.restarting = needed
	left := img.backoff.left(time.Now())
	s.mu.Unlock()
	return needed && wait.Sleep(s.closed, left)
}

// The minimum and maximum restart delays. A restart is delayed only after two
// or more consecutive failures.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// backoff decides when a failed plugin may restart. The caller supplies the
// time.
//
// The first failure after a response causes no delay, so a killed plugin can
// serve the next call. After further failures, the delay doubles up to
// maxBackoff.
type backoff struct {
	failures int
	until    time.Time
}

// failed notes that the plugin crashed, hung or did not start.
func (b *backoff) failed(now time.Time) {
	b.failures++
	b.until = now.Add(backoffDelay(b.failures))
}

// answered resets the backoff after a response.
func (b *backoff) answered() { *b = backoff{} }

// left returns the remaining restart delay.
func (b *backoff) left(now time.Time) time.Duration { return max(0, b.until.Sub(now)) }

// backoffDelay returns the restart delay after consecutive failures.
func backoffDelay(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	return delay.Doubled(minBackoff, maxBackoff, failures-2)
}
