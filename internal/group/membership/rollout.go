package membership

import (
	"cmp"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/succession"
)

// rollout is a member's state in a rolling deploy. A new member may wait for an
// old one to stop, and a stopping member for a new one to start, so that each
// partition moves only once. The leader decides who waits for such a partner
// (see package succession), and the member limits for how long.
type rollout struct {
	protocol.Succession // from the last assignment

	size        succession.RecentSize
	since       Time // when the member got its first assignment, or 0
	started     bool // the member has had partitions, so it is no longer new
	stopWaiting bool // see [StopWaiting]
	offered     bool // the last join offered to wait
}

// waits reports whether the leader may be holding partitions back for this
// member's partner, so that the member must rejoin when its patience ends. A
// new member assumes so even without a role, because the assignment's user data
// may have had no room for one.
func (r *rollout) waits() bool { return r.offered && (r.Role.Waits() || !r.started) }

// waitsUntil returns when the member stops waiting for a partner, or 0 if it
// waits for none. Without a revision, which names its version of the
// application, a member takes no part in deploys.
func (m *Machine) waitsUntil() Time {
	switch {
	case m.cfg.Revision == "" || m.rollout.stopWaiting:
		return 0
	case m.pendingLeave != nil:
		// A stopping member waits for a successor, from the start of its
		// shutdown.
		began := m.pendingLeave.deadline - m.cfg.Leave
		return began + succession.StoppingPatience(m.cfg.Leave)
	case m.draining || m.state == Leaving || m.rollout.started:
		// Only a new member that wants partitions waits for a predecessor.
		return 0
	}
	return cmp.Or(m.rollout.since, m.now) + succession.NewcomerPatience(m.cfg.Leave)
}

// advanceRollout requests a rebalance once the member has proven its revision,
// or has stopped waiting for a partner. The leader keeps no clock, and learns
// of either only from a join.
func (m *Machine) advanceRollout() {
	if m.rollout.Unproven && m.trial.proven {
		m.requestRejoin(Reason{rejoin.MemberChanged, "the revision has proven itself"})
	}
	if m.rollout.waits() && m.now >= m.waitsUntil() {
		m.requestRejoin(Reason{rejoin.MemberChanged, "no longer waiting for the deploy"})
	}
}

// describeRollout returns what a join tells the leader about the deploy. It has
// durations and no times, because members share no clock.
func (m *Machine) describeRollout() protocol.Rollout {
	return protocol.Rollout{
		Revision: m.cfg.Revision, Proven: m.trial.proven, Patience: max(m.waitsUntil()-m.now, 0),
		Age: m.now - cmp.Or(m.rollout.since, m.now), Size: m.rollout.size.At(m.now),
		Health: m.health(), Passed: m.trial.passed,
	}
}

// followRole applies the role in the deploy that came with an assignment. It
// also notes when the member got its first assignment and whether it has had
// partitions, which limit a new member's wait. Later joins report the group's
// recent size, so that a late replacement for a stopped member need not wait.
func (m *Machine) followRole(s protocol.Succession) {
	r := &m.rollout
	r.Succession = s
	r.size.Note(m.now, m.cfg.Leave, s.Size)
	r.started = r.started || len(m.assigned) > 0
	r.since = cmp.Or(r.since, max(m.now, 1))

	// A stopping member's hand-over normally has the first third of the
	// shutdown. The wait for a successor may use that up, so a member that has
	// or awaits one gets the second third too.
	if m.pendingLeave != nil && s.Role.Outgoing() {
		m.handOverBy = m.pendingLeave.deadline - m.cfg.Leave/3
	}
}

// keepsPartitions reports whether the leader has asked this draining member to
// keep partitions for now.
func (m *Machine) keepsPartitions() bool {
	return m.preparation.outgoing || m.rollout.Role == protocol.RoleAwaitsSuccessor
}

// trial is the state of a member whose revision is new in a rolling deploy, and
// may turn out not to work. If the member keeps failing, the leader hands its
// partitions back to members of the older revision. The member then rests for
// [succession.Rest], and is tried again. Once it has worked for a while, it has
// proven its revision.
//
// The member only reports its health, and the leader decides. So the
// application's own draining and capacity stay as they are.
type trial struct {
	health   protocol.Health // see [Health]
	reported protocol.Health // in the last join
	proven   bool            // see [protocol.Rollout.Proven]
	passed   bool            // see [protocol.Rollout.Passed]
	askedAt  Time            // when a join of this trial first reported a failure, or 0
	askAt    Time            // when a failing member may start its next rebalance

	restUntil Time // when the next trial is due; 0 unless the member is handing partitions back
	failed    bool // see [Status.FailedTrial]
}

