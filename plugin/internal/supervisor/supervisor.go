package supervisor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/plugin/internal/logs"
	"github.com/assignkit/assignkit/plugin/internal/private"
	"github.com/assignkit/assignkit/plugin/internal/process"
	"github.com/assignkit/assignkit/plugin/internal/wire"
)

// cleanupTimeout limits how long [Supervisor.Close] waits for a process that
// cannot be reaped.
const cleanupTimeout = 2 * time.Second

// Config has the settings of plugin.Config that a supervisor needs, with their
// defaults applied.
type Config struct {
	StartTimeout  time.Duration
	CallTimeout   time.Duration
	NoticeTimeout time.Duration
	Memory        int64 // in bytes, 0 for no limit
	Private       *private.Folder
	Logger        *slog.Logger

	// NewError creates the error of every failed operation, which is a
	// *plugin.Error. It must unwrap to cause.
	NewError func(plugin, op string, cause error, output string) error
}

// A Supervisor starts a plugin's process on first use and restarts it after a
// crash. No caller waits beyond its context. Its goroutines start processes,
// wait for their exit and clean up. It is safe for concurrent use.
type Supervisor struct {
	// StartProcess starts a process and waits until it is ready. Tests replace
	// it.
	StartProcess func(context.Context, *process.Launch) (*process.Process, error)

	cfg     Config
	name    string
	log     *slog.Logger
	limiter logs.RateLimiter
	// relock, if set, rereads the lock file and upgrades the plugin if its
	// entry has changed. Its errors are like those of [Config.NewError].
	relock func(context.Context) error

	// closed is cancelled under mu when the supervisor closes, which aborts
	// starts in progress. Close then waits for tasks. So add a task only under
	// mu while closed has not ended, or from another task.
	closed context.Context
	end    context.CancelFunc
	tasks  sync.WaitGroup

	// mu guards the fields below, and the marked fields of images and
	// instances. It is never held during a call of the plugin or file I/O.
	mu       sync.Mutex
	image    *image             // the latest version; nil if the plugin may no longer run
	replaced []*image           // the earlier versions that clients keep, oldest first
	keepers  map[*keeper]bool   // the calls of Keep that are not released
	gone     error              // why the plugin may no longer run; set if image is nil
	refused  error              // why the last reload could not upgrade the plugin; nil after an upgrade
	running  map[*instance]bool // all live processes, including those that an upgrade replaced
	stats    Stats

	keepRunning bool // restart in the background, as the plugin has run or Start was called
	// longestCall is the longest call timeout that any specification sets for
	// this plugin. The start timeout is at least this long.
	longestCall time.Duration
}

// An instance is a process with the supervisor's record of it. It gets new
// calls only while it is its image's current one, and never becomes that again.
type instance struct {
	*process.Process
	image *image

	// Guarded by the supervisor's mutex.
	adopted    time.Time // when it became the current process
	calls      int       // the number of calls in flight
	retired    bool      // stop the process once no call is in flight
	unreported error     // exit cause that has not been reported yet
}

// New returns the supervisor of a locked plugin, and starts nothing. It calls
// relock if the executable at path does not match entry.
func New(cfg Config, path string, entry *pluginfile.Locked, relock func(context.Context) error) *Supervisor {
	s := newSupervisor(cfg, entry.Name, lockedImage(cfg, path, entry))
	s.relock = relock
	return s
}

func newSupervisor(cfg Config, name string, img *image) *Supervisor {
	s := &Supervisor{
		StartProcess: process.Start,
		cfg:          cfg,
		name:         name,
		log:          cfg.Logger.With(slog.String("plugin", name)),
		image:        img,
		keepers:      map[*keeper]bool{},
		running:      map[*instance]bool{},
	}
	s.closed, s.end = context.WithCancel(context.Background())
	return s
}

// call runs rpc against the version that ctx pins. If the process has died, it
// retries once with a new process.
func (s *Supervisor) call(ctx context.Context, op string, rpc func(context.Context, wire.Client) error) error {
	return s.callWithin(ctx, 0, op, rpc)
}

// callHook is like call, for UserData and OnAssignment. Its time limit begins
// once a process runs, so that a slow start does not use it up.
//
// Timeouts of hooks delay only further hooks, not the restart. Assign follows
// UserData at once, and may well be healthy.
func (s *Supervisor) callHook(
	ctx context.Context, limit time.Duration, op string, rpc func(context.Context, wire.Client) error,
) error {
	var hookBackoff backoff
	s.mu.Lock()
	if img := s.imageFor(ctx); img != nil {
		hookBackoff = img.hookBackoff
	}
	s.mu.Unlock()

	// Hooks that keep timing out would cost the whole limit each time, and a
	// simulated rebalance calls them for every member.
	if left := hookBackoff.left(time.Now()); left > 0 {
		return s.fail(op, fmt.Errorf("%w: its UserData and OnAssignment calls are skipped for %s after %d timeouts",
			pluginerr.ErrUnresponsive, left.Round(time.Millisecond), hookBackoff.failures))
	}
	return s.callWithin(ctx, limit, op, rpc)
}

