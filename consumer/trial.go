package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
)

// A trialWatch judges whether a member's revision works.
type trialWatch struct {
	idleAt     time.Time // when the member last had no partitions, or was handing them back
	troubledAt time.Time // when it last had partitions and a problem

	proven bool
	health membership.Health
}

// watchTrial keeps the event loop informed whether the member is proven, and of
// its health.
func (m *member) watchTrial(ctx context.Context) {
	w := trialWatch{idleAt: time.Now()}
	for wait.Sleep(ctx, time.Second) {
		was := w
		w.update(m)
		if w.proven != was.proven {
			m.loop.SetProven(w.proven)
		}
		if w.health != was.health {
			m.loop.SetHealth(w.health)
		}
	}
}

func (w *trialWatch) update(m *member) {
	if len(m.table.Workers()) == 0 || m.loop.Status().Succession.Role == protocol.RoleHandsBack {
		w.idleAt = time.Now()
	}
	failures := m.problems.Failures()
	works := m.isWorking() && m.ready() == nil && m.consumer.writeError() == nil
	// In an outage, this member must be in doubt before a newer one is failing.
	troubled := !works || isRetried(failures, failingTime/2)
	if troubled && len(m.loop.Status().Announced) > 0 {
		w.troubledAt = time.Now()
	}
	w.proven = works && time.Since(w.idleAt) > succession.TrialTime
	w.health.Passed = w.proven && len(failures) == 0
	cause := lastingFailure(failures)
	switch {
	case cause != nil:
		m.trialFailure.Store(&cause)
		w.health.Is = protocol.HealthFailing
	case time.Since(w.troubledAt) > succession.TrialTime:
		w.health.Is = protocol.HealthGood
	default:
		w.health.Is = protocol.HealthUnknown
	}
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
