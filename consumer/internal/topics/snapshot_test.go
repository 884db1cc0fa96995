package topics

import (
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/strategy"
)

// One partition has no leader, and another is listed out of order.
func TestDescribe(t *testing.T) {
	m := &metadata.Topic{Name: "orders", Partitions: []metadata.Partition{
		{Partition: 2, Leader: 3, Replicas: []int32{3, 1}},
		{Partition: 0, Leader: 1, Replicas: []int32{1, 2}},
		{Partition: 1, Leader: -1, Replicas: []int32{2}},
	}}
	racks := map[int32]string{1: "north", 2: "south"}
	want := strategy.Topic{
		Name: "orders", Partitions: 3, Racks: [][]string{{"north", "south"}, {"south"}, {"north"}}, LeaderRacks: []string{"north", "", ""},
	}
	if got := describe(m, racks); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	if got := describe(m, nil); got.LeaderRacks != nil || got.Racks != nil {
		t.Errorf("racks from nowhere: %+v", got)
	}
	if got := leaders(m); !reflect.DeepEqual(got, []int32{1, -1, 3}) {
		t.Errorf("leaders %v", got)
	}
}
