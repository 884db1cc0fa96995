package consumer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// Ready returns nil if the member is in its group and can make progress.
// Otherwise it returns an error that lists every reason. Ready does not block,
// so it suits readiness probes. Outside Run it returns [ErrNotRunning],
// together with any error that ended Run.
//
// An error or panic of application code may quote a record. So the text has only
// its kind, such as its type, and the log has the rest. The result still wraps
// the error.
//
// These reasons count at once:
//
//   - The member is shutting down, which includes the hand-over.
//   - It is not in the group, or has no coordinator.
//   - Its revision has failed its trial, or is unproven while the member waits
//     for its first partitions. Only then does readiness wait for OnPrepare.
//   - With FromLatest, it has not looked up where its first partitions start.
//   - A topic in Topics is missing or denied, or a partition cannot be read.
//   - A plugin is starting, or cannot start and would leave partitions unread.
//   - A commit was rejected, a committed offset is pending, or OnAssign is
//     being retried.
//
// These count after a delay:
//
//   - The coordinator does not respond. That counts about 5 s after the next
//     heartbeat, or 20 s or more into a JoinGroup request.
//   - A handler, [DeadLetterTo] or OnReset has kept failing for 10 s, or
//     StuckAfter if that is shorter.
//   - A paused record failed that long ago, and the revision is unproven. If
//     the partition moves, the member stays unready until it resumes or handles
//     a record.
//   - A limit of Workers has stopped a partition for StuckAfter, or for 10 s if
//     records keep failing. The error names the limit.
//   - A handler has not returned after StuckAfter, or RevokeTimeout during a
//     revocation.
//   - A callback has not returned after RebalanceTimeout, or StuckAfter if that
//     is shorter.
//   - A broker has not responded to a fetch or commit for StalledAfter.
//   - A rebalance of the classic protocol has not finished after twice
//     RebalanceTimeout.
func (c *Consumer) Ready() error {
	m, err := c.running()
	if err != nil {
		err = c.notRunning()
	} else {
		err = errors.Join(m.trialProblem(), m.ready())
	}

	if failure := c.writeError(); failure != nil {
		return errors.Join(err, failure)
	}
	return err
}

// notRunning returns the reason for not being ready outside Run.
func (c *Consumer) notRunning() error {
	c.mu.Lock()
	ended := c.endErr
	c.mu.Unlock()

	if ended == nil {
		return ErrNotRunning
	}
	return fmt.Errorf("%w: %w", ErrNotRunning, redactResult(ended))
}

// writeError returns what prevents the handlers' results from being committed.
func (c *Consumer) writeError() error {
	if w := c.cfg.extension.Results; w != nil {
		return w.WriteError()
	}
	return nil
}

// ready joins the problems of the member's parts, or returns nil. It leaves out
// a failed trial, because a member must be ready to prove itself again.
func (m *member) ready() error {
	errs := append(m.loop.Problems(), m.topics.Problems()...)
	if m.table.AwaitsEnds(m.loop.Status().Assigned) {
		errs = append(errs, errors.New("consumer: has not looked up where its partitions start yet"))
	}

	// A handler that a revocation has given up on is stuck too. Report each
	// partition once.
	stuck, stalled := m.watchdog.Problems()
	for _, w := range m.table.Abandoned() {
		stuck = append(stuck, w.At)
	}
	slices.SortFunc(stuck, strategy.TopicPartition.Compare)
	for _, p := range slices.Compact(stuck) {
		errs = append(errs, m.stuckError(p, none, 0).problem())
	}

	errs = append(errs, stalled...)
	for _, w := range m.table.Workers() {
		if err := w.Stats().Err; err != nil {
			errs = append(errs, partition.Unreadable(w.At, err))
		}
	}
	return errors.Join(errs...)
}

// Ready returns nil if the reader is running and can make progress on all of
// its ranges. Otherwise it returns an error that lists every reason. Ready does
// not block, so it suits readiness probes. Outside Run it returns
// [ErrNotRunning], together with any error that ended Run. As with
// [Consumer.Ready], the text quotes no error of application code.
func (r *Reader) Ready() error {
	r.mu.Lock()
	run := r.run
	running := r.running
	ended := r.endErr
	r.mu.Unlock()

	switch {
	case !running:
		return errors.Join(ErrNotRunning, redactResult(ended))
	case run.reading.Err() != nil:
		return errors.Join(errors.New("consumer: the reader is shutting down"), redactResult(run.firstFailure()))
	case !run.ranges.Started():
		return errors.New("consumer: the reader has not reached a broker yet")
	}

	errs := append(run.topics.Problems(), run.problems.Errors()...)
	stuck, stalled := run.watchdog.Problems()
	for _, p := range stuck {
		errs = append(errs, (&StuckError{Partition: p}).problem())
	}
	return errors.Join(slices.Concat(errs, stalled, run.ranges.Problems())...)
}

// problem describes a stuck handler for Ready.
func (e *StuckError) problem() error {
	if e.polled {
		return fmt.Errorf("consumer: records of %s wait for the next Poll", name(e.Partition))
	}
	return fmt.Errorf("consumer: the handler of %s does not return", name(e.Partition))
}