// callWithin implements call and callHook. Only a hook has a limit other than
// 0. It applies to each attempt.
func (s *Supervisor) callWithin(
	ctx context.Context, limit time.Duration, op string, rpc func(context.Context, wire.Client) error,
) error {
	if err := ctx.Err(); err != nil {
		return s.fail(op, err)
	}

	var crash error // set if the first process crashed
	var crashOutput string
	for {
		proc, err := s.acquire(ctx)
		switch {
		case err != nil && crash != nil && !errors.Is(err, pluginerr.ErrClosed):
			return crash // the crash explains more than the failed restart
		case err != nil:
			return err
		}

		hook := limit != 0
		callCtx, cancel := ctx, func() {}
		if hook {
			callCtx, cancel = context.WithTimeout(ctx, limit)
		}
		err = s.ask(callCtx, proc, op, hook, rpc)
		cancel()

		// The caller gets no error, so only the log shows the crash.
		if err == nil && crash != nil {
			s.log.Warn("plugin crashed; the retry succeeded",
				"op", op, "cause", errors.Unwrap(crash), "wrote", crashOutput)
		}

		// Only a crash is retried. It may be no fault of this call, as when the
		// process was killed for another that hung. A request that itself
		// crashes the plugin would do so for ever, so one retry is all.
		if crash != nil || !errors.Is(err, pluginerr.ErrCrashed) || ctx.Err() != nil {
			return err
		}
		crash = err
		crashOutput = proc.Output.Last()
	}
}

// ask runs rpc on an acquired process, and then releases the process. It has
// the process replaced if the call leaves it busy or unusable.
func (s *Supervisor) ask(
	ctx context.Context, proc *instance, op string, hook bool, rpc func(context.Context, wire.Client) error,
) error {
	err := rpc(ctx, proc.Client)
	if err == nil {
		s.recordResponse(proc)
		return nil
	}

	verdict, cause := proc.ClassifyFailure(ctx, err)
	switch verdict {
	case process.Answered: // the response is an error
		s.recordResponse(proc)
		return s.fail(op, cause)
	case process.Abandoned:
		// The caller has cancelled, which is no failure of the plugin. But the
		// process may keep working on that call indefinitely.
		s.recycle(proc)
		s.release(proc)
		return s.fail(op, cause)
	}

	// The process is unusable. A hook's timeout delays only further hooks; see
	// [Supervisor.callHook].
	delay := &proc.image.backoff
	if hook && errors.Is(cause, pluginerr.ErrUnresponsive) {
		delay = &proc.image.hookBackoff
	}
	s.markLost(proc, cause, delay)

	// Kill it and wait for its last output, which the error quotes.
	proc.Finish(ctx)
	s.release(proc)
	return s.failQuoting(op, cause, proc.Output)
}

// dropUnused removes the private copy of an executable if no current or future
// process needs it. The caller holds s.mu. If the supervisor may be closed, the
// caller must be one of s.tasks, as this adds another.
func (s *Supervisor) dropUnused(img *image) {
	if s.inUse(img) || img.starting != nil {
		return
	}

	// A retired process may still be finishing its calls. Its exit leads here
	// again.
	for proc := range s.running {
		if proc.image == img {
			return
		}
	}

	// File I/O must not hold s.mu.
	s.tasks.Go(img.drop)
}

// adopt makes proc its version's current process. The caller holds s.mu.
func (s *Supervisor) adopt(proc *instance) {
	proc.image.current = proc
	proc.adopted = time.Now()
	s.running[proc] = true
	s.keepRunning = true

	s.stats.Starts++

	// The statistics name the latest version, even if a kept one restarts.
	if proc.image == s.image {
		s.stats.Version = proc.Described.GetVersion()
	}

	// Watch for the exit, so that a crash between calls also causes a restart.
	s.tasks.Go(func() {
		<-proc.Exited()
		s.markLost(proc, nil, &proc.image.backoff)
		s.reportEnd(proc)
		proc.CleanUp()

		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.running, proc)
		s.dropUnused(proc.image)
	})
}

// retire ends a version that is no longer in use. Its process stops once its
// calls have finished. The rules of [Supervisor.dropUnused] apply.
func (s *Supervisor) retire(img *image) {
	if proc := img.current; proc != nil {
		img.current = nil
		proc.retired = true
		if proc.calls == 0 {
			go proc.Stop()
		}
	}
	s.dropUnused(img)
}

