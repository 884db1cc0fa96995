package grouplog_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"iter"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

var (
	one = grouplog.TopicID{1}
	two = grouplog.TopicID{0xb0, 0xb3, 0x4e, 0x70, 0xf2, 0x45, 0x48, 0xb2, 0xa7, 0x23, 0x50, 0x63, 0xc2, 0x6a, 0x41, 0xac}
)

// A consumerRecord is a test record for the group "next" and, where it applies,
// the member "m1".
type consumerRecord struct {
	kind  grouplog.Kind
	about string // the member, "" for none
	value string // hexadecimal, following Kafka's schemas; spaces are ignored
	want  grouplog.ConsumerValue
}

const (
	oneHex = "01000000000000000000000000000000"
	twoHex = "b0b34e70f24548b2a7235063c26a41ac"
)

var consumerRecords = []consumerRecord{
	{grouplog.ConsumerGroup, "", "0000 00000007 00", grouplog.ConsumerValue{Epoch: 7}},
	// Later Kafka versions add the metadata hash and the group's creation time
	// as tagged fields.
	{grouplog.ConsumerGroup, "", "0000 00000008 02 00 08 0102030405060708 01 08 0000018bcfe5687b", grouplog.ConsumerValue{Epoch: 8}},
	{
		grouplog.ConsumerPartitions, "", "0000 03" + oneHex + "03 7431 00000004 01 00" + twoHex + "02 75 00000002 02 00000001 03 02 61 02 62 00 00 00",
		grouplog.ConsumerValue{Topics: []grouplog.NamedTopic{{ID: one, Name: "t1", Partitions: 4}, {ID: two, Name: "u", Partitions: 2}}},
	},
	{
		grouplog.ConsumerMember, "m1", "0000 03 6931 03 7231 03 6331 0a 2f31302e302e302e31 02 03 7431 00 0000ea60 06 72616e6765 00",
		grouplog.ConsumerValue{Member: &grouplog.ConsumerMetadata{
			InstanceID: "i1", Rack: "r1", ClientID: "c1", Host: "/10.0.0.1", Topics: []string{"t1"}, RebalanceTimeout: time.Minute, Assignor: "range",
		}},
	},
	{
		// This is a classic member in a consumer protocol group. Its assignor
		// has three bytes of metadata.
		grouplog.ConsumerMember, "m1", "0000 00 00 03 6331 0a 2f31302e302e302e31 01 05 6f72642e ffffffff 00 01 00 12 01 0000afc8 02 06 72616e6765 04 616263 00 00",
		grouplog.ConsumerValue{Member: &grouplog.ConsumerMetadata{
			ClientID: "c1", Host: "/10.0.0.1", Topics: []string{}, Pattern: "ord.", RebalanceTimeout: -time.Millisecond, Classic: true, SessionTimeout: 45 * time.Second,
		}},
	},
	{grouplog.ConsumerTarget, "", "0000 00000007 00", grouplog.ConsumerValue{Epoch: 7}},
	{grouplog.ConsumerTarget, "", "0000 00000007 01 00 08 0000018bcfe5687b", grouplog.ConsumerValue{Epoch: 7, Time: time.UnixMilli(1_700_000_000_123)}},
	{
		grouplog.ConsumerTargetMember, "m1", "0000 02" + twoHex + "03 00000000 00000005 00 00",
		grouplog.ConsumerValue{Assigned: []grouplog.TopicNumbers{{ID: two, Partitions: []int32{0, 5}}}},
	},
	{
		grouplog.ConsumerCurrentAssignment, "m1", "0000 00000007 00000006 01 02" + oneHex + "02 00000003 01 00 05 02 00000004 02" + twoHex + "02 00000001 00 00",
		grouplog.ConsumerValue{Epoch: 7, State: 1, Assigned: []grouplog.TopicNumbers{{ID: one, Partitions: []int32{3}}}, Pending: []grouplog.TopicNumbers{{ID: two, Partitions: []int32{1}}}},
	},
}

func (c *consumerRecord) bytes() (key, value []byte) {
	key = binary.BigEndian.AppendUint16(nil, uint16(c.kind))
	key = append(binary.BigEndian.AppendUint16(key, 4), "next"...)
	if c.about != "" {
		key = append(binary.BigEndian.AppendUint16(key, uint16(len(c.about))), c.about...)
	}
	var text []byte
	for _, b := range []byte(c.value) {
		if b != ' ' {
			text = append(text, b)
		}
	}
	value, err := hex.DecodeString(string(text))
	if err != nil {
		panic(err)
	}
	return key, value
}

