package protocol

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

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