// release ends a call on an acquired process. A retired process stops after its
// last call.
func (s *Supervisor) release(proc *instance) {
	s.mu.Lock()
	proc.calls--
	if proc.calls == 0 && proc.retired {
		go proc.Stop()
	}
	s.mu.Unlock()

	// The report of an exit may have been waiting for this call to end.
	s.reportEnd(proc)
}

// reportEnd logs a process's unexpected exit. It logs nothing if a call has
// reported the exit, or is in flight and may still report it.
func (s *Supervisor) reportEnd(proc *instance) {
	s.mu.Lock()
	cause := proc.unreported
	if cause == nil || proc.calls > 0 {
		s.mu.Unlock()
		return
	}
	proc.unreported = nil
	s.mu.Unlock()

	s.log.Warn("plugin exited; restarting it", "cause", cause, "wrote", proc.Output.Last())
}

// recordResponse releases a process that has responded, and resets its
// backoffs.
func (s *Supervisor) recordResponse(proc *instance) {
	s.release(proc)

	s.mu.Lock()
	defer s.mu.Unlock()
	proc.image.backoff.answered()
	proc.image.hookBackoff.answered()
	s.stats.Answers++
}

// markLost marks a process as unusable. cause is the error of the call that
// detected the failure, or nil if the process exited. An exit is logged unless
// a call reports it. The failure counts toward delay.
func (s *Supervisor) markLost(proc *instance, cause error, delay *backoff) {
	s.mu.Lock()
	defer s.mu.Unlock()

	// The call's error reports the failure, even if the exit was noticed first.
	if cause != nil {
		proc.unreported = nil
	}

	// Several calls and the exit watcher can notice one failure, which counts
	// only once. The exit of a retired process does not count at all.
	if proc.image.current != proc {
		return
	}
	proc.image.current = nil

	if cause == nil {
		cause = fmt.Errorf("%w: %s", pluginerr.ErrCrashed, proc.ExitStatus())
		proc.unreported = cause
		if proc.calls == 0 && time.Since(proc.adopted) > maxBackoff {
			proc.image.backoff = backoff{} // a process that ran this long is not in a crash loop
		}
	}
	s.recordFailure(proc.image, cause, delay)
}

// hasCrashed reports whether a process was lost in a crash.
func (s *Supervisor) hasCrashed(proc *instance) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return proc.image.current != proc && errors.Is(proc.image.cause, pluginerr.ErrCrashed)
}

// recordFailure counts a failure in the statistics and toward delay, which is
// one of img's two backoffs. It then schedules a restart. The caller holds
// s.mu.
func (s *Supervisor) recordFailure(img *image, err error, delay *backoff) {
	now := time.Now()
	delay.failed(now)
	img.cause = err

	s.stats.noteFailure(err, now)
	s.stats.Causes.count(err)
	s.restartLater(img)
}

// description returns the description of the version that ctx pins, if it is
// known.
func (s *Supervisor) description(ctx context.Context) description {
	s.mu.Lock()
	img := s.imageFor(ctx)
	s.mu.Unlock()
	if img == nil {
		return description{}
	}
	return img.description()
}

// recycle replaces a process with a new one, without counting a failure. The
// old process finishes its other calls.
func (s *Supervisor) recycle(proc *instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if proc.image.current == proc {
		proc.image.current = nil
		proc.retired = true // the process stops later, because the caller has not released it yet
		s.restartLater(proc.image)
	}
}

// background runs task on a goroutine that [Supervisor.Close] waits for. It
// reports false if the supervisor is closed.
func (s *Supervisor) background(task func()) bool {
	if !s.addTask() {
		return false
	}
	go func() {
		defer s.tasks.Done()
		task()
	}()
	return true
}

// addTask makes [Supervisor.Close] wait until the caller calls
// s.tasks.Done. It reports false if the supervisor is closed.
func (s *Supervisor) addTask() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed.Err() != nil {
		return false
	}
	s.tasks.Add(1)
	return true
}

// Close stops the plugin's processes, and waits up to cleanupTimeout for their
// cleanup.
func (s *Supervisor) Close() {
	s.mu.Lock()
	s.end()
	for proc := range s.running {
		proc.image.current = nil // so that its exit does not count as a crash
		go proc.Stop()
	}
	s.mu.Unlock()

	// A process that cannot be reaped must not block the application's shutdown.
	select {
	case <-wait.Done(&s.tasks):
	case <-time.After(cleanupTimeout):
		s.log.Error("plugin process did not exit")
	}
}

// fail returns the error of an operation. It records nothing.
func (s *Supervisor) fail(op string, cause error) error {
	return s.cfg.NewError(s.name, op, cause, "")
}

// failQuoting is like fail, and quotes a process's last output.
func (s *Supervisor) failQuoting(op string, cause error, out *logs.Output) error {
	return s.cfg.NewError(s.name, op, cause, out.Last())
}
