package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/trial"
)

// watchTrial keeps the event loop informed of the member's health.
func (m *member) watchTrial(ctx context.Context) {
	monitor := trial.NewMonitor(time.Now())
	var reported membership.Health
	handled := false
	for wait.Sleep(ctx, time.Second) {
		o := m.observeTrial()
		v := monitor.Step(time.Now(), o)
		if o.Handled {
			handled = true
			m.problems.Resume()
		}
		if handled && v.Proven {
			m.provenByRecord.Store(true)
		}
		if v.Cause != nil {
			m.trialFailure.Store(&v.Cause)
		}
		health := membership.Health{Is: v.Health, Proven: v.Proven, Passed: v.Passed}
		if health != reported {
			m.loop.SetHealth(health)
			reported = health
		}
	}
}

func (m *member) observeTrial() (o trial.Observation) {
	workers, status := m.table.Workers(), m.loop.Status()
	o.Assigned = len(status.Announced) > 0
	o.Reading = len(workers) > 0
	o.HandingBack = status.Succession.Role == protocol.RoleHandsBack
	if !m.cfg.extension.DropIn { // its buffer hides what the handler has begun
		isBusy := func(w *partition.Worker) bool { return w.Progress.InFlight() != none }
		o.Began = m.recordFailed.take() || slices.ContainsFunc(workers, isBusy)
		o.Handled = m.recordHandled.take()
	}
	for _, f := range m.problems.Failures() {
		o.Failures = append(o.Failures, trial.Failure(f))
	}
	o.WriteFails = m.consumer.writeError() != nil
	o.Ready = m.isWorking() && m.ready() == nil
	o.NeedsRecord = m.hasFailedByRecords()
	return o
}

// isUnproven reports whether the revision is on trial. The leader hears of a proof
// only in the next rebalance, which a canary may not see for days.
func (m *member) isUnproven() bool {
	return m.loop.Status().Succession.OnTrial && !m.provenByRecord.Load()
}

// A latch says that something has happened since it was last taken.
type latch struct{ happened atomic.Bool }

// set seldom writes, as it runs for every record of every partition.
func (l *latch) set() {
	if !l.happened.Load() {
		l.happened.Store(true)
	}
}

func (l *latch) take() bool { return l.happened.Swap(false) }

// hasFailedByRecords reports whether a record may have caused a failed trial, and
// no member has proven the revision since. OnAssign needs no record to show that
// it works again.
func (m *member) hasFailedByRecords() bool {
	status := m.loop.Status()
	if !status.FailedTrial || !status.Succession.OnTrial || m.cfg.extension.DropIn {
		return false
	}
	cause := m.trialFailure.Load()
	if cause == nil { // another member has it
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
