package membership

import (
	"cmp"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
)

// trial is the state of a member whose revision may fail. The member reports
// its health, and the leader decides whether it hands its partitions back. So
// the application's own draining and capacity stay as they are.
type trial struct {
	health   protocol.Health // see [Health]
	reported protocol.Health // in the last join
	proven   bool            // see [protocol.Rollout.Proven]
	passed   bool            // see [protocol.Rollout.Passed]
	askedAt  Time            // when a join of this trial first reported a failure, or 0
	askAt    Time            // when a failing member may start its next rebalance

	restUntil Time // when the next trial is due; 0 unless it has handed some back in this role
	failed    bool // see [Status.FailedTrial]
}

func (m *Machine) setHealth(h Health) {
	t := &m.trial
	t.health = h.Is
	t.passed = t.passed || h.Passed

	if h.Proven && t.failed && m.rollout.OnTrial && m.pendingLeave == nil {
		// Other members of the revision may get no record to prove themselves
		// with.
		m.requestRejoin(Reason{MemberChanged, "the revision has proven itself"})
	}
	if h.Proven != t.proven {
		t.proven = h.Proven
		m.judgeTrial()
	}
}

// health returns what the next join reports.
func (m *Machine) health() protocol.Health {
	switch {
	case m.now < m.trial.restUntil:
		return protocol.HealthResting
	case m.trial.health == protocol.HealthFailing && (!m.rollout.OnTrial || m.trial.passed):
		return protocol.HealthUnknown
	case m.trial.health == protocol.HealthFailing && m.rollout.Role == protocol.RoleHandsBack:
		return protocol.HealthResting // the leader judges the older members only once
	}
	return m.trial.health
}

// noteHealthReported is called for each join. The leader refuses during an
// outage, so a failing member asks again, after waits that double.
func (m *Machine) noteHealthReported() {
	t := &m.trial
	t.reported = m.health()
	t.passed = t.passed || t.proven // others may become ready for it
	if t.reported == protocol.HealthFailing {
		t.askedAt = cmp.Or(t.askedAt, m.now)
		t.askAt = m.now + max(m.now-t.askedAt, succession.TrialTime)
	}
}

// advanceTrial requests a rebalance to hand the partitions back, or to end
// that.
func (m *Machine) advanceTrial() {
	handsBack := m.rollout.Role == protocol.RoleHandsBack
	switch {
	case m.pendingLeave != nil:
	case !handsBack && m.health() == protocol.HealthFailing && m.now >= m.trial.askAt:
		m.requestRejoin(Reason{MemberChanged, "the new revision keeps failing"})
	case handsBack && m.trial.reported.AsksToHandBack() && !m.health().AsksToHandBack():
		m.requestRejoin(Reason{MemberChanged, "the revision is tried again"})
	}
}

// followTrial applies an assignment, which takes away the partitions in
// outgoing.
func (m *Machine) followTrial(outgoing set) {
	t := &m.trial
	switch {
	case m.rollout.Role != protocol.RoleHandsBack:
		t.restUntil = 0
		m.out.HandBackRefused = t.reported == protocol.HealthFailing && !m.draining
	case len(outgoing) > 0:
		if t.restUntil == 0 {
			m.out.Rest = succession.Rest
		}
		t.restUntil = m.now + succession.Rest
		t.askedAt = 0
		t.askAt = 0
	}
	m.judgeTrial()
}

// judgeTrial keeps a failed member unready until it is proven. It would
// otherwise be ready at the start of each trial, and a good member would be
// stopped for it.
func (m *Machine) judgeTrial() {
	idle := len(m.assigned) == 0 && !m.rollout.Unproven
	switch {
	case m.rollout.Role == protocol.RoleHandsBack:
		m.trial.failed = true
	case m.trial.proven || idle:
		m.trial.failed = false
	}
}
