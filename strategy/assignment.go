package strategy

import (
	"cmp"
	"slices"
)

// An Assignment is an assignor's result: the partitions that each member is to
// own.
type Assignment struct {
	// Members maps each member id to its partitions. It includes members that
	// get no partitions. Each list is sorted by topic name and partition
	// number, and omits topics without partitions.
	Members map[string][]TopicPartitions
	// Unassigned lists the partitions that have a subscriber but are assigned
	// to no member, each with the reason.
	Unassigned []Unassigned
	// Stopped names the objective that the assignor was optimizing when its
	// work budget ran out. It is "" if the assignor finished. The assignment is
	// valid either way. For another cause, the objective is followed by ": "
	// and that cause.
	Stopped string
	// UserData is sent to members along with their partitions; see [Notifier].
	// It may be nil or omit members.
	UserData map[string][]byte
}

// Unassigned is a partition that is assigned to no member, although a member
// subscribes to its topic.
type Unassigned struct {
	Topic     string
	Partition int32
	Reason    Reason
	// For is the id of the member that will get a withheld partition in the
	// next round, or "" if the assignor names no member.
	For string
	// With names another partition that must move together with this one and
	// has not been revoked yet. The field is set if that is the only reason for
	// withholding this partition.
	With *TopicPartition
	// Intended says that the policy means to leave the partition unread. The
	// client that runs the assignor then does not warn about the partition, and
	// does not reject an edit of the policy because of it.
	Intended bool
}

// TopicPartition names one partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// Compare orders by topic, then by partition.
func (p TopicPartition) Compare(q TopicPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

// Count returns the number of partitions in a list.
func Count(list []TopicPartitions) (n int) {
	for i := range list {
		n += len(list[i].Partitions)
	}
	return n
}

// ByTopic groups a sorted list of partitions by topic.
func ByTopic(sorted []TopicPartition) []TopicPartitions {
	var out []TopicPartitions
	for _, p := range sorted {
		if n := len(out); n == 0 || out[n-1].Topic != p.Topic {
			out = append(out, TopicPartitions{Topic: p.Topic})
		}
		last := &out[len(out)-1]
		last.Partitions = append(last.Partitions, p.Partition)
	}
	return out
}

// A Reason says why a partition is unassigned.
type Reason string

// The reasons for leaving a partition unassigned.
const (
	// ReasonWithheld means that, in a cooperative rebalance, another member
	// still owns the partition or two members claim it. The partition is
	// assigned in the next round.
	ReasonWithheld Reason = "withheld"
	// ReasonIneligible means that the assignor's rules give the partition to no
	// member, and no other reason applies. It includes a function that chose
	// nobody, and a limit while a subscriber is idle. [Explain] tells which.
	ReasonIneligible Reason = "ineligible"
	// ReasonLimit means that every eligible member has reached the assignor's
	// limit on partitions.
	ReasonLimit Reason = "limit"
	// ReasonDraining means that only draining members are eligible, and the
	// assignor gives them nothing.
	ReasonDraining Reason = "draining"
)

// knownReasons lists all reasons, sorted.
var knownReasons = []Reason{ReasonDraining, ReasonIneligible, ReasonLimit, ReasonWithheld}

// Count returns the number of partitions assigned to member.
func (a *Assignment) Count(member string) int { return Count(a.Members[member]) }

// Withholds reports whether any partition is unassigned with [ReasonWithheld],
// so that another round is needed.
func (a *Assignment) Withholds() bool {
	return slices.ContainsFunc(a.Unassigned, func(u Unassigned) bool { return u.Reason == ReasonWithheld })
}

// sortUnassigned sorts by topic, partition and reason.
func sortUnassigned(list []Unassigned) {
	slices.SortFunc(list, func(a, b Unassigned) int {
		if c := cmp.Compare(a.Topic, b.Topic); c != 0 {
			return c
		}
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Reason, b.Reason))
	})
}
