package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/trial"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/wait"
)

func checkRevision(revision string) error {
	switch {
	case len(revision) > protocol.MaxLabelValue:
		return fmt.Errorf("consumer: Revision has %d bytes; the maximum is %d", len(revision), protocol.MaxLabelValue)
	case !utf8.ValidString(revision):
		return fmt.Errorf("consumer: Revision %q is not UTF-8", revision)
	}
	return nil
}

// revisionObstacle says why the other settings make Revision useless, or returns
// "".
func (c *Config) revisionObstacle() string {
	switch {
	case c.brokerAssigns():
		return "the broker assigns the group (KIP-848)"
	case c.InstanceID != "":
		return "a static member restarts in place"
	case c.LeaveOnClose == LeaveNever:
		return "a member with LeaveNever hands nothing over"
	case c.HandOver.Off || isEager(c.Assignors) || slices.ContainsFunc(c.Assignors, describe.IsRaw):
		return "it needs hand-over and cooperative assignors"
	}
	return ""
}

// workCheck is how often a stopping member checks that it still works.
const workCheck = 250 * time.Millisecond

// watchWork watches a stopping member while it waits for a successor. It ends
// that wait if the member no longer processes records, because its partitions
// would be idle for the rest of it.
func (m *member) watchWork(ctx context.Context) {
	select {
	case <-m.shutdown.Begun:
	case <-ctx.Done():
	}

	for ctx.Err() == nil {
		if !m.isWorking() {
			m.loop.StopWaiting()
			return
		}
		wait.Sleep(ctx, workCheck)
	}
}

// isWorking reports whether the application takes records, and nothing is
// stuck, stalled or failing.
func (m *member) isWorking() bool {
	stuck, stalled := m.watchdog.Problems()
	if len(stuck)+len(stalled)+len(m.problems.Errors()) > 0 {
		return false
	}
	return m.delivery.isInUse()
}

// A deployLog logs a member's part in rolling deploys. Only the event loop uses
// it.
type deployLog struct {
	last   string
	warned bool
}

// note logs a change of the member's role. It also warns, once, if Revision has
// no effect.
func (d *deployLog) note(m *member, rebalance *loop.Rebalance) {
	if m.cfg.Revision == "" {
		return
	}

	role := rebalance.Succession.String()
	if role != "" && role != d.last {
		m.log.Info("taking part in a deploy", "member", rebalance.MemberID, "revision", m.cfg.Revision, "role", role)
	}
	d.last = role

	// If the member's own settings allow a Revision, the group may still
	// prevent it.
	obstacle := m.cfg.revisionObstacle()
	switch {
	case obstacle != "":
	case rebalance.LeaderID == "":
		obstacle = "the broker assigns the group (KIP-848)"
	case rebalance.Succession.Role == 0 &&
		(rebalance.HasUserData || m.cfg.statedConversion() != protocol.ConversionAllowed):
		obstacle = "the leader runs an older release, or a member is another client or has no hand-over"
	}

	if obstacle != "" && !d.warned {
		d.warned = true
		m.observe(GroupTrouble{Err: fmt.Errorf("the revision has no effect: %s", obstacle)})
	}
}

// watchTrial keeps the event loop informed of the member's health. A new
// revision is on trial until one of its members has proven that it works;
// package trial has the rules.
func (m *member) watchTrial(ctx context.Context) {
	monitor := trial.NewMonitor(time.Now())
	var reported membership.Health
	handled := false

	for wait.Sleep(ctx, time.Second) {
		observation := m.observeTrial()
		verdict := monitor.Step(time.Now(), observation)

		if observation.Handled {
			handled = true
			// Records reach the handler again, so forget a failure that a pause
			// has kept.
			m.problems.Resume()
		}
		if handled && verdict.Proven {
			m.provenByRecord.Store(true)
		}
		if verdict.Cause != nil {
			m.trialFailure.Store(&verdict.Cause)
		}

		health := membership.Health{Is: verdict.Health, Proven: verdict.Proven, Passed: verdict.Passed}
		if health != reported {
			m.loop.SetHealth(health)
			reported = health
		}
	}
}

// observeTrial returns the member's state, and what its handlers have done
// since the last call.
func (m *member) observeTrial() (observed trial.Observation) {
	workers := m.table.Workers()
	status := m.loop.Status()
	observed.Assigned = len(status.Announced) > 0
	observed.Reading = len(workers) > 0
	observed.HandingBack = status.Succession.Role == protocol.RoleHandsBack

	if !m.cfg.dropIn.trialIgnoresRecords {
		isBusy := func(w *partition.Worker) bool { return w.Progress.InFlight() != none }
		failed := m.recordFailed.take()
		observed.Began = failed || slices.ContainsFunc(workers, isBusy)
		observed.Handled = m.recordHandled.take()
	}

	for _, f := range m.problems.Failures() {
		observed.Failures = append(observed.Failures, trial.Failure(f))
	}
	observed.WriteFails = m.consumer.writeError() != nil
	observed.Ready = m.isWorking() && m.ready() == nil
	observed.NeedsRecord = m.hasFailedByRecords()
	return observed
}

// isUnproven reports whether the revision is on trial, and this member has not
// proven it by handling a record. The leader's view alone may be stale: it
// changes only in a rebalance, which a canary may not see for days.
func (m *member) isUnproven() bool {
	return m.loop.Status().Succession.OnTrial && !m.provenByRecord.Load()
}

// A latch says that something has happened since it was last taken.
type latch struct{ happened atomic.Bool }

// set records that the event has happened. It runs for every record of every
// partition, so it reads first to avoid contended writes.
func (l *latch) set() {
	if !l.happened.Load() {
		l.happened.Store(true)
	}
}

// take reports whether the event has happened, and resets the latch.
func (l *latch) take() bool { return l.happened.Swap(false) }

// hasFailedByRecords reports whether a record may have caused a failed trial, and
// no member has proven the revision since. OnAssign needs no record to show that
// it works again.
func (m *member) hasFailedByRecords() bool {
	status := m.loop.Status()
	if !status.FailedTrial || !status.Succession.OnTrial || m.cfg.dropIn.trialIgnoresRecords {
		return false
	}

	cause := m.trialFailure.Load()
	if cause == nil { // the trial failed on another member, perhaps by a record
		return true
	}
	_, byRecord := errors.AsType[retryProblem](*cause)
	return byRecord
}

var errFailedTrial = errors.New("consumer: its revision has failed its trial, and has not proven itself since")

// trialProblem says why the member is not ready after a failed trial, or returns
// nil. It does not keep the member from being proven.
func (m *member) trialProblem() error {
	if !m.loop.Status().FailedTrial {
		return nil
	}
	cause := m.trialFailure.Load()
	if cause == nil {
		return fmt.Errorf("%w; another member has the cause", errFailedTrial)
	}
	return fmt.Errorf("%w; the cause was: %w", errFailedTrial, *cause)
}