func TestConsumerProtocol(t *testing.T) {
	for _, c := range consumerRecords {
		key, value := c.bytes()
		got, err := grouplog.Decode(key, value)
		if err != nil {
			t.Errorf("%s %s: %v", c.kind, c.value, err)
			continue
		}
		if got.Kind != c.kind || got.Group != "next" || got.Member != c.about || got.Deleted || !reflect.DeepEqual(*got.Consumer, c.want) {
			t.Errorf("%s %s: %+v %+v", c.kind, c.value, got, got.Consumer)
		}
		got, err = grouplog.Decode(key, nil)
		if err != nil || !got.Deleted || got.Consumer != nil || got.Member != c.about {
			t.Errorf("%s deleted: %+v, %v", c.kind, got, err)
		}
		value[1] = 1
		got, err = grouplog.Decode(key, value)
		if !errors.Is(err, grouplog.ErrUnknown) || got.Group != "next" {
			t.Errorf("%s in a newer version: %+v, %v", c.kind, got, err)
		}
	}
	if got := two.String(); got != "sLNOcPJFSLKnI1BjwmpBrA" {
		t.Error(got)
	}
}

// A truncated record is malformed, as is one that declares an excessive length.
func TestConsumerProtocolTruncated(t *testing.T) {
	for _, c := range consumerRecords {
		key, value := c.bytes()
		for n := range value {
			if got, err := grouplog.Decode(key, value[:n]); !errors.Is(err, grouplog.ErrMalformed) || got.Consumer != nil {
				t.Errorf("%s %x: %+v, %v", c.kind, value[:n], got, err)
			}
		}
		for n := range key {
			if got, err := grouplog.Decode(key[:n], value); !errors.Is(err, grouplog.ErrMalformed) || got.Consumer != nil {
				t.Errorf("%s %x: %+v, %v", c.kind, key[:n], got, err)
			}
		}
	}
	key, _ := (&consumerRecord{kind: grouplog.ConsumerTargetMember, about: "m1"}).bytes()
	huge := []byte{0, 0, 0xff, 0xff, 0xff, 0xff, 0x07}
	if _, err := grouplog.Decode(key, huge); !errors.Is(err, grouplog.ErrMalformed) {
		t.Error(err)
	}
}

// Records from a real broker decode to the same values as in Java.
func TestStoredByKafka(t *testing.T) {
	kinds := map[grouplog.Kind]int{}
	for line := range lines(t, "../../../testdata/cases/consumer-group-records.jsonl") {
		var c struct {
			Key, Value string
			Type       grouplog.Kind
			DecodedKey struct{ GroupID, MemberID string } `json:"decoded_key"`
			Decoded    *struct {
				Epoch, AssignmentEpoch, MemberEpoch int32
				AssignmentTimestamp                 int64
				State                               int8
				ClientID, ClientHost                string
				SubscribedTopicNames                []string
				RebalanceTimeoutMS                  int64 `json:"rebalanceTimeoutMs"`
				TopicPartitions                     []javaPartitions
				AssignedPartitions                  []javaPartitions
				PartitionsPendingRevocation         []javaPartitions
			} `json:"decoded_value"`
		}
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		if c.Type < grouplog.ConsumerGroup {
			continue
		}
		key, _ := hex.DecodeString(c.Key)
		value, _ := hex.DecodeString(c.Value)
		if c.Decoded == nil {
			value = nil
		}
		got, err := grouplog.Decode(key, value)
		if err != nil || got.Kind != c.Type || got.Group != c.DecodedKey.GroupID || got.Member != c.DecodedKey.MemberID || got.Deleted != (c.Decoded == nil) {
			t.Fatalf("%s: %+v, %v", line, got, err)
		}
		kinds[got.Kind]++
		if got.Deleted {
			continue
		}
		v, want := got.Consumer, c.Decoded
		bad := v.Epoch != want.Epoch+want.AssignmentEpoch+want.MemberEpoch || v.State != want.State
		bad = bad || !v.Time.IsZero() && v.Time.UnixMilli() != want.AssignmentTimestamp
		bad = bad || !sameAsJava(v.Assigned, append(want.TopicPartitions, want.AssignedPartitions...)) || !sameAsJava(v.Pending, want.PartitionsPendingRevocation)
		if m := v.Member; m != nil {
			bad = bad || m.ClientID != want.ClientID || m.Host != want.ClientHost || !slices.Equal(m.Topics, want.SubscribedTopicNames) ||
				m.RebalanceTimeout.Milliseconds() != want.RebalanceTimeoutMS || m.Classic
		}
		if bad {
			t.Errorf("%s: %+v", line, v)
		}
	}
	if len(kinds) != 5 {
		t.Errorf("there are %v", kinds)
	}
}

type javaPartitions struct {
	TopicID    string `json:"topicId"`
	Partitions []int32
}

func sameAsJava(got []grouplog.TopicNumbers, want []javaPartitions) bool {
	return slices.EqualFunc(got, want, func(g grouplog.TopicNumbers, w javaPartitions) bool {
		return g.ID.String() == w.TopicID && slices.Equal(g.Partitions, w.Partitions)
	})
}

func lines(t *testing.T, file string) iter.Seq[[]byte] {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Lines(text)
}