// setHealth applies a [Health] input. Later joins report it.
func (m *Machine) setHealth(h Health) {
	t := &m.trial

	// A member has passed once it has handled a record or been proven. Its
	// later failures then cause no hand-back.
	t.health = h.Is
	t.passed = t.passed || h.Passed

	if h.Proven && t.failed && m.rollout.OnTrial && m.pendingLeave == nil {
		// The revision's other members stay unready after a failed trial, and
		// may get no record to prove themselves with. A rebalance tells them
		// that this member has proven it.
		m.requestRejoin(Reason{rejoin.MemberChanged, "the revision has proven itself"})
	}
	if h.Proven != t.proven {
		t.proven = h.Proven
		m.judgeTrial()
	}
}

// health returns the health that the next join reports. Both HealthFailing and
// HealthResting ask the leader to give the revision's partitions to older
// members.
func (m *Machine) health() protocol.Health {
	switch {
	case m.now < m.trial.restUntil:
		// The member has no partitions to fail on, and must not get any before
		// its next trial.
		return protocol.HealthResting
	case m.trial.health == protocol.HealthFailing && (!m.rollout.OnTrial || m.trial.passed):
		// Either no older revision can take over, or this one has been seen to
		// work. The failure is then no reason to hand partitions back.
		return protocol.HealthUnknown
	case m.trial.health == protocol.HealthFailing && m.rollout.Role == protocol.RoleHandsBack:
		// The leader has agreed already. A new report of a failure would make
		// it check the older members' health again, and perhaps stop halfway.
		return protocol.HealthResting
	}
	return m.trial.health
}

// noteHealthReported records the health that a join reports. The leader refuses
// a hand-back while the older members fail too, as in an outage. So a failing
// member asks again, after waits that double.
func (m *Machine) noteHealthReported() {
	t := &m.trial
	t.reported = m.health()

	// Other members become ready on this proof, and old ones are stopped for
	// them. So the member must never ask for a hand-back afterwards.
	t.passed = t.passed || t.proven
	if t.reported == protocol.HealthFailing {
		t.askedAt = cmp.Or(t.askedAt, m.now)
		t.askAt = m.now + max(m.now-t.askedAt, succession.TrialTime)
	}
}

// advanceTrial requests a rebalance when the leader must learn of a change: the
// member is failing and wants to hand its partitions back, or its rest is over.
func (m *Machine) advanceTrial() {
	handsBack := m.rollout.Role == protocol.RoleHandsBack
	switch {
	case m.pendingLeave != nil:
		// A stopping member gives up its partitions anyway.
	case !handsBack && m.health() == protocol.HealthFailing && m.now >= m.trial.askAt:
		m.requestRejoin(Reason{rejoin.MemberChanged, "the new revision keeps failing"})
	case handsBack && m.trial.reported.AsksToHandBack() && !m.health().AsksToHandBack():
		m.requestRejoin(Reason{rejoin.MemberChanged, "the revision is tried again"})
	}
}

// followTrial applies the leader's decision on the trial. It comes with an
// assignment, which takes away the partitions in outgoing.
func (m *Machine) followTrial(outgoing set) {
	t := &m.trial
	switch {
	case m.rollout.Role != protocol.RoleHandsBack:
		// If the join reported a failure, the leader has refused the hand-back.
		t.restUntil = 0
		m.out.HandBackRefused = t.reported == protocol.HealthFailing && !m.draining
	case len(outgoing) > 0:
		// The rest counts from the last round that takes partitions away, and
		// is reported once. The next trial may ask for a hand-back at once.
		if t.restUntil == 0 {
			m.out.Rest = succession.Rest
		}
		t.restUntil = m.now + succession.Rest
		t.askedAt = 0
		t.askAt = 0
	}
	m.judgeTrial()
}

// judgeTrial keeps a member unready from a hand-back until it is proven. It
// would otherwise be ready at the start of each trial, and the orchestrator
// would stop a good member for it.
func (m *Machine) judgeTrial() {
	// A member without partitions cannot prove itself. It is enough that
	// another member has proven the revision.
	idle := len(m.assigned) == 0 && !m.rollout.Unproven
	switch {
	case m.rollout.Role == protocol.RoleHandsBack:
		m.trial.failed = true
	case m.trial.proven || idle:
		m.trial.failed = false
	}
}
