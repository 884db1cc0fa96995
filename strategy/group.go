package strategy

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// NoGeneration is the generation of a member that has never received an
// assignment, or does not report its generation.
const NoGeneration int32 = -1

// A Group is the input to an assignor: the members and topics of a consumer
// group, as its leader sees them. It must not be modified after it is passed to
// an assignor.
type Group struct {
	Name       string
	Generation int32  // the generation that is being formed
	Leader     string // the id of the member that runs the assignor
	Topics     []Topic
	Members    []Member

	// table caches the result of Tabulate. It is valid only if table.Group
	// points to this group, so a copy of the group never uses it.
	table *Table
}

// A Topic describes a topic and its partitions. It may have no subscribers in
// the group.
type Topic struct {
	Name       string
	Partitions int32 // the partition count; partitions are numbered from 0

	// Racks lists the racks of each partition's replicas. Its length is
	// Partitions, or 0 if no racks are known. An empty entry means that the
	// partition's racks are unknown.
	Racks [][]string
	// Weights holds each partition's weight, such as lag or bytes per second,
	// within 0..[MaxWeight]. Its length is Partitions, or 0 if every partition
	// counts as 1.
	Weights []float64
	// LeaderRacks holds the rack of each partition's leader, or "" if it is
	// unknown. Its length is Partitions, or 0 if no racks are known.
	LeaderRacks []string
	// Signals holds per-partition measurements by name, such as [SignalLag].
	// Each list has one value per partition, within ±[MaxWeight]. A signal is
	// absent if it could not be measured for the topic. Some values may be
	// estimates; see [SignalEstimated].
	Signals map[string][]float64
}

// A Member is a group member, with the metadata that it sent when it joined.
type Member struct {
	ID         string
	InstanceID string   // set only for a static member (KIP-345)
	Rack       string   // the member's rack (KIP-881), or "" if unknown
	Topics     []string // the topics that the member subscribes to

	// Owned lists the partitions that the member claims to own, exactly as it
	// sent them. Generation is the generation of its last assignment. A claim
	// may be stale, name a deleted partition, or conflict with another member's
	// claim. [Tabulate] resolves these cases.
	Owned      []TopicPartitions
	Generation int32
	// Releasing lists the partitions in Owned that the member is already giving
	// up. Expecting lists the partitions that an earlier round chose for this
	// member, and that the member is preparing to consume. Both are hints for
	// [Cooperative]; other assignors can ignore them.
	Releasing, Expecting []TopicPartitions

	// Capacity is how much load the member should get relative to other
	// members. It is 0 if the member sets none, which counts as 1, so call
	// [Member.Share] for it. The function of [Choose] sees 1 instead.
	Capacity int32
	// Draining says that the member is about to leave. Such a member keeps only
	// partitions that no other member can take, and its Capacity is ignored.
	//
	// In scenarios and on the wire, capacity 0 means draining. Go needs a
	// separate field, because a struct literal that omits Capacity would
	// otherwise drain the member.
	Draining bool

	// Uptime is how long the member has been running, or 0 if it is not
	// reported. Members report it if an assignor uses [SignalUptime].
	Uptime time.Duration
	// Signals holds measurements of the member by name. Values are within
	// ±[MaxWeight].
	Signals map[string]float64

	Labels   map[string]string // labels that the member reports, such as host, zone or tier
	UserData []byte            // data from the member's assignor; see [UserDataProvider]
}

// TopicPartitions lists partitions of one topic.
type TopicPartitions struct {
	Topic      string
	Partitions []int32
}

// Equal reports whether tp and other list the same partitions of the same
// topic, in the same order.
func (tp TopicPartitions) Equal(other TopicPartitions) bool {
	return tp.Topic == other.Topic && slices.Equal(tp.Partitions, other.Partitions)
}

// Share returns the member's effective capacity: 0 for a draining member, and
// at least 1 for any other.
func (m *Member) Share() int32 {
	switch {
	case m.Draining:
		return 0
	case m.Capacity == 0:
		return 1
	}
	return m.Capacity
}

// Compare orders members as Kafka's assignors do: static members by instance
// id, then dynamic members by member id. Ids are compared bytewise, whereas
// Java compares UTF-16 code units. The orders differ only if ids mix characters
// above U+FFFF with characters from U+E000 to U+FFFF.
func (m *Member) Compare(other *Member) int {
	switch {
	case m.InstanceID != "" && other.InstanceID != "":
		return cmp.Or(cmp.Compare(m.InstanceID, other.InstanceID), cmp.Compare(m.ID, other.ID))
	case m.InstanceID != "":
		return -1
	case other.InstanceID != "":
		return 1
	}
	return cmp.Compare(m.ID, other.ID)
}

// Clone returns a deep copy of g.
func (g *Group) Clone() *Group {
	clone := *g

	clone.Topics = slices.Clone(g.Topics)
	for i := range clone.Topics {
		topic := &clone.Topics[i]
		topic.Weights = slices.Clone(topic.Weights)
		topic.LeaderRacks = slices.Clone(topic.LeaderRacks)
		topic.Signals = maps.Clone(topic.Signals)
		for name, list := range topic.Signals {
			topic.Signals[name] = slices.Clone(list)
		}
		topic.Racks = slices.Clone(topic.Racks)
		for p := range topic.Racks {
			topic.Racks[p] = slices.Clone(topic.Racks[p])
		}
	}

	clone.Members = slices.Clone(g.Members)
	for i := range clone.Members {
		member := &clone.Members[i]
		member.Topics = slices.Clone(member.Topics)
		member.Owned = clonePartitions(member.Owned)
		member.Releasing = clonePartitions(member.Releasing)
		member.Expecting = clonePartitions(member.Expecting)
		member.Labels = maps.Clone(member.Labels)
		member.Signals = maps.Clone(member.Signals)
		member.UserData = slices.Clone(member.UserData)
	}
	return &clone
}

// clonePartitions copies a list with all its partitions in one allocation.
func clonePartitions(list []TopicPartitions) []TopicPartitions {
	if list == nil {
		return nil
	}
	all := make([]int32, 0, Count(list))
	out := make([]TopicPartitions, len(list))
	for i := range list {
		from := len(all)
		all = append(all, list[i].Partitions...)
		out[i] = TopicPartitions{Topic: list[i].Topic, Partitions: all[from:len(all):len(all)]}
	}
	return out
}

// isAway reports whether a rack has no replica of a partition. It is false if
// the rack or the replicas' racks are unknown.
func (t *Topic) isAway(partition int, rack string) bool {
	if len(t.Racks) == 0 || rack == "" {
		return false
	}
	return len(t.Racks[partition]) > 0 && !slices.Contains(t.Racks[partition], rack)
}
