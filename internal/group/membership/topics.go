package membership

import (
	"cmp"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// m.known is the latest metadata. In this file, the member's partitions are
// those in m.assigned and those in m.announced.

// setTopics replaces the subscription, and reports whether it has changed.
func (m *member) setTopics(in Subscribe) bool {
	topics := slices.Compact(slices.Sorted(slices.Values(in.Topics)))
	changed := !slices.Equal(topics, m.topics)
	m.topics = topics
	m.forgetTopics(in.Gone)
	return changed
}

// setKnown replaces the metadata, and notices deleted and recreated topics.
func (m *member) setKnown(topics []TopicCount) {
	before := m.subscribed()
	m.known = sortedCounts(topics)
	m.noticeShrunk(before)
	m.noticeRecreated()
}

// forgetTopics records the given topics as deleted, for [Callback.Gone]. It
// drops the state of unsubscribed topics in which the member has no partitions.
// The id of a topic with partitions is kept, because a deleted topic leaves a
// pattern's subscription and may return under a new id.
func (m *member) forgetTopics(gone []string) {
	has := map[string]bool{}
	for _, p := range m.announced.plus(m.assigned) {
		has[p.Topic] = true
	}
	for _, t := range gone {
		m.deletedTopics[t] = true
	}

	maps.DeleteFunc(m.deletedTopics, func(t string, _ bool) bool { return m.subscribes(t) || !has[t] })
	maps.DeleteFunc(m.ids, func(t string, _ [16]byte) bool { return !m.subscribes(t) && !has[t] })
}

// noticeShrunk records the member's partitions that have disappeared since the
// previous metadata.
func (m *member) noticeShrunk(before []TopicCount) {
	for _, t := range before {
		if n, _ := m.count(t.Topic); n < t.Partitions {
			went := func(p strategy.TopicPartition) bool { return p.Topic == t.Topic && p.Partition >= n }
			m.vanished = m.vanished.plus(m.announced.plus(m.assigned).filter(went))
		}
	}
	m.forgetVanished()
}

// forgetVanished forgets deleted partitions and topics once the member no
// longer holds them. If they are assigned again, they belong to a recreated
// topic.
func (m *member) forgetVanished() {
	m.vanished = m.vanished.filter(func(p strategy.TopicPartition) bool {
		n, _ := m.count(p.Topic)
		return p.Partition >= n && (m.announced.has(p) || m.assigned.has(p))
	})
	maps.DeleteFunc(m.ids, func(topic string, _ [16]byte) bool {
		of := func(p strategy.TopicPartition) bool { return p.Topic == topic }
		_, exists := m.count(topic)
		return !exists && !slices.ContainsFunc(m.announced, of) && !slices.ContainsFunc(m.assigned, of)
	})
}

// noticeRecreated marks the partitions of topics whose id has changed as lost,
// so that old offsets are not committed to the new topic. The partitions are
// assigned again after the Lost callback. A zero id means that the broker
// reports none.
func (m *member) noticeRecreated() {
	for _, t := range m.known {
		if t.ID == ([16]byte{}) || !m.subscribes(t.Topic) {
			continue
		}
		if before, ok := m.ids[t.Topic]; ok && before != t.ID {
			had := m.announced.filter(func(p strategy.TopicPartition) bool { return p.Topic == t.Topic })
			m.recreated = m.recreated.plus(had)
			m.loseSome(had, m.generation)
		}
		m.ids[t.Topic] = t.ID
	}
}

// gone reports whether the member has observed the deletion of partition p.
// Absence from the metadata is not enough: the leader may assign a new
// partition before this member refreshes its metadata.
func (m *member) gone(p strategy.TopicPartition) bool {
	return m.deletedTopics[p.Topic] || m.subscribes(p.Topic) && m.vanished.has(p)
}

func (m *member) subscribes(topic string) bool { return contains(m.topics, topic) }

// subscribed returns the metadata of the subscribed topics.
func (m *member) subscribed() []TopicCount {
	var out []TopicCount
	for _, t := range m.topics {
		if n, ok := m.count(t); ok {
			out = append(out, TopicCount{Topic: t, Partitions: n})
		}
	}
	return out
}

func (m *member) count(topic string) (int32, bool) {
	i, ok := slices.BinarySearchFunc(m.known, topic, func(t TopicCount, name string) int {
		return cmp.Compare(t.Topic, name)
	})
	if !ok {
		return 0, false
	}
	return m.known[i].Partitions, true
}

func sortedCounts(topics []TopicCount) []TopicCount {
	topics = slices.Clone(topics)
	slices.SortFunc(topics, func(a, b TopicCount) int { return cmp.Compare(a.Topic, b.Topic) })
	return topics
}
