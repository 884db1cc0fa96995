package handover

import "github.com/assignkit/assignkit/strategy"

// Destinations returns each partition's owner once an assignment's withheld
// partitions have moved. Members and partitions are numbered as in t.
func Destinations(t *strategy.Table, a *strategy.Assignment) []int32 {
	owners := t.Owners(a)
	members := memberNumbers(t)
	for _, u := range a.Unassigned {
		m, named := members[u.For]
		i := PartitionNumber(t, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
		if named && i >= 0 {
			owners[i] = m
		}
	}
	return owners
}

// PartitionNumber returns a partition's number in t, or -1.
func PartitionNumber(t *strategy.Table, p strategy.TopicPartition) int {
	topic, ok := t.Topic(p.Topic)
	if !ok || p.Partition < 0 || p.Partition >= t.Group.Topics[topic].Partitions {
		return -1
	}
	return t.Base(topic) + int(p.Partition)
}

func memberNumbers(t *strategy.Table) map[string]int32 {
	numbers := make(map[string]int32, len(t.Group.Members))
	for m := range t.Group.Members {
		numbers[t.Group.Members[m].ID] = int32(m)
	}
	return numbers
}
