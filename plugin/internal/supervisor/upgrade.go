package supervisor

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/logs"
)

// Upgrade switches to the executable at path, which must match entry; see
// [Supervisor.replace].
func (s *Supervisor) Upgrade(ctx context.Context, path string, entry *pluginfile.Locked) error {
	return s.replace(ctx, lockedImage(s.cfg, path, entry), s.cfg.CallTimeout)
}

// replace starts a new version of the plugin, and switches to it if it passes
// the self-test. The old process finishes its calls and exits, unless a host
// keeps its version.
func (s *Supervisor) replace(ctx context.Context, next *image, timeout time.Duration) error {
	// Close must wait for the upgrade, which may start a process and add tasks.
	if !s.addTask() {
		return s.fail("upgrade", pluginerr.ErrClosed)
	}
	defer s.tasks.Done()

	// Closing the supervisor aborts the upgrade.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stopWatching := context.AfterFunc(s.closed, cancel)
	defer stopWatching()

	// The old version keeps serving calls while the new one starts and is
	// tested.
	proc, err := s.start(ctx, "upgrade", next, logs.NewOutput(s.log, &s.limiter))
	if err == nil {
		err = s.testProcess(ctx, proc, timeout)
		if err != nil {
			s.discard(proc)
		}
	}

	// Check again under the lock, because Close stops only adopted processes.
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && s.closed.Err() != nil {
		s.discard(proc)
		err = s.fail("upgrade", pluginerr.ErrClosed)
	}
	if err != nil {
		s.dropUnused(next)
		return err
	}

	// retireUnkept ends the old version, unless a host keeps it.
	if s.image != nil {
		s.replaced = append(s.replaced, s.image)
	}
	s.image = next
	s.gone = nil
	s.refused = nil
	s.adopt(proc)
	s.retireUnkept()
	return nil
}

// Dismiss stops each version once its calls finish, for a plugin that has left
// the lock file. Later calls fail with err, until an upgrade succeeds.
func (s *Supervisor) Dismiss(err error) {
	// Retiring adds tasks. A closed supervisor has stopped all versions itself.
	if !s.addTask() {
		return
	}
	defer s.tasks.Done()
	s.mu.Lock()
	defer s.mu.Unlock()

	// Without a latest version, retireUnkept retires even the kept ones.
	if s.image != nil {
		s.replaced = append(s.replaced, s.image)
	}
	s.image = nil
	s.gone = err
	s.retireUnkept()
}

// test runs the self-test, with a timeout for each call.
func (s *Supervisor) test(ctx context.Context, timeout time.Duration) error {
	proc, err := s.acquire(ctx)
	if err != nil {
		return err
	}
	defer s.release(proc)
	return s.testProcess(ctx, proc, timeout)
}

// testProcess runs the self-test on a process. An error quotes its last output.
func (s *Supervisor) testProcess(ctx context.Context, proc *instance, timeout time.Duration) error {
	err := selfTest(ctx, proc, timeout)
	if err == nil {
		return nil
	}

	return s.failQuoting("self-test", err, proc.Output)
}
