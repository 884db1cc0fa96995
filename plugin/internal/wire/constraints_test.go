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
			t.Errorf("%v became %v, %v", r, got, err)
		}
	}
	for _, r := range []*pluginproto.ConstraintsResponse{
		{MemberSets: sets, Eligible: []int32{0}},
		{MemberSets: sets, Eligible: []int32{0, 1, 2, 3}},
		{MemberSets: []*pluginproto.MemberSet{{Members: []int32{2}}}},
		{Units: []int32{1}},
		{Limits: []int32{1}},
		{Limits: []int32{1, -1}},
	} {
		_, err := Constraints(table, r)
		if err == nil {
			t.Errorf("%v is accepted", r)
		}
	}
}
