package wire

import (
	"testing"

	"google.golang.org/protobuf/proto"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

func TestConstraints(t *testing.T) {
	table, _ := strategy.Tabulate(&strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
	})
	sets := []*pluginproto.MemberSet{{Members: []int32{1}}, {}, {Members: []int32{0, 1}}}

	for _, r := range []*pluginproto.ConstraintsResponse{
		{},
		{MemberSets: sets, Eligible: []int32{0, 1, 0, 2}, Units: []int32{1, 0, 1, 2}, Limits: []int32{0, 3}},
	} {
		c, err := Constraints(table, r)
		if got := ConstraintsResponse(table, c); err != nil || !proto.Equal(got, r) {
			t.Errorf("constraints after a round trip = %v, %v, want %v", got, err, r)
		}
	}

	invalid := map[string]*pluginproto.ConstraintsResponse{
		"too few eligible sets": {MemberSets: sets, Eligible: []int32{0}},
		"no such set":           {MemberSets: sets, Eligible: []int32{0, 1, 2, 3}},
		"no such member":        {MemberSets: []*pluginproto.MemberSet{{Members: []int32{2}}}},
		"too few units":         {Units: []int32{1}},
		"too few limits":        {Limits: []int32{1}},
		"a negative limit":      {Limits: []int32{1, -1}},
	}
	for name, r := range invalid {
		_, err := Constraints(table, r)
		if err == nil {
			t.Errorf("%s: Constraints(%v) = nil, want an error", name, r)
		}
	}
}
