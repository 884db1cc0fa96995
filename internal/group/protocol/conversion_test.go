package protocol

import (
	"reflect"
	"slices"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// User data in an assignment blocks conversion to the consumer protocol, so the
// leader sends it only when needed.
func TestConversion(t *testing.T) {
	owned := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 2}}}
	plain, allowed := UserData{Conversion: ConversionIfPlain}, UserData{Conversion: ConversionAllowed}
	for name, test := range map[string]struct {
		instance string
		says     UserData
		hints    map[string]UserData
		data     string
		topics   []string
	}{
		"dynamic":   {"", plain, nil, "null", []string{"t"}},
		"static":    {"i", plain, nil, "null", []string{"idle", "t"}},
		"allowed":   {"i", allowed, nil, "null", []string{"idle", "t"}},
		"capacity":  {"i", UserData{Conversion: ConversionIfPlain, Capacity: 2}, nil, "checksum", []string{"t"}},
		"draining":  {"i", UserData{Conversion: ConversionIfPlain, Draining: true}, nil, "checksum", []string{"t"}},
		"unchecked": {"i", UserData{Conversion: ConversionAllowed, Capacity: 2}, nil, "empty", []string{"idle", "t"}},
		"hand-over": {"i", allowed, map[string]UserData{"m": {FollowUp: &FollowUp{}}}, "checksum", []string{"t"}},
		"refused":   {"", UserData{Conversion: ConversionRefused}, nil, "other", []string{"t"}},
		"unstated":  {"i", UserData{}, nil, "checksum", []string{"t"}},
	} {
		s := Subscription{Version: Newest, Topics: []string{"idle", "t"}}
		s.UserData, _ = test.says.AppendBinary(nil)
		j := DecodeJoin("range", []JoinMember{{ID: "m", InstanceID: test.instance, Metadata: metadata(t, s)}})
		plan := &strategy.Assignment{Members: map[string][]strategy.TopicPartitions{"m": owned}}
		out, err := j.EncodeAssignments(1, plan, test.hints)
		if err != nil {
			t.Fatal(err)
		}
		encoded := out[0].Assignment
		a, err := DecodeAssignment(encoded)
		data := "other"
		switch u, _, _ := DecodeUserData(a.UserData); {
		case a.UserData == nil:
			data = "null"
		case len(a.UserData) == 0:
			data = "empty"
		case u.Checksum == Checksum(s.Topics, "", &test.says):
			data = "checksum"
		}
		topics := ListedTopics(encoded)
		if err != nil || data != test.data || !reflect.DeepEqual(a.Partitions, owned) ||
			!slices.Equal(topics, test.topics) {
			t.Errorf("%s: %v of %q with user data %s, %v", name, a.Partitions, topics, data, err)
		}
		other, err := (&sarama.SyncGroupResponse{MemberAssignment: encoded}).GetMemberAssignment()
		if err != nil || len(other.Topics) != len(topics) {
			t.Errorf("%s: Sarama reads %+v, %v", name, other, err)
		}
	}
}
