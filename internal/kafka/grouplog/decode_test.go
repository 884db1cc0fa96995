package grouplog_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

var at = time.UnixMilli(1_700_000_000_123)

func commitKey(version int16) []byte {
	k := kmsg.OffsetCommitKey{Version: version, Group: "billing", Topic: "orders", Partition: 7}
	return k.AppendTo(nil)
}

func commitValue(version int16) []byte {
	v := kmsg.OffsetCommitValue{
		Version: version, Offset: 42, LeaderEpoch: 5, Metadata: "by hand", CommitTimestamp: at.UnixMilli(), ExpireTimestamp: at.UnixMilli() + 1,
		TopicID: [16]byte{1, 2},
	}
	return v.AppendTo(nil)
}

func groupKey() []byte {
	k := kmsg.GroupMetadataKey{Version: 2, Group: "billing"}
	return k.AppendTo(nil)
}

func groupValue(version int16) []byte {
	protocol := "range"
	leader := "m1"
	instance := "i2"
	v := kmsg.GroupMetadataValue{
		Version: version, ProtocolType: "consumer", Generation: 9, Protocol: &protocol, Leader: &leader, CurrentStateTimestamp: at.UnixMilli(),
		Members: []kmsg.GroupMetadataValueMember{
			{MemberID: "m1", ClientID: "c1", ClientHost: "/10.0.0.1", RebalanceTimeoutMillis: 60_000, SessionTimeoutMillis: 45_000, Subscription: []byte("s1"), Assignment: []byte("a1")},
			{MemberID: "m2", InstanceID: &instance, ClientID: "c2", ClientHost: "/10.0.0.2", RebalanceTimeoutMillis: 1, SessionTimeoutMillis: 2, Subscription: []byte{}, Assignment: []byte{}},
		},
	}
	return v.AppendTo(nil)
}

func TestCommits(t *testing.T) {
	for _, keys := range []grouplog.Kind{grouplog.LegacyCommit, grouplog.Commit} {
		for version := range int16(5) {
			want := grouplog.Record{
				Kind: keys, Group: "billing", At: strategy.TopicPartition{Topic: "orders", Partition: 7},
				Commit: &grouplog.CommitValue{Offset: 42, LeaderEpoch: 5, Metadata: "by hand", Time: at},
			}
			if version < 3 {
				want.Commit.LeaderEpoch = -1
			}
			if version == 4 {
				want.Commit.Topic = grouplog.TopicID{1, 2}
			}
			got, err := grouplog.Decode(commitKey(int16(keys)), commitValue(version))
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("key %d, value %d: %+v %+v, %v", keys, version, got, got.Commit, err)
			}
		}
	}
	got, err := grouplog.Decode(commitKey(1), nil)
	if err != nil || !got.Deleted || got.Commit != nil || got.At.Partition != 7 || got.Group != "billing" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestGroups(t *testing.T) {
	for version := range int16(5) {
		want := grouplog.GroupValue{
			ProtocolType: "consumer", Generation: 9, Protocol: "range", Leader: "m1", Since: at,
			Members: []grouplog.GroupMember{
				{ID: "m1", ClientID: "c1", Host: "/10.0.0.1", RebalanceTimeout: time.Minute, SessionTimeout: 45 * time.Second, Subscription: []byte("s1"), Assignment: []byte("a1")},
				{ID: "m2", InstanceID: "i2", ClientID: "c2", Host: "/10.0.0.2", RebalanceTimeout: time.Millisecond, SessionTimeout: 2 * time.Millisecond, Subscription: []byte{}, Assignment: []byte{}},
			},
		}
		if version < 3 {
			want.Members[1].InstanceID = ""
		}
		if version < 2 {
			want.Since = time.Time{}
		}
		if version < 1 {
			want.Members[0].RebalanceTimeout, want.Members[1].RebalanceTimeout = -time.Millisecond, -time.Millisecond
		}
		got, err := grouplog.Decode(groupKey(), groupValue(version))
		if err != nil || got.Kind != grouplog.Group || got.Group != "billing" || got.Deleted || !reflect.DeepEqual(*got.State, want) {
			t.Errorf("version %d: %+v %+v, %v", version, got, got.State, err)
		}
	}
	empty := kmsg.GroupMetadataValue{Version: 3, ProtocolType: "consumer", Generation: 10, CurrentStateTimestamp: -1}
	got, err := grouplog.Decode(groupKey(), empty.AppendTo(nil))
	if err != nil || got.State.Leader != "" || got.State.Protocol != "" || len(got.State.Members) != 0 || !got.State.Since.IsZero() {
		t.Errorf("%+v, %v", got.State, err)
	}
	got, err = grouplog.Decode(groupKey(), nil)
	if err != nil || !got.Deleted || got.State != nil || got.Group != "billing" {
		t.Errorf("%+v, %v", got, err)
	}
}

