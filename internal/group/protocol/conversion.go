package protocol

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Conversion states whether a member lets the broker convert its group to the
// consumer protocol of KIP-848. The broker refuses to convert while any
// assignment has non-empty user data, so a static member may ask the leader to
// omit its [Checksum]. In place of the checksum, the assignment lists every
// subscribed topic, even topics without assigned partitions. Its user data is
// null if the member had default settings (see [Plain]), and empty otherwise.
type Conversion uint8

// Values of [UserData.Conversion]. The zero value is omitted from the encoding.
const (
	// ConversionAllowed asks the leader to omit the checksum,
	// [UserData.FirstAdded] and [UserData.Peers] from the assignment.
	ConversionAllowed Conversion = 1
	ConversionRefused Conversion = 2
	// ConversionUnstated is the leader's reply to a member that sent no
	// Conversion, if it is static or the group has its own assignor. It shows
	// that the leader supports the field.
	ConversionUnstated Conversion = 3
	// ConversionIfPlain asks the leader to omit the checksum while the member
	// has default settings (see [Plain]).
	ConversionIfPlain Conversion = 4
)

// Conversions maps the values of a user's setting to what the member sends.
var Conversions = map[string]Conversion{"auto": 0, "allow": ConversionAllowed, "refuse": ConversionRefused}

// Plain reports whether m has no labels, has the default capacity and is not
// draining.
func Plain(m *strategy.Member) bool { return len(m.Labels) == 0 && m.Capacity <= 1 && !m.Draining }

// DropsChecksum reports whether the leader may omit the checksum from the
// assignment of static member m.
func (c Conversion) DropsChecksum(m *strategy.Member) bool {
	return c == ConversionAllowed || c == ConversionIfPlain && Plain(m)
}

// AssignedBy makes [Join.EncodeAssignments] block a conversion that would replace
// this assignor by the broker's. Only the default assignor may be replaced
// without the members' consent.
func (j *Join) AssignedBy(a strategy.Assignor) {
	j.ownAssignor = j.name != CooperativeStickyName || strategy.ConstrainerOf(a) != nil
}

// staysClassic reports whether member i gets user data in order to block a
// conversion.
func (j *Join) staysClassic(i int) bool {
	switch j.Conversions[i] {
	case ConversionRefused:
		return true
	case ConversionAllowed:
		return false
	}

	// A member without an envelope may be another client, if it has user data or the
	// name is Kafka's. Sarama would send ours in its next join, instead of its own.
	shared := slices.Contains([]string{"range", "roundrobin", CooperativeStickyName}, j.name)
	foreign := !j.enveloped[i] && (shared || len(j.Members[i].UserData) > 0)
	return j.ownAssignor && !foreign
}

// idleTopics returns the topics of which no partition is assigned.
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
