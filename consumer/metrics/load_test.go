package metrics_test

import (
	"maps"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

func TestLoadGauges(t *testing.T) {
	const first, second = "partition=0 topic=orders", "partition=1 topic=orders"
	m, reg := shown(consumer.Stats{})
	want := map[string]map[string]float64{
		"utilisation": nil, "slowdown": nil, "members_needed": nil, "partition_share": nil, "partition_too_hot": nil,
	}
	check := func(when string) {
		t.Helper()
		for name, values := range want {
			if got := series(t, reg, name); !maps.Equal(got, values) {
				t.Errorf("%s: %s is %v, want %v", when, name, got, values)
			}
		}
	}
	check("without measuring")
	m.Stats.Load = &consumer.LoadStats{Utilisation: 1.25, Slowdown: 2, Partitions: []consumer.PartitionLoad{
		{Partition: strategy.TopicPartition{Topic: "orders"}, Share: 0.25},
		{Partition: strategy.TopicPartition{Topic: "orders", Partition: 1}, Share: 1.5, TooHot: true},
	}}
	want["utilisation"], want["slowdown"] = map[string]float64{"": 1.25}, map[string]float64{"": 2}
	want["partition_share"] = map[string]float64{first: 0.25, second: 1.5}
	want["partition_too_hot"] = map[string]float64{first: 0, second: 1}
	check("on a member that does not count members")
	m.Stats.Load.MembersNeeded, want["members_needed"] = 3.5, map[string]float64{"": 3.5}
	check("on the member that does")
	m.Stats.Load.Partitions[0].Unmeasured = true
	want["utilisation"], want["partition_share"] = nil, map[string]float64{second: 1.5}
	check("with a partition whose cost is unknown")
}
