package grouplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/strategy"
)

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

// Errors for records that cannot be decoded.
var (
	// ErrUnknown means that a key or value has an unknown version, such as one
	// from a newer Kafka.
	ErrUnknown = errors.New("unsupported version")
	// ErrMalformed means that the bytes do not match their version's format.
	ErrMalformed = errors.New("malformed")
)

// newestValue is the newest supported version of commit and group values.
const newestValue = 4

// A Record is a decoded record of [Topic].
type Record struct {
	Kind  Kind
	Group string
	// Deleted marks a tombstone.
	Deleted bool

	At     strategy.TopicPartition // the partition of an offset commit
	Commit *CommitValue            // set for an offset commit, unless Deleted
	State  *GroupValue             // set for a classic group, unless Deleted

	Member   string         // the member id, in consumer protocol records about a member
	Consumer *ConsumerValue // set for a consumer protocol record, unless Deleted
}

// A CommitValue is an offset as it was committed.
type CommitValue struct {
	Offset      int64
	LeaderEpoch int32 // leader epoch of the last processed record; -1 if unknown
	Metadata    string
	Time        time.Time // the commit time, by the coordinator's clock
	Topic       TopicID   // zero before Kafka 4.2
}

// A GroupValue is the stored state of a classic group.
type GroupValue struct {
	ProtocolType     string
	Generation       int32
	Protocol, Leader string    // empty if the group has no members
	Since            time.Time // when the group entered this state; zero if unknown
	Members          []GroupMember
}

// A GroupMember is a member of a classic group.
type GroupMember struct {
	ID, InstanceID, ClientID, Host   string
	SessionTimeout, RebalanceTimeout time.Duration // RebalanceTimeout is negative where it is not known
	// Subscription and Assignment share memory with the record's value. Package
	// protocol decodes them.
	Subscription, Assignment []byte
}

// Decode decodes a record. A nil value is a tombstone. An error wraps
// [ErrUnknown] or [ErrMalformed]. Even after an error, Kind and Group are set
// if they could be read from the key. For record types whose values this
// package does not decode, only Kind, Group and Deleted are set.
func Decode(key, value []byte) (Record, error) {
	if len(key) < 2 {
		return Record{Kind: -1}, fmt.Errorf("key of %d bytes: %w", len(key), ErrMalformed)
	}

	r := Record{Kind: Kind(binary.BigEndian.Uint16(key)), Deleted: value == nil}
	switch _, known := kinds[r.Kind]; {
	case !known:
		return r, fmt.Errorf("key of version %d: %w", r.Kind, ErrUnknown)
	case r.Kind == Commit || r.Kind == LegacyCommit:
		return r.commit(key, value)
	case r.Kind == Group:
		return r.group(key, value)
	case r.Kind >= ConsumerGroup && r.Kind <= ConsumerCurrentAssignment:
		return r.consumer(key, value)
	}

	names, ok := keyTexts(key[2:], 1)
	if !ok {
		return r, fmt.Errorf("key of %s: %w", r.Kind, ErrMalformed)
	}
	r.Group = names[0]
	return r, nil
}

func (r Record) commit(key, value []byte) (Record, error) {
	var k kmsg.OffsetCommitKey
	if err := k.ReadFrom(key); err != nil {
		return r, fmt.Errorf("key of %s: %w: %w", r.Kind, ErrMalformed, err)
	}
	r.Group, r.At = k.Group, strategy.TopicPartition{Topic: k.Topic, Partition: k.Partition}
	if r.Deleted {
		return r, nil
	}

	if err := r.version(value, newestValue); err != nil {
		return r, err
	}
	v := kmsg.OffsetCommitValue{LeaderEpoch: -1} // older versions have no leader epoch
	if err := v.ReadFrom(value); err != nil {
		return r, fmt.Errorf("value of %s: %w: %w", r.Kind, ErrMalformed, err)
	}

	r.Commit = &CommitValue{
		Offset: v.Offset, LeaderEpoch: v.LeaderEpoch, Metadata: v.Metadata,
		Time: time.UnixMilli(v.CommitTimestamp), Topic: v.TopicID,
	}
	return r, nil
}

// group decodes the record of a classic group.
func (r Record) group(key, value []byte) (Record, error) {
	var groupKey kmsg.GroupMetadataKey
	if err := groupKey.ReadFrom(key); err != nil {
		return r, fmt.Errorf("key of %s: %w: %w", r.Kind, ErrMalformed, err)
	}
	r.Group = groupKey.Group
	if r.Deleted {
		return r, nil
	}

	if err := r.version(value, newestValue); err != nil {
		return r, err
	}
	var stored kmsg.GroupMetadataValue
	if err := stored.ReadFrom(value); err != nil {
		return r, fmt.Errorf("value of %s: %w: %w", r.Kind, ErrMalformed, err)
	}

	r.State = &GroupValue{
		ProtocolType: stored.ProtocolType, Generation: stored.Generation,
		Protocol: nullable.Text(stored.Protocol), Leader: nullable.Text(stored.Leader),
		Members: make([]GroupMember, len(stored.Members)),
	}
	if stored.CurrentStateTimestamp >= 0 {
		r.State.Since = time.UnixMilli(stored.CurrentStateTimestamp)
	}
	for i := range stored.Members {
		member := &stored.Members[i]
		r.State.Members[i] = GroupMember{
			ID: member.MemberID, InstanceID: nullable.Text(member.InstanceID),
			ClientID: member.ClientID, Host: member.ClientHost,
			SessionTimeout:   milliseconds(member.SessionTimeoutMillis),
			RebalanceTimeout: milliseconds(member.RebalanceTimeoutMillis),
			Subscription:     member.Subscription, Assignment: member.Assignment,
		}
	}
	return r, nil
}

// version rejects unknown value versions, which could otherwise be misread as
// older ones.
func (r Record) version(value []byte, newest int16) error {
	if len(value) < 2 {
		return fmt.Errorf("value of %s of %d bytes: %w", r.Kind, len(value), ErrMalformed)
	}
	if v := int16(binary.BigEndian.Uint16(value)); v < 0 || v > newest {
		return fmt.Errorf("value of %s of version %d: %w", r.Kind, v, ErrUnknown)
	}
	return nil
}

func milliseconds(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

// flexible reads Kafka's flexible format (KIP-482). It adds tagged fields and
// stricter checks to [kbin.Reader], whose reads return zero after an error.
type flexible struct{ kbin.Reader }

// fail makes Ok false, as any read of an impossible length does.
func (f *flexible) fail() { f.Span(-1) }

// text reads a string; a null is "".
func (f *flexible) text() string {
	b := f.CompactNullableBytes()
	if !utf8.Valid(b) {
		f.fail()
	}
	return string(b)
}

// count reads the length of an array whose elements take at least size bytes
// each. It thereby limits what a damaged record can allocate.
func (f *flexible) count(size int) int {
	n := int(f.Uvarint()) - 1
	if n > len(f.Src)/size {
		f.fail()
		return 0
	}
	return max(n, 0)
}

func (f *flexible) texts() []string {
	list := make([]string, f.count(1))
	for i := range list {
		list[i] = f.text()
	}
	return list
}

// tags reads tagged fields, and passes every tag and its body to the callback,
// which may be nil.
func (f *flexible) tags(each func(tag uint32, body *flexible)) {
	for n := f.Uvarint(); n > 0 && f.Ok(); n-- {
		tag := f.Uvarint()
		body := &flexible{kbin.Reader{Src: f.Span(int(f.Uvarint()))}}
		if each != nil {
			each(tag, body)
		}
		if !body.Ok() {
			f.fail()
		}
	}
}
