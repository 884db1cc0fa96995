package protocol

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// An assignment has user data, which blocks conversion, only where it should. The
// member gets the same either way, and other clients find the same partitions.
func TestConversion(t *testing.T) {
	owned := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 2}}}
	var many []strategy.TopicPartitions
	for i := range 3000 {
		many = append(many, strategy.TopicPartitions{Topic: fmt.Sprintf("t%04d", i), Partitions: []int32{4}})
	}
	const allowed, refused = ConversionAllowed, ConversionRefused
	for name, test := range map[string]struct {
		instance string
		says     Conversion
		sent     UserData
		blocks   bool
	}{
		"dynamic":           {"", allowed, UserData{}, false},
		"static":            {"i", allowed, UserData{Conversion: allowed}, false},
		"baselines":         {"", allowed, UserData{FirstAdded: owned}, false},
		"several carriers":  {"", allowed, UserData{FirstAdded: many}, false},
		"peers":             {"", allowed, UserData{Peers: &Peers{}}, false},
		"hand-over":         {"", allowed, UserData{FollowUp: &FollowUp{}}, true},
		"postponed move":    {"", allowed, UserData{Postponed: &Postponed{Outgoing: true}}, true},
		"assignor's data":   {"", allowed, UserData{Assignor: []byte("x")}, true},
		"refused":           {"", refused, UserData{Conversion: refused}, true},
		"earlier release":   {"", 0, UserData{}, false},
		"earlier, static":   {"i", 0, UserData{Conversion: ConversionUnstated}, true},
		"earlier, baseline": {"", 0, UserData{FirstAdded: owned}, true},
	} {
		t.Run(name, func(t *testing.T) {
			said := UserData{Conversion: test.says}
			s := Subscription{Version: Newest, Topics: []string{"t"}}
			s.UserData, _ = said.AppendBinary(nil)
			j := DecodeJoin("range", []JoinMember{{ID: "m", InstanceID: test.instance, Metadata: metadata(t, s)}})
			hint, hints := test.sent, map[string]UserData{}
			if hint.Conversion, hint.Assignor = 0, nil; !reflect.DeepEqual(hint, UserData{}) {
				hints["m"] = hint
			}
			out, err := j.EncodeAssignments(1, &strategy.Assignment{
				Members:  map[string][]strategy.TopicPartitions{"m": owned},
				UserData: map[string][]byte{"m": test.sent.Assignor},
			}, hints)
			if err != nil {
				t.Fatal(err)
			}
			data, want := out[0].Assignment, test.sent
			if test.instance != "" {
				want.Heard = Checksum(s.Topics, "", &said)
			}
			a, err := DecodeAssignment(data)
			got, _, _ := DecodeUserData(a.UserData)
			if err != nil || !reflect.DeepEqual(a.Partitions, owned) || !reflect.DeepEqual(got, want) {
				t.Errorf("the member reads %v and %+v, %v", a.Partitions, got, err)
			}
			var franz kmsg.ConsumerMemberAssignment
			if err := franz.ReadFrom(data); err != nil || len(franz.UserData) > 0 != test.blocks {
				t.Errorf("franz-go reads %d bytes of user data, %v", len(franz.UserData), err)
			}
			other, err := (&sarama.SyncGroupResponse{MemberAssignment: data}).GetMemberAssignment()
			if err != nil {
				t.Fatal(err)
			}
			for topic, partitions := range other.Topics {
				if (topic == "t") != (len(partitions) > 0) {
					t.Errorf("Sarama reads %v of topic %.20s", partitions, topic)
				}
			}
		})
	}
}

// Brokers store assignments, so both forms must stay readable.
func TestStoredAssignments(t *testing.T) {
	for name, sample := range map[string]string{
		"user data": "0003000000010001740000000200000000000000020000001effffffff616b6974010000000d0b000000088d" +
			"388f74644d98d5ffffffff",
		"carrier": "000300000002003a61737369676e6b69743a5f5f5f5f5f324672615851424141414145777341414141496a54" +
			"69506447524e6d4e5552414141414151485f5f5f5f5f00000000000174000000020000000000000002ffffff" +
			"ff",
	} {
		data, _ := hex.DecodeString(sample)
		a, err := DecodeAssignment(data)
		u, _, _ := DecodeUserData(a.UserData)
		want := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 2}}}
		if err != nil || !reflect.DeepEqual(a.Partitions, want) || u.Heard != Checksum([]string{"t"}, "", &UserData{}) {
			t.Errorf("%s: %v, %+v, %v", name, a.Partitions, u, err)
		}
	}
}
