package membership

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// An inFlightRequest is a request that awaits its response. Each of the slots
// below holds at most one.
type inFlightRequest struct {
	id         uint64
	lane       Lane
	body       wire.Request
	memberID   string // under which it was sent
	generation int32
	sent       Time
	deadline   Time
	void       bool // what it was sent for is gone: the answer counts for nothing

	// Of a commit.
	upTo    uint64                           // the last that was asked for then
	rewinds map[strategy.TopicPartition]bool // partitions in which it may go back
	lost    set                              // since then: what it stored of them says nothing about what comes under their name
}

const (
	slotFind = iota
	slotGroup
	slotCommit
	slotLeave
	slots
)

// send puts a request out.
func (m *member) send(slot int, lane Lane, generation int32, wait time.Duration, body wire.Request) {
	if m.flights[slot] != nil {
		panic("membership: two requests in one slot: " + wire.Describe(body))
	}
	m.requests++
	m.flights[slot] = &inFlightRequest{id: m.requests, lane: lane, body: body, memberID: m.memberID,
		generation: generation, sent: m.now, deadline: m.now + wait}
	m.out.Requests = append(m.out.Requests, Request{ID: m.requests, Lane: lane, Node: m.node, Body: body})
}

// landed takes the flight with this ID out of its slot; nil if it was given up.
func (m *member) landed(id uint64) *inFlightRequest {
	for slot, f := range m.flights {
		if f != nil && f.id == id {
			m.flights[slot] = nil
			return f
		}
	}
	return nil
}

// closeLane breaks a connection and gives up what is under way on it.
func (m *member) closeLane(lane Lane) {
	m.drop(lane)
	m.out.Close = append(m.out.Close, lane)
}

func (m *member) drop(lane Lane) (some bool) {
	for slot, f := range m.flights {
		if f != nil && f.lane == lane {
			m.flights[slot] = nil
			some = true
			if slot == slotCommit {
				m.doubt(f)
			}
		}
	}
	// A request of this very step must not go out on a connection that is closed in it.
	kept := m.out.Requests[:0]
	for _, r := range m.out.Requests {
		if r.Lane != lane {
			kept = append(kept, r)
		}
	}
	m.out.Requests = kept
	return some
}

// disconnected deals with a connection that broke.
func (m *member) disconnected(lane Lane) {
	switch lane {
	case Any:
		if m.drop(lane) {
			m.retry()
		}
	case Group:
		if m.node >= 0 {
			m.loseCoordinator()
		}
	case Offsets:
		if m.drop(lane) {
			m.commitTries++
			m.commitAt = m.now + m.cfg.backoff(m.commitTries, m.requests)
			if m.state == Leaving {
				m.loseCoordinator()
			}
		}
	}
}

// waits says whether a join or a sync is under way: the coordinator does not judge the member by its silence then.
func (m *member) waits() bool {
	f := m.flights[slotGroup]
	if f == nil {
		return false
	}
	switch f.body.(type) {
	case wire.Join, wire.Sync:
		return true
	}
	return false
}

// retry sets when the state may send again.
func (m *member) retry() {
	m.attempt++
	m.retryAt = m.now + m.cfg.backoff(m.attempt, m.requests)
}

// expire notices that requests are not answered.
func (m *member) expire() {
	for _, f := range m.flights {
		if f != nil && m.now >= f.deadline {
			m.out.Close = append(m.out.Close, f.lane)
			m.disconnected(f.lane)
		}
	}
}

// sessionOver reports whether the coordinator may have removed the member for
// its silence.
func (m *member) sessionOver() bool {
	return m.generation != strategy.NoGeneration && !m.waits() && m.now >= m.contact+m.cfg.Session
}

// wakeAt returns the next time at which there is something to do. The given
// times count too, if they are still to come.
func (m *member) wakeAt(times ...Time) Time {
	at := Never
	if m.state == Ended {
		return at
	}
	consider := func(matters bool, t Time) {
		if matters && t > m.now {
			at = min(at, t)
		}
	}
	for _, f := range m.flights {
		if f != nil {
			at = min(at, f.deadline)
		}
	}
	for _, t := range times {
		consider(true, t)
	}
	consider(true, m.retryAt)
	consider(true, m.partBy)
	consider(m.generation != strategy.NoGeneration && !m.waits(), m.contact+m.cfg.Session)
	consider(m.node >= 0 && m.flights[slotGroup] == nil, m.heartbeatAt)
	consider(len(m.commits) > 0 || len(m.doubtful) > 0, m.commitAt)
	consider(len(m.doubtful) > 0, m.confirmAt)
	consider(m.state == Leaving, m.leaveBy())
	consider(m.state == Leaving, m.leave.deadline)
	return at
}
