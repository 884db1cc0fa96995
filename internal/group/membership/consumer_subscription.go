package membership

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// regexPatience is how long a broker may take to assign a new topic that
// matches a regex. The broker resolves regexes at most every 10 s, and then
// needs a few heartbeats to assign the partitions.
const regexPatience = 30 * time.Second

// A regexSubscription lets the broker add a new topic for all members at once.
// If members subscribed by name one after another, the first member would get
// all the topic's partitions, and lose partitions of other topics in exchange.
//
// Members still subscribe to existing topics by name, because a new regex
// matches nothing until the broker has resolved it.
type regexSubscription struct {
	text    string
	dropped string // a regex that the member has stopped using after an error
	// implied maps each topic that is subscribed only through the regex to the
	// deadline for subscribing to it by name.
	implied map[string]Time
}

// activeRegex returns the regex to send in heartbeats. It is empty while the
// member drains or defers topics, as the regex would subscribe to them anyway.
func (m *ConsumerMachine) activeRegex() string {
	if m.draining || len(m.deferred.topics) > 0 || m.regex.text == m.regex.dropped {
		return ""
	}
	return m.regex.text
}

// regexStated reports whether the broker has acknowledged the active regex, or
// its absence.
func (m *ConsumerMachine) regexStated() bool {
	return m.acked != nil && m.acked.Regex == m.activeRegex()
}

// setRegex records the regex, and the newly created topics that are subscribed
// only through it. Each keeps its first deadline. A topic that the member
// already subscribes to by name stays so, which is why setRegex must run before
// setTopics.
func (m *ConsumerMachine) setRegex(in *Subscribe) {
	implied := map[string]Time{}
	for _, t := range in.Created {
		if until, ok := m.regex.implied[t]; ok {
			implied[t] = until
		} else if !m.subscribes(t) {
			implied[t] = m.now + regexPatience
		}
	}
	m.regex.text, m.regex.implied = in.Regex, implied
}

// followRegex subscribes to a topic by name if the regex matches it, but the
// member has had none of its partitions for the duration regexPatience. The
// broker may have missed the topic, because it resolves a regex with one
// member's ACLs and ignores ACL changes. If the broker did match the topic,
// adding the name moves no partition.
func (m *ConsumerMachine) followRegex() {
	implied := m.regex.implied

	// Without the regex, the broker learns of the topics only by name.
	if m.activeRegex() == "" || !m.regexStated() {
		clear(implied)
	}
	if len(implied) == 0 {
		return
	}

	// A partition of the topic shows that the regex works for it.
	for _, p := range m.assigned {
		if implied[p.Topic] > 0 {
			implied[p.Topic] = m.now + regexPatience
		}
	}
	maps.DeleteFunc(implied, func(_ string, until Time) bool { return m.now >= until })
}

// maxDeferral is the longest that a new member delays subscribing to a topic.
const maxDeferral = regexPatience

// Unstarted lists the partitions of a topic that have no offset.
type Unstarted struct {
	Topic      string
	Partitions []strategy.TopicPartition // sorted
	// NeedsOffsets is true if only their offsets end the wait. Otherwise it is
	// enough that other members own the partitions.
	NeedsOffsets bool
	// Guessed is true if the member would otherwise start the partitions at
	// their beginning. A wait in vain then skips no record.
	Guessed bool
}

// A deferral delays a new member's subscription to the topics in
// [Subscribe.Unstarted]. Only a running member can know whether their
// partitions were added after the group subscribed, and so must be read from
// the beginning. The delay lets that member get the partitions first, and store
// their start offsets.
type deferral struct {
	topics     []string // the topics whose subscription is delayed, sorted
	unstarted  map[string]Unstarted
	owned      set  // partitions that other members have owned, by topic id
	describing bool // a describe request is checking for running members
	describeAt Time // when to describe the group next
	until      Time // when the delay ends; 0 until the group is described
	wakeAt     Time // when followDeferral must run next, or 0
}

func contains(sorted []string, topic string) bool {
	_, ok := slices.BinarySearch(sorted, topic)
	return ok
}

// deferTopics sets the topics whose subscription is delayed. A topic is dropped
// once all its partitions have offsets. After the member has started, the list
// can only shrink, because unsubscribing would cost the member its partitions.
func (m *ConsumerMachine) deferTopics(unstarted []Unstarted) {
	d := &m.deferred
	d.unstarted = map[string]Unstarted{}
	for _, u := range unstarted {
		d.unstarted[u.Topic] = u
	}

	if m.state == Down {
		d.topics = slices.Sorted(maps.Keys(d.unstarted))
	}
	d.topics = slices.DeleteFunc(d.topics, func(t string) bool { return len(d.unstarted[t].Partitions) == 0 })
}

