package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
)

// doubtTime is how long a member may handle nothing before a problem counts. In
// an outage, older members must be in doubt before a newer one is failing.
const doubtTime = failingTime / 2

// A trialWatch judges whether a member's revision works.
type trialWatch struct {
	evidence
	idleAt     time.Time // when the member last had no partitions, or was handing them back
	troubledAt time.Time // when it last had partitions and a problem
}

// watchTrial keeps the event loop informed of the member's health.
func (m *member) watchTrial(ctx context.Context) {
	w := trialWatch{idleAt: time.Now()}
	var reported membership.Health
	for wait.Sleep(ctx, time.Second) {
		w.observe(m)
		health := w.judge(m)
		if health != reported {
			m.loop.SetHealth(health)
			reported = health
		}
	}
}

func (w *trialWatch) observe(m *member) {
	workers := m.table.Workers()
	if len(workers) == 0 || m.loop.Status().Succession.Role == protocol.RoleHandsBack {
		w.idleAt = time.Now()
	}
	if m.cfg.extension.DropIn { // its buffer hides what the handler has begun
		return
	}
	isBusy := func(w *partition.Worker) bool { return w.Progress.InFlight() != none }
	began := m.recordFailed.take() || slices.ContainsFunc(workers, isBusy)
	w.update(m.recordHandled.take(), began, len(workers) > 0)
}

func (w *trialWatch) judge(m *member) (h membership.Health) {
	failures := m.problems.Failures()
	writes := m.consumer.writeError() == nil
	works := writes && m.isWorking() && m.ready() == nil
	finishes := writes && time.Since(w.handledAt) < doubtTime
	troubled := !works || isRetried(failures, doubtTime) || w.isOverdue()
	if troubled && !finishes && len(m.loop.Status().Announced) > 0 {
		w.troubledAt = time.Now()
	}
	needsRecord := w.isUnfinished() || m.hasFailedByRecords()
	lacksRecord := needsRecord && !w.handledAt.After(w.idleAt)
	h.Proven = works && !lacksRecord && time.Since(w.idleAt) > succession.TrialTime
	// A revision that fails only some records keeps them. Without them, it would
	// pass its next trial.
	h.Passed = !w.handledAt.IsZero() || h.Proven && len(failures) == 0
	cause := lastingFailure(failures)
	switch {
	case cause != nil && !finishes:
		m.trialFailure.Store(&cause)
		h.Is = protocol.HealthFailing
	case time.Since(w.troubledAt) > succession.TrialTime:
		h.Is = protocol.HealthGood
	default:
		h.Is = protocol.HealthUnknown
	}
	return h
}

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

// isRetried reports whether a failure began at least the given time ago.
func isRetried(failures []readiness.Failure, d time.Duration) bool {
	for _, f := range failures {
		if time.Since(f.First) >= d {
			return true
		}
	}
	return false
}

// lastingFailure returns the earliest failure that has recurred after
// failingTime, or nil. A retry that is only slow does not count.
func lastingFailure(failures []readiness.Failure) error {
	var earliest readiness.Failure
	for _, f := range failures {
		lasts := f.Last.Sub(f.First) >= failingTime
		if lasts && (earliest.Err == nil || f.First.Before(earliest.First)) {
			earliest = f
		}
	}
	return earliest.Err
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
