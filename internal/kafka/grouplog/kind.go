package grouplog

import "fmt"

// A Kind is a record's type, which Kafka stores as the version of its key.
type Kind int16

// Record types for offset commits and classic groups. This package decodes
// their values.
const (
	LegacyCommit Kind = 0 // like Commit, but written by Kafka 0.8.2
	Commit       Kind = 1 // the offset of one partition
	Group        Kind = 2 // a classic group: a generation with its members
)

// The kinds of the consumer protocol (KIP-848), whose values are also decoded.
// For all other kinds, only the group name is decoded.
const (
	ConsumerGroup             Kind = 3
	ConsumerPartitions        Kind = 4
	ConsumerMember            Kind = 5
	ConsumerTarget            Kind = 6
	ConsumerTargetMember      Kind = 7
	ConsumerCurrentAssignment Kind = 8
)

// kinds holds Kafka's name for each record type. The key of every listed type
// begins with the group name.
var kinds = map[Kind]string{
	LegacyCommit:              "LegacyOffsetCommit",
	Commit:                    "OffsetCommit",
	Group:                     "GroupMetadata",
	ConsumerGroup:             "ConsumerGroupMetadata",
	ConsumerPartitions:        "ConsumerGroupPartitionMetadata",
	ConsumerMember:            "ConsumerGroupMemberMetadata",
	ConsumerTarget:            "ConsumerGroupTargetAssignmentMetadata",
	ConsumerTargetMember:      "ConsumerGroupTargetAssignmentMember",
	ConsumerCurrentAssignment: "ConsumerGroupCurrentMemberAssignment",
	9:                         "ShareGroupPartitionMetadata",
	10:                        "ShareGroupMemberMetadata",
	11:                        "ShareGroupMetadata",
	12:                        "ShareGroupTargetAssignmentMetadata",
	13:                        "ShareGroupTargetAssignmentMember",
	14:                        "ShareGroupCurrentMemberAssignment",
	15:                        "ShareGroupStatePartitionMetadata",
	16:                        "ConsumerGroupRegularExpression",
	17:                        "StreamsGroupMetadata",
	18:                        "StreamsGroupPartitionMetadata",
	19:                        "StreamsGroupMemberMetadata",
	20:                        "StreamsGroupTargetAssignmentMetadata",
	21:                        "StreamsGroupTargetAssignmentMember",
	22:                        "StreamsGroupCurrentMemberAssignment",
	23:                        "StreamsGroupTopology",
}

// String returns Kafka's name for the kind, or a text such as "unknown (24)".
func (k Kind) String() string {
	if name, ok := kinds[k]; ok {
		return name
	}
	return fmt.Sprintf("unknown (%d)", int16(k))
}