// describeForDeferral sends a ConsumerGroupDescribe request before the join,
// and then between heartbeats, while topics are deferred. It reports whether
// other requests must wait.
func (m *ConsumerMachine) describeForDeferral() bool {
	d := &m.deferred

	// The first request precedes the join, as it shows whether there is anybody
	// to wait for. Later ones alternate with heartbeats, which keep the session
	// alive.
	due := len(d.topics) > 0 && (d.until == 0 || m.move.afterHeartbeat && m.now >= d.describeAt)
	switch {
	case !due && !d.describing:
		return false
	case !m.maySendToGroup():
		// Only the first request holds the join back.
		return d.until == 0
	case d.describing: // the describe request got no response
		d.describing = false
		m.continueDeferral()
		return false
	}

	d.describing = true
	m.sendToGroup(wire.ConsumerDescribe{Group: m.cfg.Group})
	return true
}

// handleDeferralDescribe applies the response to a deferral's describe request.
// A missing group has no members to wait for. If the broker refuses the
// request, a dynamic member must assume that there are some, and waits.
func (m *ConsumerMachine) handleDeferralDescribe(r *wire.ConsumerDescribeReply) {
	defer m.throttle(r.Throttle)
	m.deferred.describing = false

	switch {
	case r.Code.Kind() == wire.Moved:
		m.loseCoordinator()
		return
	case r.Code.Kind() == wire.Transient:
		m.retry()
		return
	case r.Code == wire.None || r.Code == wire.GroupIDNotFound:
		m.narrowDeferral(r)
	case m.cfg.InstanceID != "": // the member may own partitions, which a wait would cost it
		m.deferred.topics = nil
	}

	m.continueDeferral()
}

// narrowDeferral keeps a topic deferred only if a running member may have yet
// to start it, that is, to store its start offsets. The response does not show
// members' patterns, so they are assumed to select the same topics as this
// member's (m.matched). A member that is shutting down shows no subscription,
// so it counts as subscribed to every topic. A restarted static member does not
// defer the topics of its own partitions, or it would lose them.
func (m *ConsumerMachine) narrowDeferral(reply *wire.ConsumerDescribeReply) {
	deferred := &m.deferred

	var owned []wire.TopicPartitions
	subscribed := map[string]bool{} // by a running member
	kept := map[string]bool{}       // topics of this member's previous instance
	stopping := false               // another member is shutting down
	for _, other := range reply.Members {
		if other.ID == m.memberID {
			continue
		}
		if m.cfg.InstanceID != "" && other.InstanceID == m.cfg.InstanceID {
			for _, p := range m.byName(byID(other.Owned)) {
				kept[p.Topic] = true
			}
		}
		owned = append(owned, other.Owned...)

		// A static member that has left keeps its partitions, but cannot start
		// any.
		if other.Epoch != wire.StaticLeaveEpoch {
			for _, t := range slices.Concat(other.Topics, m.matched) {
				subscribed[t] = true
			}
			stopping = stopping || len(other.Topics) == 0 && len(other.Owned) > 0
		}
	}

	// Only earlier responses count, which gives an owner time to store a start.
	ownedEarlier := m.byName(deferred.owned)
	deferred.owned = deferred.owned.plus(byID(owned))

	deferred.topics = slices.DeleteFunc(deferred.topics, func(topic string) bool {
		unstarted := deferred.unstarted[topic]
		alone := !subscribed[topic] && !stopping
		switch {
		case kept[topic]:
			return true
		case unstarted.NeedsOffsets:
			// If the other members leave during the wait, it goes on, so that
			// followDeferral warns of records that may be skipped.
			return alone && (deferred.until == 0 || unstarted.Guessed)
		}
		return alone || len(set(unstarted.Partitions).minus(ownedEarlier)) == 0
	})
}

// continueDeferral schedules the next describe request after one has ended. The
// first one begins the wait, and so lets the member join.
func (m *ConsumerMachine) continueDeferral() {
	d := &m.deferred
	d.describeAt = m.now + refreshPause
	if d.until == 0 {
		d.until = m.now + maxDeferral
		d.wakeAt = d.describeAt
		m.out.Deferred = slices.Clone(d.topics)
	}
}

// followDeferral ends the deferral once no topic is left or its time is up.
// Until then it requests refreshes, which show whether the partitions have
// offsets by now.
func (m *ConsumerMachine) followDeferral() {
	switch d := &m.deferred; {
	case d.until == 0:
		// The wait has not begun.
	case len(d.topics) == 0 || m.now >= d.until:
		// Warn only of topics in which records may be skipped.
		d.topics = slices.DeleteFunc(d.topics, func(t string) bool { return d.unstarted[t].Guessed })
		if len(d.topics) > 0 {
			m.out.Trouble = append(m.out.Trouble, fmt.Errorf("no member has started all partitions of topics %v "+
				"within %v; records may be skipped if the topics are new to the group", d.topics, maxDeferral))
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
	return fmt.Errorf("waiting up to %v for running members to start the partitions of topic %s",
		maxDeferral, d.topics[0])
}
