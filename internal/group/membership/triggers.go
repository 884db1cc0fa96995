package membership

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
)

// want has the member rebalance as soon as it can.
func (m *Machine) want(r Reason) { m.again, m.gatherBy = r, 0 }

// gather has it rebalance when [Config.Gather] has passed since the first change that is to be part of that, which is the reason.
func (m *Machine) gather(r Reason) { m.gatherFor(r, m.cfg.Gather) }

func (m *Machine) gatherFor(r Reason, wait Time) {
	if m.again == (Reason{}) {
		m.again, m.gatherBy = r, Never
	}
	m.gatherBy = min(m.gatherBy, m.now+wait)
}

// awaitLook has the driver look at the topics before the next join.
func (m *Machine) awaitLook() {
	if m.cfg.Look > 0 {
		m.out.Look, m.lookBy = true, m.now+m.cfg.Look
	}
}

// drain has partitions moved away, if the leader can be told.
func (m *Machine) drain() {
	switch {
	case m.cfg.sticky():
		m.out.Refused = ErrSticky
	case !m.draining:
		m.draining = true
		m.gather(Reason{Draining, "draining"})
	}
}

// setCapacity changes how much the member takes. One that is about to leave says what leaving has it say.
func (m *Machine) setCapacity(to int32) {
	switch {
	case m.parting != nil || m.state == Leaving:
	case to == 0:
		m.drain()
	case m.describable(m.cfg.Labels, to) && (m.draining || to != max(m.cfg.Capacity, 1)):
		m.draining, m.cfg.Capacity = false, to
		m.gather(Reason{SaysOther, "the capacity changed"})
	}
}

// setLabels changes what the member says of itself.
func (m *Machine) setLabels(to map[string]string) {
	if m.describable(to, m.cfg.Capacity) && !maps.Equal(to, m.cfg.Labels) {
		m.cfg.Labels = maps.Clone(to)
		m.gather(Reason{SaysOther, "the labels changed"})
	}
}

// describable says whether assignors can be told this, and else has the input refused.
func (m *Machine) describable(labels map[string]string, capacity int32) bool {
	if m.cfg.sticky() && (len(labels) > 0 || capacity > 1) {
		m.out.Refused = ErrSticky
		return false
	}
	for _, o := range m.cfg.Offers {
		u := protocol.UserData{Labels: labels, Capacity: capacity, Assignor: m.userData[o.Name]}
		u.Conversion = m.cfg.Conversion
		if _, err := u.AppendBinary(nil); err != nil {
			m.out.Refused = fmt.Errorf("membership: encoding the subscription for assignor %q: %w", o.Name, err)
			return false
		}
	}
	return true
}

// subscribe changes what the member reads.
func (m *Machine) subscribe(in Subscribe) {
	changed := m.setTopics(in)
	if in.UserData != nil {
		changed = changed || !maps.EqualFunc(in.UserData, m.userData, slices.Equal)
		m.userData = in.UserData
	}
	if changed {
		m.awaitUserData()
		m.gather(Reason{Subscribed, "the subscription changed"})
	}
	if in.Known != nil {
		m.learn(in.Known)
	}
}

// learn takes over what is known of topics, and notices changes.
func (m *Machine) learn(topics []TopicCount) {
	m.setKnown(topics)
	m.watch()
}

// watch asks for a round if topics are no longer as they were when the present
// assignment was made. Every member compares with what it knew before it
// joined, the leader also with its plan; so a change is noticed whoever sees it
// first. A topic of the plan that only others read may not be known yet.
func (m *Machine) watch() {
	if !slices.Equal(m.subscribed(), m.baseline) {
		m.gather(Reason{TopicsChanged, "topics changed"})
	}
	for i := range m.plan {
		t := &m.plan[i]
		n, ok := m.count(t.Topic)
		if ok && n != t.Partitions || !ok && t.seen {
			m.gather(Reason{TopicsChanged, "topics changed"})
		}
		t.seen = t.seen || ok
	}
}
