package protocol

import (
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestEachSiblingOwnsOneEntry(t *testing.T) {
	entry := func(member string, partition int32) Sibling {
		return Sibling{Member: member, Generation: 4, Partitions: []strategy.TopicPartitions{tp("t", partition)}}
	}
	const none = -1
	tests := map[string]struct {
		siblings []Sibling
		want     []int32 // the partitions of the members a, b and c
	}{
		"known ids":          {siblings: []Sibling{entry("c", 0), entry("b", 1)}, want: []int32{none, 1, 0}},
		"unknown ids":        {siblings: []Sibling{entry("", 0), entry("", 1)}, want: []int32{0, 1, none}},
		"one has a new id":   {siblings: []Sibling{entry("a", 0), entry("gone", 1)}, want: []int32{0, 1, none}},
		"an empty entry":     {siblings: []Sibling{{Generation: 4}, entry("", 1)}, want: []int32{1, none, none}},
		"two have just come": {siblings: []Sibling{entry("b", 0)}, want: []int32{none, 0, none}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			sent := UserData{Siblings: test.siblings, Previous: &Previous{Partitions: test.siblings[0].Partitions}}
			data, err := sent.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			metadata, err := (&Subscription{Topics: []string{"t"}, UserData: data}).AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}

			join := DecodeJoin("custom", []JoinMember{
				{ID: "a", Metadata: metadata}, {ID: "b", Metadata: metadata}, {ID: "c", Metadata: metadata},
			})

			got := []int32{none, none, none}
			for i, m := range join.Members {
				if len(m.Owned) > 0 {
					got[i] = m.Owned[0].Partitions[0]
				}
			}
			if !reflect.DeepEqual(got, test.want) || len(join.Remarks) > 0 {
				t.Errorf("DecodeJoin() = %v, with remarks %v, want %v", got, join.Remarks, test.want)
			}
		})
	}
}
