package membership

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// maxDeferral is the longest that a new member delays subscribing to a topic.
const maxDeferral = regexPatience

// A deferral delays a new member's subscription to the topics in
// [Subscribe.Unmarked]. Only an existing member can know whether such a topic
// was created after the group started. The delay lets an existing member get
// the topic's partitions first, and mark the topic as new in the group's
// committed offsets.
type deferral struct {
	topics     []string // the topics whose subscription is delayed, sorted
	describing bool     // a describe request is checking for running members
	until      Time     // when the delay ends; 0 until the group is described
	wakeAt     Time
}

func contains(sorted []string, topic string) bool {
	_, ok := slices.BinarySearch(sorted, topic)
	return ok
}

// deferTopics sets the topics whose subscription is delayed. Once the member
// has started, the list can only shrink.
func (m *ConsumerMachine) deferTopics(unmarked []string) {
	d := &m.deferred
	if m.state == Down {
		d.topics = slices.Clone(unmarked)
	}
	d.topics = slices.DeleteFunc(d.topics, func(t string) bool { return !contains(unmarked, t) })
}

// describeBeforeJoin sends a ConsumerGroupDescribe request if topics are
// deferred. It reports whether the join must wait for the response.
func (m *ConsumerMachine) describeBeforeJoin() bool {
	d := &m.deferred
	switch {
	case len(d.topics) == 0 && !d.describing || d.until > 0:
		return false
	case !m.laneFree():
	case d.describing: // the describe request got no response
		d.describing, d.until, d.wakeAt = false, m.now+maxDeferral, m.now+refreshPause
		m.out.Deferred = slices.Clone(d.topics)
		return false
	default:
		d.describing = true
		m.sendToGroup(wire.ConsumerDescribe{Group: m.cfg.Group})
	}
	return true
}

// describedBeforeJoin keeps a topic deferred only if a running member may be
// subscribed to it. The response does not show members' patterns, so they are
// assumed to equal this member's pattern. A member that is shutting down shows
// no subscription, so it counts as subscribed to every topic.
func (m *ConsumerMachine) describedBeforeJoin(r *wire.ConsumerDescribeReply) {
	defer m.throttle(r.Throttle)
	d := &m.deferred
	switch d.describing = false; {
	case r.Code.Kind() == wire.Moved:
		m.loseCoordinator()
		return
	case r.Code.Kind() == wire.Transient:
		m.retry()
		return
	case r.Code == wire.None || r.Code == wire.GroupIDNotFound:
		known, parting := map[string]bool{}, false
		for _, other := range r.Members {
			if other.Epoch != wire.StaticLeaveEpoch {
				for _, t := range slices.Concat(other.Topics, m.matched) {
					known[t] = true
				}
				parting = parting || len(other.Topics) == 0 && len(other.Owned) > 0
			}
		}
		d.topics = slices.DeleteFunc(d.topics, func(t string) bool { return !known[t] && !parting })
	}
	d.until, m.out.Deferred = m.now+maxDeferral, slices.Clone(d.topics)
}

// followDeferral requests refreshes of the group's committed offsets while the
// subscription to some topics is delayed.
func (m *ConsumerMachine) followDeferral() {
	switch d := &m.deferred; {
	case d.until == 0:
	case len(d.topics) == 0 || m.now >= d.until:
		if len(d.topics) > 0 {
			m.out.Trouble = append(m.out.Trouble, fmt.Errorf("no member has marked topics %v within %v, so they begin "+
				"at Start; that skips records if they are new to the group", d.topics, maxDeferral))
		}
		d.topics, d.wakeAt = nil, 0
	default:
		m.refresh()
		d.wakeAt = min(m.refreshAt, d.until)
	}
}

func (d *deferral) problem() error {
	if len(d.topics) == 0 {
		return nil
	}
	return fmt.Errorf("waiting up to %v for running members to show whether topic %s is new to the group",
		maxDeferral, d.topics[0])
}
