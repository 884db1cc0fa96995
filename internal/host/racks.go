package host

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// SetRacks sets the racks of one partition of t, given each broker's rack. Each
// of t's lists stays nil until it has a rack to hold.
func SetRacks(t *strategy.Topic, partition, leader int32, replicas []int32, racks map[int32]string) {
	if partition < 0 || partition >= t.Partitions {
		return // the partition was added after t's partition count was read
	}

	var list []string
	for _, replica := range replicas {
		if rack := racks[replica]; rack != "" {
			list = append(list, rack)
		}
	}
	slices.Sort(list)
	if len(list) > 0 {
		if t.Racks == nil {
			t.Racks = make([][]string, t.Partitions)
		}
		t.Racks[partition] = slices.Compact(list)
	}

	if rack := racks[leader]; rack != "" {
		if t.LeaderRacks == nil {
			t.LeaderRacks = make([]string, t.Partitions)
		}
		t.LeaderRacks[partition] = rack
	}
}
