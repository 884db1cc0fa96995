package grouplog

import (
	"encoding/base64"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kbin"
)

// A TopicID identifies a topic in records of the consumer protocol.
type TopicID [16]byte

// String formats the id as Kafka does.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// A ConsumerValue is the value of a record of the consumer protocol. Which
// fields are set depends on the record's kind.
type ConsumerValue struct {
	// Epoch is set in ConsumerGroup and ConsumerTarget records. In a
	// ConsumerCurrentAssignment record, it is the member epoch.
	Epoch  int32
	Time   time.Time         // when the target assignment was computed (ConsumerTarget); zero if unknown
	Topics []NamedTopic      // the subscribed topics, in a ConsumerPartitions record
	Member *ConsumerMetadata // the member's metadata, in a ConsumerMember record
	// Assigned is the member's target assignment in a ConsumerTargetMember
	// record, and its owned partitions in a ConsumerCurrentAssignment record.
	Assigned []TopicNumbers
	// Pending lists the partitions that the member has yet to revoke, in a
	// ConsumerCurrentAssignment record.
	Pending []TopicNumbers
	// State is the member's state in a ConsumerCurrentAssignment record: 0 is
	// stable, 1 is revoking, and 2 is waiting for other members to revoke.
	State int8
}

// A NamedTopic is a topic that members subscribe to.
type NamedTopic struct {
	ID         TopicID
	Name       string
	Partitions int32
}

// TopicNumbers are partitions of one topic.
type TopicNumbers struct {
	ID         TopicID
	Partitions []int32
}

// ConsumerMetadata is a member's identity, subscription and settings.
type ConsumerMetadata struct {
	InstanceID, Rack, ClientID, Host string
	Topics                           []string
	Pattern                          string // the subscribed regex, or ""
	RebalanceTimeout                 time.Duration
	Assignor                         string // the requested server-side assignor; "" for any
	Classic                          bool   // the member uses the classic protocol
	SessionTimeout                   time.Duration
}

// consumer decodes a record of the consumer protocol (key versions 3 to 8).
// Each key has the group name, followed by the member id if the record is about
// a member.
func (r Record) consumer(key, value []byte) (Record, error) {
	texts := 1
	if r.Kind == ConsumerMember || r.Kind == ConsumerTargetMember || r.Kind == ConsumerCurrentAssignment {
		texts = 2
	}

	// The names follow the key's 2-byte version. The group is reported even if
	// the rest of the key is malformed.
	names, ok := keyTexts(key[2:], texts)
	if len(names) > 0 {
		r.Group = names[0]
	}
	if !ok {
		return r, fmt.Errorf("key of %s: %w", r.Kind, ErrMalformed)
	}
	if texts == 2 {
		r.Member = names[1]
	}
	if r.Deleted {
		return r, nil
	}

	// The value starts with a version of its own.
	if err := r.version(value, 0); err != nil {
		return r, err
	}

	fields := &flexible{kbin.Reader{Src: value[2:]}}
	decoded := &ConsumerValue{}
	decoded.read(fields, r.Kind)
	if !fields.Ok() {
		return r, fmt.Errorf("value of %s: %w", r.Kind, ErrMalformed)
	}
	r.Consumer = decoded
	return r, nil
}

// keyTexts reads n strings with 16-bit lengths. If the key is too short, it
// returns those read so far.
func keyTexts(b []byte, n int) (list []string, ok bool) {
	key := kbin.Reader{Src: b}
	for range n {
		text := key.String()
		if !key.Ok() || !utf8.ValidString(text) {
			return list, false
		}
		list = append(list, text)
	}
	return list, true
}

// read decodes a value's fields in the order of Kafka's schema for that kind.
// Each value ends with tagged fields. After an error, fields.Ok is false.
func (v *ConsumerValue) read(fields *flexible, kind Kind) {
	switch kind {
	case ConsumerGroup:
		v.Epoch = fields.Int32()
		fields.tags(nil)
	case ConsumerPartitions:
		// A topic takes at least 23 bytes: 16 for its id, 4 for its partition
		// count, and 1 each for its name, racks and tags.
		v.Topics = make([]NamedTopic, fields.count(23))
		for i := range v.Topics {
			v.Topics[i] = namedTopic(fields)
		}
		fields.tags(nil)
	case ConsumerMember:
		v.Member = metadata(fields)
	case ConsumerTarget:
		v.Epoch = fields.Int32()
		fields.tags(func(tag uint32, body *flexible) {
			if tag == 0 {
				v.Time = time.UnixMilli(body.Int64())
			}
		})
	case ConsumerTargetMember:
		v.Assigned = topicNumbers(fields)
		fields.tags(nil)
	case ConsumerCurrentAssignment:
		v.Epoch = fields.Int32()
		fields.Int32() // the previous member epoch
		v.State = fields.Int8()
		v.Assigned = topicNumbers(fields)
		v.Pending = topicNumbers(fields)
		fields.tags(nil)
	}
}

// namedTopic reads a topic. It skips the partition racks that Kafka 4.0 and
// older write.
func namedTopic(f *flexible) NamedTopic {
	t := NamedTopic{ID: f.Uuid(), Name: f.text(), Partitions: f.Int32()}
	for range f.count(6) {
		f.Int32()
		f.texts()
		f.tags(nil)
	}
	f.tags(nil)
	return t
}

func metadata(f *flexible) *ConsumerMetadata {
	m := &ConsumerMetadata{
		InstanceID: f.text(), Rack: f.text(), ClientID: f.text(), Host: f.text(), Topics: f.texts(), Pattern: f.text(),
	}
	m.RebalanceTimeout, m.Assignor = milliseconds(f.Int32()), f.text()
	f.tags(func(tag uint32, body *flexible) {
		if tag == 0 && body.Int8() == 1 { // a nullable struct: 1 if present, -1 if null
			m.Classic, m.SessionTimeout = true, milliseconds(body.Int32())
		}
	})
	return m
}

func topicNumbers(f *flexible) []TopicNumbers {
	list := make([]TopicNumbers, f.count(18))
	for i := range list {
		list[i].ID = f.Uuid()
		list[i].Partitions = make([]int32, f.count(4))
		for k := range list[i].Partitions {
			list[i].Partitions[k] = f.Int32()
		}
		f.tags(nil)
	}
	return list
}
