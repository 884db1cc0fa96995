package membership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
)

// requestRejoin starts a rebalance as soon as possible.
func (m *Machine) requestRejoin(r Reason) { m.rejoinReason, m.gatherBy = r, 0 }

// rejoin starts a rebalance for a reason that the leader cannot see in the
// members' metadata. Joins report that until one leads to an assignment.
func (m *Machine) rejoin(in Rejoin) {
	m.rejoins.asked++
	m.requestRejoin(Reason{cmp.Or(in.Cause, rejoin.Asked), in.Reason})
}

// gather requests a rebalance that starts once [Config.Gather] has passed since
// the first pending change. The rebalance gets the reason of that first change.
func (m *Machine) gather(r Reason) { m.gatherFor(r, m.cfg.Gather) }

// gatherFor is like gather, with the given wait. Later changes never postpone
// the rebalance.
func (m *Machine) gatherFor(r Reason, wait Time) {
	if m.rejoinReason == (Reason{}) {
		m.rejoinReason, m.gatherBy = r, Never
	}
	m.gatherBy = min(m.gatherBy, m.now+wait)
}

// awaitMetadata makes the next join wait for a metadata refresh.
func (m *Machine) awaitMetadata() {
	if m.cfg.RefreshWait > 0 {
		m.out.RefreshPattern, m.metadataBy = true, m.now+m.cfg.RefreshWait
	}
}

// drain asks the leader to move all partitions away.
func (m *Machine) drain() {
	switch {
	case m.cfg.sticky():
		m.out.Refused = ErrSticky
	case !m.draining:
		m.draining = true
		m.gather(Reason{rejoin.Draining, "draining"})
	}
}

// setCapacity changes the capacity, where 0 means draining. A member that is
// shutting down ignores it, as a capacity would undo the draining for its
// hand-over.
func (m *Machine) setCapacity(to int32) {
	switch {
	case m.pendingLeave != nil || m.state == Leaving:
	case to == 0:
		m.drain()
	case m.describable(m.cfg.Labels, to) && (m.draining || to != max(m.cfg.Capacity, 1)):
		m.draining, m.cfg.Capacity = false, to
		m.gather(Reason{rejoin.MemberChanged, "the capacity changed"})
	}
}

func (m *Machine) setLabels(to map[string]string) {
	if m.describable(to, m.cfg.Capacity) && !maps.Equal(to, m.cfg.Labels) {
		m.cfg.Labels = maps.Clone(to)
		m.gather(Reason{rejoin.MemberChanged, "the labels changed"})
	}
}

// describable reports whether every assignor's user data can carry these labels
// and this capacity, and otherwise sets Output.Refused. The check cannot wait
// for the next join, where an encoding error would shut the member down.
func (m *Machine) describable(labels map[string]string, capacity int32) bool {
	// sticky is true for any assignor whose user data has a format of its own,
	// such as Java's sticky assignor. No such format has room for these.
	if m.cfg.sticky() && (len(labels) > 0 || capacity > 1) {
		m.out.Refused = ErrSticky
		return false
	}

	for _, o := range m.cfg.Offers {
		u := protocol.UserData{Labels: labels, Capacity: capacity, Assignor: m.userData[o.Name]}
		u.Conversion = m.cfg.Conversion
		u.Rollout = m.describeRollout()
		if _, err := u.AppendBinary(nil); err != nil {
			m.out.Refused = fmt.Errorf("membership: encoding the subscription for assignor %q: %w", o.Name, err)
			return false
		}
	}
	return true
}

// subscribe applies a [Subscribe] input. The leader sees topics and user data
// only in a join, so a change of either requests a rebalance.
func (m *Machine) subscribe(in Subscribe) {
	changed := m.setTopics(in)

	// The next join tells the leader which partitions were added since the
	// group subscribed. That alone needs no rebalance.
	m.baselines = in.Baselines
	if in.UserData != nil {
		changed = changed || !maps.EqualFunc(in.UserData, m.userData, slices.Equal)
		m.userData = in.UserData
	}

	if changed {
		// An assignor's user data may depend on the topics.
		m.awaitUserData()
		m.gather(Reason{rejoin.Subscribed, "the subscription changed"})
	}
	if in.Known != nil {
		m.applyMetadata(in.Known)
	}
}

// applyMetadata stores the metadata and checks it for changes.
func (m *Machine) applyMetadata(topics []TopicCount) {
	m.setKnown(topics)
	m.checkTopics()
}

// checkTopics requests a rebalance if topics have changed since the assignment,
// because the coordinator does not watch them. Every member compares the
// current metadata with its metadata at the last join. The leader also compares
// it with the assignor's input, which covers the other members' topics. It
// skips topics that no [Metadata] input has listed yet, as their absence is no
// deletion.
func (m *Machine) checkTopics() {
	if !slices.Equal(m.subscribed(), m.baseline) {
		m.gather(Reason{rejoin.TopicsChanged, "topics changed"})
	}

	for i := range m.assignedTopics {
		t := &m.assignedTopics[i]
		n, ok := m.count(t.Topic)
		if ok && n != t.Partitions || !ok && t.seen {
			m.gather(Reason{rejoin.TopicsChanged, "topics changed"})
		}
		t.seen = t.seen || ok
	}
}

// A Reason describes why a member rejoins. The zero value means no reason.
type Reason struct {
	Cause rejoin.Cause
	Text  string // sent to the coordinator, and logged
}

// The reasons for the rounds that follow another round or precede leaving.
var (
	followUpReason     = Reason{rejoin.FollowUp, "second round: reassigning the revoked partitions"}
	announcedReason    = Reason{rejoin.Announced, "second round: carrying out the announced moves"}
	noFollowUpReason   = Reason{rejoin.FollowUpMissing, "the expected second round did not start"}
	interruptedReason  = Reason{rejoin.Interrupted, "the previous rebalance was interrupted"}
	lastHandOverReason = Reason{rejoin.ShuttingDown, "handing over partitions before leaving"}
)

// wording returns the text that tells the coordinator of a reason.
func (c *Config) wording(r Reason) string {
	if c.Reword == nil {
		return r.Text
	}
	return c.Reword(r)
}
