package membership

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// assign sets what the group says is the member's. Callbacks follow when they can.
func (m *member) assign(s set) {
	m.assigned, m.unsettled, m.aheadMoved = s, true, true
}

// loseSome takes partitions away that were announced and are no longer the member's, and last were in a generation. What an unfinished Revoke
// is about has its callback already.
func (m *member) loseSome(s set, in int32) {
	if len(s) == 0 {
		return
	}
	m.unsettled = true
	if in != strategy.NoGeneration {
		m.lostIn = in
	}
	if f := m.flights[slotCommit]; f != nil {
		f.lost = f.lost.plus(s)
	}
	if m.running != nil {
		touched := s.and(m.running.Partitions)
		whole := len(touched) == len(m.running.Partitions) && m.running.Kind != Lost
		others := m.running.Kind == Revoke && len(touched.minus(m.replaced)) > 0 // may have them by now, and do not have what is deleted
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

// cancel ends the context of the running callback, whose result counts for nothing from then on.
func (m *member) cancel() {
	m.out.Cancel, m.cancelled = m.running.ID, true
}

// stop ends delivery. What would begin with this very step does not: it would begin behind the callback that takes it away.
func (m *member) stop(s set) {
	if s = s.and(m.started); len(s) > 0 {
		m.started = m.started.minus(s)
		starting := sorted(m.out.Start)
		fresh := s.and(starting)
		m.out.Start = starting.minus(fresh)
		m.out.Stop = append(m.out.Stop, s.minus(fresh)...)
	}
}

// reconcile puts out the next callback, if none runs, and starts what may be: it makes what was announced equal to what is assigned.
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
			m.run(Revoke, gone, m.awaited()+m.cfg.Rebalance)
		} else if added := m.assigned.minus(m.announced); len(added) > 0 {
			m.announced, m.aheadMoved = m.announced.plus(added), true
			m.endPreparing(added)
			m.run(Assign, added, m.awaited()+m.cfg.Rebalance)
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

// awaited is since when the group may be waiting for the member: not while its join or sync waits for others.
func (m *member) awaited() Time {
	if m.waits() {
		return m.now
	}
	return m.calm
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

// callbackDone goes on behind a callback.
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
				farewell: m.cfg.InstanceID == "", reason: "partitions could not be taken over", err: in.Err,
			})
		}
	case Revoke, Lost:
		m.announced, m.aheadMoved = m.announced.minus(c.Partitions), true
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

// retainable are those partitions that the member can go on with: not those
// that it is giving up already, or will when the callback that runs ends. It is
// asked before the member has a new assignment.
func (m *member) retainable(s set) set {
	s = s.and(m.announced).minus(m.lost).and(m.keeps())
	if m.running != nil && m.running.Kind == Revoke {
		s = s.minus(m.running.Partitions)
	}
	return s
}

// release stops going on with what is to be given up.
func (m *member) release() {
	m.retained, m.unsettled = nil, true
}

// keeps is what the member works on.
func (m *member) keeps() set { return m.assigned.plus(m.retained) }

// readAhead says what to read ahead, if that has changed: what is to come, and
// what has come while another callback ran.
func (m *member) readAhead() {
	if !m.aheadMoved || !m.cfg.handsOver() {
		return
	}
	m.aheadMoved = false
	ahead := m.coming.plus(m.assigned.minus(m.announced))
	if slices.Equal(ahead, m.ahead) {
		return
	}
	m.ahead = ahead
	list := []strategy.TopicPartition(ahead)
	m.out.Coming = &list
}

// mayCome says whether a partition that a leader announces is one that the
// member reads and that there is, so that nobody is asked in vain for what a
// leader says wrongly.
func (m *member) mayCome(p strategy.TopicPartition) bool {
	n, _ := m.count(p.Topic)
	return m.subscribes(p.Topic) && 0 <= p.Partition && p.Partition < n
}

// released says that the member has nothing that it is not assigned: the
// application works on none of it, and no commit of it is open. What is lost
// does not count: it was released without being asked.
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
