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
// assignment. Its leaders read both forms alike, under any assignor's name.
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

		for _, hex := range []string{earlierPrevious, earlierReleased} {
			s := Subscription{Version: Newest, Topics: []string{"t"}, UserData: unhex(t, hex)}
			metadata, err := s.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			join := DecodeJoin(name, []JoinMember{{ID: "m", Metadata: metadata}})
			if got := join.Released["m"]; !reflect.DeepEqual(got, &last) {
				t.Errorf("%s: the last assignment in %s = %+v, want %+v", name, hex, got, last)
			}
		}
	}
}
