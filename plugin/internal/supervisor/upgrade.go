package supervisor

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/logs"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Upgrade switches to the executable at path, which must match entry; see
// [Supervisor.replace].
func (s *Supervisor) Upgrade(ctx context.Context, path string, entry *pluginfile.Locked) error {
	return s.replace(ctx, lockedImage(s.cfg, path, entry), s.cfg.CallTimeout)
}

// replace starts a new version of the plugin, and switches to it if it passes
// the self-test. The old process finishes its calls and exits, unless a client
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
		s.dropUnused(next) // remove its private copy of the executable
		return err
	}

	// retireUnkept ends the old version, unless a client keeps it.
	if s.image != nil {
		s.replaced = append(s.replaced, s.image)
	}
	s.image = next

	// The new version runs, so stop reporting that the plugin has left the lock
	// file, or that a reload has failed.
	s.gone = nil
	s.refused = nil

	// New calls go to the process that has passed the self-test.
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

// selfTest validates a plugin's assignments for a few small groups. It runs
// before a plugin is added to the lock file, and before an upgrade. The timeout
// applies per call. Package strategytest checks the full contract.
func selfTest(ctx context.Context, proc *instance, timeout time.Duration) error {
	for i, group := range SelfTestGroups() {
		assignment, err := tryGroup(ctx, proc, group, timeout)
		if err == nil {
			err = strategy.Validate(group, &assignment, decodeDescription(proc.Described).protocol)
		}
		if err != nil {
			return fmt.Errorf("test group %d (%s): %w", i+1, group.Name, err)
		}

		// The contract of strategy.Assignor says that the same group gives the
		// same assignment.
		again, err := tryGroup(ctx, proc, group, timeout)
		if err == nil && !reflect.DeepEqual(assignment, again) {
			err = errors.New("two calls for the same group returned different assignments")
		}
		if err != nil {
			return fmt.Errorf("test group %d (%s), second call: %w", i+1, group.Name, err)
		}
	}
	return nil
}

// tryGroup makes the calls that [Assignor.Assign] makes, but directly on one
// process, as a new version is not current yet. It does not retry, and counts
// no failure.
func tryGroup(
	ctx context.Context, proc *instance, group *strategy.Group, timeout time.Duration,
) (assignment strategy.Assignment, err error) {
	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Assignment{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if proc.Described.GetConstraints() {
		_, err = askConstraints(ctx, proc.Client, table)
	}
	if err == nil {
		assignment, err = askAssign(ctx, proc.Client, table, wire.AssignRequest(table))
	}
	if err != nil {
		// Replace gRPC's error by its cause, such as the process's exit status.
		_, err = proc.ClassifyFailure(ctx, err)
	}
	return assignment, err
}

// SelfTestGroups returns a new group, a group that gains a member, and a group
// whose members report inconsistent owned partitions.
func SelfTestGroups() []*strategy.Group {
	topics := []strategy.Topic{{Name: "orders", Partitions: 6}, {Name: "payments", Partitions: 3}}
	both := []string{"orders", "payments"}
	member := func(id string, topics []string, owned ...strategy.TopicPartitions) strategy.Member {
		m := strategy.Member{ID: id, Topics: topics, Generation: strategy.NoGeneration, Owned: owned}
		if len(owned) > 0 {
			m.Generation = 1
		}
		return m
	}
	owns := func(topic string, partitions ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: partitions}
	}

	return []*strategy.Group{
		{Name: "a new group", Generation: 1, Leader: "a", Topics: topics, Members: []strategy.Member{
			member("a", both), member("b", both), member("c", both[:1]),
		}},
		{Name: "a group that a member joins", Generation: 2, Leader: "a", Topics: topics, Members: []strategy.Member{
			member("a", both, owns("orders", 0, 1, 2), owns("payments", 0, 1)),
			member("b", both, owns("orders", 3, 4, 5), owns("payments", 2)),
			member("c", both),
		}},
		{Name: "a group with inconsistent claims",
			Generation: 3, Leader: "b", Topics: slices.Clone(topics), Members: []strategy.Member{
				member("b", both, owns("orders", 5, 0, 17), owns("gone", 1)),
				member("a", both, owns("orders", 0)),
			}},
	}
}
