package protocol

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// A plugin chooses its own version, which must not keep its member from joining.
func TestPolicyVersionChangesNothingElse(t *testing.T) {
	for version, want := range map[string]string{"v1": "v1", "\xff": "", strings.Repeat("v", MaxLabelValue+1): ""} {
		j := Joiner{Name: "p", Self: UserData{Policy: version, Baselines: &Baselines{}}}
		data, err := j.UserData()
		u, _, _ := DecodeUserData(data)
		if err != nil || u.Policy != want || u.Baselines == nil {
			t.Errorf("with version %q, UserData = %+v, %v, want the baselines and version %q", version, u, err, want)
		}
		if got, want := Checksum(nil, "", &u), Checksum(nil, "", &UserData{}); got != want {
			t.Errorf("with version %q, Checksum = %d, want %d", version, got, want)
		}
	}
}

// The user data in which members of an earlier release report their last
// assignment, under any assignor's name. Only builds before the last release
// used tag 26, which leaders now skip like an unknown tag.
const (
	earlierPrevious = head + "00000018 07 00000013 00000009 00000001 0001 74 00000001 00000002 ffffffff"
	earlierReleased = head + "00000018 1a 00000013 00000009 00000001 0001 74 00000001 00000002 ffffffff"
)

func TestLastAssignmentIsSharedWithAnEarlierRelease(t *testing.T) {
	last := Previous{Generation: 9, Partitions: []strategy.TopicPartitions{tp("t", 2)}}
	for _, name := range []string{"gold", "cooperative-gold"} {
		sent, err := (&Joiner{Name: name, Previous: last}).UserData()
		if want := unhex(t, earlierPrevious); err != nil || !bytes.Equal(sent, want) {
			t.Errorf("%s: UserData = %x, %v, want %x", name, sent, err, want)
		}

		for hex, want := range map[string]*Previous{earlierPrevious: &last, earlierReleased: nil} {
			s := Subscription{Version: Newest, Topics: []string{"t"}, UserData: unhex(t, hex)}
			metadata, err := s.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			join := DecodeJoin(name, []JoinMember{{ID: "m", Metadata: metadata}})
			if got := join.Released["m"]; !reflect.DeepEqual(got, want) {
				t.Errorf("%s: the last assignment in %s = %+v, want %+v", name, hex, got, want)
			}
		}
	}
}

// Any change of metadata changes the checksum. Equivalent metadata does not.
func TestChecksum(t *testing.T) {
	type said struct {
		topics []string
		rack   string
		UserData
	}
	of := func(s said) uint64 { return Checksum(s.topics, s.rack, &s.UserData) }
	seen := map[uint64]int{}
	for i, s := range []said{
		{},
		{topics: []string{"t"}},
		{topics: []string{"t", "u"}},
		{topics: []string{"tu"}},
		{rack: "t"},
		{topics: []string{"t"}, rack: "u"},
		{Capacity: 2},
		{Draining: true},
		{Labels: map[string]string{"t": ""}},
		{Labels: map[string]string{"": "t"}},
		{Labels: map[string]string{"a": "b", "c": "d"}},
		{Labels: map[string]string{"a": "d", "c": "b"}},
	} {
		sum := of(s)
		if other, ok := seen[sum]; ok || sum == 0 {
			t.Errorf("%d has the checksum %d, as has %d", i, sum, other)
		}
		seen[sum] = i
	}
	if of(said{}) != of(said{Capacity: 1, Follows: true, Assignor: []byte("x")}) {
		t.Error("what means the same, or is not said of the member itself, counts")
	}
}

// Static members get their checksum if they can decode it and it fits.
func TestHeard(t *testing.T) {
	said := UserData{Labels: map[string]string{"zone": "a"}, Capacity: 3}
	metadata := func(u *UserData) []byte {
		s := Subscription{Version: 3, Topics: []string{"u", "t"}, Rack: "r", Generation: 3}
		if u != nil {
			var err error
			s.UserData, err = u.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		return metadata(t, s)
	}
	members := []JoinMember{{ID: "dynamic", Metadata: metadata(&said)}, {ID: "static", InstanceID: "i", Metadata: metadata(&said)},
		{ID: "foreign", InstanceID: "j", Metadata: metadata(nil)}}
	for _, test := range []struct {
		assignor string
		own      []byte // the assignor's user data
		want     bool
	}{
		{"range", nil, true},
		{CooperativeStickyName, []byte("x"), true},
		{"range", make([]byte, MaxUserData-17-13), true},
		{"range", make([]byte, MaxUserData-17-12), false},
		{StickyName, nil, false},
	} {
		j := DecodeJoin(test.assignor, members)
		a := strategy.Assignment{UserData: map[string][]byte{}}
		for _, m := range members {
			if test.own != nil {
				a.UserData[m.ID] = test.own
			}
		}
		out, err := j.EncodeAssignments(4, &a, map[string]UserData{"foreign": {}})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range out {
			d, err := DecodeAssignment(m.Assignment)
			if err != nil {
				t.Fatal(err)
			}
			u, _, err := DecodeUserData(d.UserData)
			if err != nil {
				t.Fatal(err)
			}
			want := uint64(0)
			if test.want && m.ID == "static" {
				want = Checksum([]string{"t", "u"}, "r", &said)
			}
			if u.Checksum != want || test.assignor != StickyName && string(u.Assignor) != string(test.own) {
				t.Errorf("%s beside %d bytes: %s hears %d, want %d",
					test.assignor, len(test.own), m.ID, u.Checksum, want)
			}
		}
	}
}

func TestRetiredTag26IsSkipped(t *testing.T) {
	got, ours, err := DecodeUserData(unhex(t, earlierReleased))

	if !ours || err != nil || !reflect.DeepEqual(got, UserData{}) {
		t.Errorf("DecodeUserData = %+v, %v, %v, want empty user data of ours", got, ours, err)
	}
}
