package grouplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// Why a record cannot be decoded.
var (
	// ErrUnknown means: its key or value has a version that is not known here, as a newer Kafka writes.
	ErrUnknown = errors.New("unsupported version")
	// ErrMalformed means: its bytes do not have the format that their version says.
	ErrMalformed = errors.New("malformed")
)

// newestValue is the newest version of values that is known, of commits and of groups.
const newestValue = 4

// A Record is one of [Topic].
type Record struct {
	Kind  Kind
	Group string
	// Deleted says that what the key names is no more: it has no value.
	Deleted bool

	At     strategy.TopicPartition // of a commit
	Commit *CommitValue            // nil unless it is one, and not deleted
	State  *GroupValue             // nil unless it is about a classic group, and not deleted

	Member   string         // of the consumer protocol, where it is about one
	Consumer *ConsumerValue // nil unless it is of the consumer protocol, and not deleted
}

// A CommitValue is an offset as it was committed.
type CommitValue struct {
	Offset      int64
	LeaderEpoch int32 // of the last record processed; -1 if that is not known
	Metadata    string
	Time        time.Time // by the coordinator's clock
	Topic       TopicID   // zero before Kafka 4.2
}

// A GroupValue is a classic group as its coordinator would find it after a restart.
type GroupValue struct {
	ProtocolType     string
	Generation       int32
	Protocol, Leader string    // "" of a group without members
	Since            time.Time // when it came into this state; zero if that is not known
	Members          []GroupMember
}

// A GroupMember is one of a classic group's.
type GroupMember struct {
	ID, InstanceID, ClientID, Host   string
	SessionTimeout, RebalanceTimeout time.Duration // RebalanceTimeout is negative where it is not known
	Subscription, Assignment         []byte        // as package protocol decodes them; they share memory with the record's value
}

// Decode reads a record; a value that is nil deletes. An error is [ErrUnknown] or [ErrMalformed], and says what of the record is meant; Kind and
// Group are set then as far as the key tells them. Of kinds that are known but not decoded, Kind, Group and Deleted are all there is.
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
	if err := r.version(value); err != nil {
		return r, err
	}
	v := kmsg.OffsetCommitValue{LeaderEpoch: -1} // which older versions do not have
	if err := v.ReadFrom(value); err != nil {
		return r, fmt.Errorf("value of %s: %w: %w", r.Kind, ErrMalformed, err)
	}
	r.Commit = &CommitValue{Offset: v.Offset, LeaderEpoch: v.LeaderEpoch, Metadata: v.Metadata, Time: time.UnixMilli(v.CommitTimestamp), Topic: v.TopicID}
	return r, nil
}

func (r Record) group(key, value []byte) (Record, error) {
	var k kmsg.GroupMetadataKey
	if err := k.ReadFrom(key); err != nil {
		return r, fmt.Errorf("key of %s: %w: %w", r.Kind, ErrMalformed, err)
	}
	r.Group = k.Group
	if r.Deleted {
		return r, nil
	}
	if err := r.version(value); err != nil {
		return r, err
	}
	var v kmsg.GroupMetadataValue
	if err := v.ReadFrom(value); err != nil {
		return r, fmt.Errorf("value of %s: %w: %w", r.Kind, ErrMalformed, err)
	}
	r.State = &GroupValue{
		ProtocolType: v.ProtocolType, Generation: v.Generation, Protocol: orEmpty(v.Protocol), Leader: orEmpty(v.Leader),
		Members: make([]GroupMember, len(v.Members)),
	}
	if v.CurrentStateTimestamp >= 0 {
		r.State.Since = time.UnixMilli(v.CurrentStateTimestamp)
	}
	for i := range v.Members {
		m := &v.Members[i]
		r.State.Members[i] = GroupMember{
			ID: m.MemberID, InstanceID: orEmpty(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost,
			SessionTimeout: milliseconds(m.SessionTimeoutMillis), RebalanceTimeout: milliseconds(m.RebalanceTimeoutMillis),
			Subscription: m.Subscription, Assignment: m.Assignment,
		}
	}
	return r, nil
}

// version refuses values that are newer than what is known, which may look like older ones.
func (r Record) version(value []byte) error {
	if len(value) < 2 {
		return fmt.Errorf("value of %s of %d bytes: %w", r.Kind, len(value), ErrMalformed)
	}
	if v := int16(binary.BigEndian.Uint16(value)); v < 0 || v > newestValue {
		return fmt.Errorf("value of %s of version %d: %w", r.Kind, v, ErrUnknown)
	}
	return nil
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func milliseconds(n int32) time.Duration { return time.Duration(n) * time.Millisecond }
