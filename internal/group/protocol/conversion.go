package protocol

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Conversion says whether a member lets the broker convert its group to the
// consumer protocol of KIP-848. The broker refuses that while any assignment
// has user data, so a static member may do without its [Checksum]. Its
// assignment then lists every subscribed topic, also those without partitions.
// Its user data is null if the member was [Plain], and otherwise empty.
type Conversion uint8

// Values of [UserData.Conversion]. Zero is not written.
const (
	// ConversionAllowed gives up the checksum, baselines and peers.
	ConversionAllowed Conversion = 1
	ConversionRefused Conversion = 2
	// ConversionUnstated is the leader's reply to a static member that sent
	// nothing. It shows that this leader would have understood.
	ConversionUnstated Conversion = 3
	// ConversionIfPlain gives up the checksum while the member is [Plain].
	ConversionIfPlain Conversion = 4
)

// Plain reports whether m has no labels and the default share.
func Plain(m *strategy.Member) bool { return len(m.Labels) == 0 && m.Capacity <= 1 && !m.Draining }

// DropsChecksum reports whether m, if static, does without its checksum.
func (c Conversion) DropsChecksum(m *strategy.Member) bool {
	return c == ConversionAllowed || c == ConversionIfPlain && Plain(m)
}

// idleTopics returns the topics that have no partition in assigned.
func idleTopics(topics []string, assigned []strategy.TopicPartitions) []string {
	busy := make(map[string]bool, len(assigned))
	for _, tp := range assigned {
		busy[tp.Topic] = busy[tp.Topic] || len(tp.Partitions) > 0
	}
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return busy[topic] })
}

// ListedTopics returns the sorted topics of a valid encoded assignment,
// including those without partitions.
func ListedTopics(assignment []byte) (topics []string) {
	r := reader{data: assignment}
	r.version(Newest)
	for range r.count("", 6) {
		topics = append(topics, string(r.text("")))
		for range r.count("", 4) {
			r.int32("")
		}
	}
	slices.Sort(topics)
	return topics
}
