package membertable

import (
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestCachedAppliesTheTableWithOneSearchPerMember(t *testing.T) {
	table, err := Parse("t.yaml", []byte(`members:
  - {instance: "a*", capacity: 2, labels: {tier: gold, zone: x}}
  - {rack: r, capacity: 3, labels: {zone: y}}`))
	if err != nil {
		t.Fatal(err)
	}
	members := []strategy.Member{
		{InstanceID: "a"}, {InstanceID: "a", Rack: "r"}, {Rack: "r", Labels: map[string]string{"own": "1"}},
		{Rack: "r"}, {InstanceID: "b", Capacity: 5},
	}
	cached := table.Cached()
	want := make([]strategy.Member, len(members))
	for i, m := range members {
		want[i] = m
		table.Apply(&want[i])
		cached(&m)
	}

	table.entries = nil // a second search would find nothing
	for i := range members {
		cached(&members[i])
	}

	if !reflect.DeepEqual(members, want) {
		t.Errorf("Cached() gives %+v, want %+v", members, want)
	}
}
