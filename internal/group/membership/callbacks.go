package membership

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// assign records the group's assignment. The reconcile method runs the
// callbacks later.
func (m *member) assign(s set) {
	m.assigned, m.unsettled, m.prefetchStale = s, true, true
}

// loseSome marks the partitions in s as lost. Their Assign callback must have
// begun. The second argument is the last generation in which the member owned
// them. Partitions in a running Revoke callback get no Lost callback.
func (m *member) loseSome(s set, in int32) {
	if len(s) == 0 {
		return
	}
	m.unsettled = true
	if in != strategy.NoGeneration {
		m.lostIn = in
	}
	if f := m.inFlight[slotCommit]; f != nil {
		f.lost = f.lost.plus(s)
	}
	if m.running != nil {
		touched := s.and(m.running.Partitions)
		whole := len(touched) == len(m.running.Partitions) && m.running.Kind != Lost
		// Other members may already own partitions that the running Revoke
		// callback is handling.
		others := m.running.Kind == Revoke && len(touched.minus(m.replaced)) > 0
		if whole || others {
			m.cancel()
		}
		if m.running.Kind == Revoke {
			m.refused = m.refused.plus(touched)
			s = s.minus(touched)
		}
	}
	m.stop(s)
	m.lost = m.lost.plus(s)
	m.retained = m.retained.minus(s)
	m.settleCommits(s)
	m.settleCommits(m.refused)
}

// cancel cancels the running callback. Its result will be ignored.
func (m *member) cancel() {
	m.out.Cancel, m.cancelled = m.running.ID, true
}

// stop ends the delivery of records from the partitions in s. It also removes
// them from this step's Output.Start, because the event loop applies
// Output.Start after Output.Stop.
func (m *member) stop(s set) {
	if s = s.and(m.started); len(s) > 0 {
		m.started = m.started.minus(s)
		starting := sorted(m.out.Start)
		fresh := s.and(starting)
		m.out.Start = starting.minus(fresh)
		m.out.Stop = append(m.out.Stop, s.minus(fresh)...)
	}
}

// reconcile brings the application's partitions in line with the assignment. If
// no callback is running, reconcile starts the next callback: Lost first, then
// Revoke, then Assign. It also starts delivering records from partitions whose
// Assign callback has returned.
func (m *member) reconcile() {
	if !m.unsettled {
		return
	}
	m.unsettled = false
	if m.running == nil {
		live := m.announced.minus(m.lost)
		if len(m.lost) > 0 {
			m.run(Lost, m.lost, Never)
		} else if gone := live.minus(m.keeps()); len(gone) > 0 {
			m.stop(gone)
			m.run(Revoke, gone, m.revokeDeadline())
		} else if added := m.assigned.minus(m.announced); len(added) > 0 {
			m.announced, m.prefetchStale = m.announced.plus(added), true
			m.endPreparing(added)
			m.run(Assign, added, m.rebalanceStart()+m.cfg.Rebalance)
		}
	}
	fresh := m.announced.and(m.keeps()).minus(m.started).minus(m.lost)
	if m.running != nil {
		fresh = fresh.minus(m.running.Partitions)
	}
	if len(fresh) > 0 {
		m.out.Start = append(m.out.Start, fresh...)
		m.started = m.started.plus(fresh)
	}
}

// revokeDeadline returns when the group may stop waiting for a revocation.
// Sarama goes on until the group has surely stopped, because it may be in time.
// The additional eighth is for the commit and OnRevoke.
func (m *member) revokeDeadline() Time {
	if m.cfg.LikeSarama {
		return m.now + m.cfg.Rebalance + m.cfg.Rebalance/8
	}
	return m.rebalanceStart() + m.cfg.Rebalance
}

// rebalanceStart returns the earliest time at which the rebalance timeout may
// have started. The timeout does not apply while a join or sync is in flight.
func (m *member) rebalanceStart() Time {
	if m.awaitsRound() {
		return m.now
	}
	return m.rebalanceFrom
}

func (m *member) run(kind Kind, s set, deadline Time) {
	m.callbacks++
	m.cancelled = false
	m.runSince = m.now
	m.running = &Callback{ID: m.callbacks, Kind: kind, Partitions: s, Deadline: deadline, Generation: m.generation}
	if kind == Lost {
		m.running.Generation = m.lostIn
	}
	if kind != Assign {
		m.running.Gone = s.filter(m.gone).plus(s.and(m.replaced))
	}
	m.out.Callback = m.running
}

// callbackDone applies the result of the running callback.
func (m *member) callbackDone(in CallbackDone) {
	c := m.running
	if c == nil || c.ID != in.ID {
		return
	}
	m.running, m.refused, m.unsettled = nil, nil, true
	switch c.Kind {
	case Assign:
		switch {
		case in.Err == nil || m.cancelled || m.state == Leaving:
		case m.parting != nil:
			m.machine.becomeLeaving(*m.parting)
		default:
			m.machine.becomeLeaving(leaving{
				leaveGroup: m.cfg.InstanceID == "", reason: "partitions could not be taken over", err: in.Err,
			})
		}
	case Revoke, Lost:
		m.announced, m.prefetchStale = m.announced.minus(c.Partitions), true
		m.replaced = m.replaced.minus(c.Partitions)
		if c.Kind == Revoke {
			m.revokeTook = m.now - m.runSince
		}
		if c.Kind == Lost {
			m.lost = m.lost.minus(c.Partitions)
		}
		for _, p := range c.Partitions {
			delete(m.high, p)
		}
		m.forgetVanished()
	}
}

// retainable returns the partitions of s that the member may keep processing,
// because no Revoke or Lost callback is running or due for them. Call it before
// m.assign.
func (m *member) retainable(s set) set {
	s = s.and(m.announced).minus(m.lost).and(m.keeps())
	if m.running != nil && m.running.Kind == Revoke {
		s = s.minus(m.running.Partitions)
	}
	return s
}

// release allows the revocation of partitions that were kept for a hand-over.
func (m *member) release() {
	m.retained, m.unsettled = nil, true
}

// keeps returns the partitions that must not be revoked yet.
func (m *member) keeps() set { return m.assigned.plus(m.retained) }

// emitPrefetch sets Output.Coming if the partitions to prefetch have changed.
// The member prefetches partitions that are being handed over to it, and
// assigned partitions whose Assign callback has not begun.
func (m *member) emitPrefetch() {
	if !m.prefetchStale || !m.cfg.handsOver() {
		return
	}
	m.prefetchStale = false
	ahead := m.coming.plus(m.assigned.minus(m.announced))
	if slices.Equal(ahead, m.prefetching) {
		return
	}
	m.prefetching = ahead
	list := []strategy.TopicPartition(ahead)
	m.out.Coming = &list
}

// mayCome reports whether p exists and belongs to a subscribed topic. It
// filters out wrong hints from the leader.
func (m *member) mayCome(p strategy.TopicPartition) bool {
	n, _ := m.count(p.Topic)
	return m.subscribes(p.Topic) && 0 <= p.Partition && p.Partition < n
}

// released reports whether every partition that left the assignment is revoked
// and has no pending commit. It does not wait for Lost callbacks.
func (m *member) released() bool {
	if len(m.announced.minus(m.lost).minus(m.assigned)) > 0 {
		return false
	}
	for _, c := range m.commits {
		for i, o := range c.offsets {
			if c.open[i] && !m.assigned.has(o.TopicPartition) {
				return false
			}
		}
	}
	return true
}
