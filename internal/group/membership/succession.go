package membership

import (
	"cmp"

	"github.com/assignkit/assignkit/internal/group/protocol"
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
// waits for none.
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
		m.requestRejoin(Reason{MemberChanged, "the revision has proven itself"})
	}
	if m.rollout.waits() && m.now >= m.waitsUntil() {
		m.requestRejoin(Reason{MemberChanged, "no longer waiting for the deploy"})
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
// partitions, which limit a new member's wait.
func (m *Machine) followRole(s protocol.Succession) {
	r := &m.rollout
	r.Succession = s
	r.size.Note(m.now, m.cfg.Leave, s.Size)
	r.started = r.started || len(m.assigned) > 0
	if r.since == 0 {
		r.since = max(m.now, 1)
	}

	// A hand-over normally has the first third of the shutdown. The wait for a
	// successor may use that up, so this one gets the second third too.
	if m.pendingLeave != nil && s.Role.Outgoing() {
		m.handOverBy = m.pendingLeave.deadline - m.cfg.Leave/3
	}
}

// keepsPartitions reports whether the leader has asked this draining member to
// keep partitions for now.
func (m *Machine) keepsPartitions() bool {
	return m.preparation.outgoing || m.rollout.Role == protocol.RoleAwaitsSuccessor
}