// For records of other protocols, only the kind and the group are decoded.
func TestOtherKinds(t *testing.T) {
	for kind := grouplog.ConsumerCurrentAssignment + 1; kind < 24; kind++ {
		key := append([]byte{0, byte(kind), 0, 7}, "billing and what follows"...)
		got, err := grouplog.Decode(key, []byte{0, 0})
		if err != nil || got.Kind != kind || got.Group != "billing" || got.Deleted {
			t.Errorf("%s: %+v, %v", kind, got, err)
		}
		got, err = grouplog.Decode(key, nil)
		if err != nil || !got.Deleted {
			t.Errorf("%s: %+v, %v", kind, got, err)
		}
		if strings.Contains(kind.String(), "unknown") {
			t.Errorf("kind %d has no name", kind)
		}
		for n := range 11 {
			got, err = grouplog.Decode(key[:n], nil)
			if !errors.Is(err, grouplog.ErrMalformed) || got.Group != "" {
				t.Errorf("%s, %d bytes: %+v, %v", kind, n, got, err)
			}
		}
	}
	for _, bad := range []string{"\x00\x03\xff\xff", "\x00\x03\x00\x01\xff"} { // a null name, and invalid UTF-8
		if got, err := grouplog.Decode([]byte(bad), nil); !errors.Is(err, grouplog.ErrMalformed) {
			t.Errorf("%q: %+v, %v", bad, got, err)
		}
	}
}

// Records from a newer Kafka are distinguished from malformed ones.
func TestUnknown(t *testing.T) {
	newer := func(value []byte) []byte {
		value = slices.Clone(value)
		value[1] = 5
		return value
	}
	for _, test := range []struct {
		key, value []byte
		group      string
		says       string
	}{
		{append([]byte{0, 24, 0, 7}, "billing"...), []byte{0, 0}, "", "key of version 24"},
		{[]byte{0xff, 0xff}, nil, "", "key of version -1"},
		{commitKey(1), newer(commitValue(4)), "billing", "value of OffsetCommit of version 5"},
		{groupKey(), newer(groupValue(4)), "billing", "value of GroupMetadata of version 5"},
	} {
		got, err := grouplog.Decode(test.key, test.value)
		if !errors.Is(err, grouplog.ErrUnknown) || errors.Is(err, grouplog.ErrMalformed) || got.Group != test.group || !strings.HasPrefix(fmt.Sprint(err), test.says) {
			t.Errorf("%+v, %v", got, err)
		}
	}
	if got := grouplog.Kind(24).String(); got != "unknown (24)" {
		t.Error(got)
	}
}

// A record that was cut off anywhere is malformed.
func TestTruncated(t *testing.T) {
	refused := func(key, value []byte) {
		t.Helper()
		got, err := grouplog.Decode(key, value)
		if !errors.Is(err, grouplog.ErrMalformed) || got.Commit != nil || got.State != nil {
			t.Errorf("%x %x: %+v, %v", key, value, got, err)
		}
	}
	for n := range commitKey(1) {
		refused(commitKey(1)[:n], nil)
	}
	for n := range groupKey() {
		refused(groupKey()[:n], nil)
	}
	for version := range int16(5) {
		for n := range commitValue(version) {
			refused(commitKey(1), commitValue(version)[:n])
		}
		for n := range groupValue(version) {
			refused(groupKey(), groupValue(version)[:n])
		}
	}
}

func FuzzDecode(f *testing.F) {
	for version := range int16(5) {
		f.Add(commitKey(1), commitValue(version))
		f.Add(groupKey(), groupValue(version))
	}
	f.Add([]byte{0, 5, 0, 1, 'g', 0, 1, 'm'}, []byte(nil))
	for _, c := range consumerRecords {
		key, value := c.bytes()
		f.Add(key, value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r, err := grouplog.Decode(key, value)
		if err != nil && !errors.Is(err, grouplog.ErrMalformed) && !errors.Is(err, grouplog.ErrUnknown) {
			t.Errorf("%v", err)
		}
		if err != nil && (r.Commit != nil || r.State != nil || r.Consumer != nil) {
			t.Errorf("%+v, %v", r, err)
		}
	})
}
