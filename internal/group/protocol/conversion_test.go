package protocol

import (
	"reflect"
	"slices"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// constrained is an assignor that states constraints.
type constrained struct {
	strategy.Assignor
	strategy.ConstraintsFunc
}

func TestOwnAssignorBlocksConversion(t *testing.T) {
	envelope := func(u UserData) []byte {
		data, _ := u.AppendBinary(nil)
		return data
	}
	ours := envelope(UserData{Follows: true})
	plain := strategy.Choose("any", func(strategy.Choice) *strategy.Member { return nil })

	for name, test := range map[string]struct {
		protocol string
		assignor strategy.Assignor
		sent     []byte
		want     bool
	}{
		"the default":                {protocol: CooperativeStickyName, assignor: plain, sent: ours},
		"an own name":                {protocol: "mine", assignor: plain, sent: ours, want: true},
		"a member without user data": {protocol: "mine", assignor: plain, want: true},
		"another client's user data": {protocol: "mine", assignor: plain, sent: []byte("weight=2")},
		"range":                      {protocol: "range", assignor: plain, sent: ours, want: true},
		"another client's range":     {protocol: "range", assignor: plain},
		"the default with constraints": {
			protocol: CooperativeStickyName, assignor: constrained{}, sent: ours, want: true,
		},
		"a member that allows it": {
			protocol: "mine", assignor: plain, sent: envelope(UserData{Conversion: ConversionAllowed}),
		},
	} {
		t.Run(name, func(t *testing.T) {
			subscription := Subscription{Version: Newest, Topics: []string{"t"}, UserData: test.sent}
			j := DecodeJoin(test.protocol, []JoinMember{{ID: "m", Metadata: metadata(t, subscription)}})

			j.AssignedBy(test.assignor)
			out, err := j.EncodeAssignments(1, &strategy.Assignment{}, nil)
			if err != nil {
				t.Fatal(err)
			}

			a, err := DecodeAssignment(out[0].Assignment)
			if got := len(a.UserData) > 0; err != nil || got != test.want {
				t.Errorf("DecodeAssignment() = %+v, %v, want user data: %v", a, err, test.want)
			}
		})
	}
}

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
