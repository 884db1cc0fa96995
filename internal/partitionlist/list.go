// Package partitionlist copies, sorts, compares and converts lists of
// [strategy.TopicPartitions]. No function changes its arguments.
//
// A list is sorted if its topics ascend without repeats, and each topic's
// partitions ascend. Functions accept any list, unless they say otherwise.
package partitionlist

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Clone returns a deep copy. Nil slices stay nil.
func Clone(list []strategy.TopicPartitions) []strategy.TopicPartitions {
	list = slices.Clone(list)
	for i := range list {
		list[i].Partitions = slices.Clone(list[i].Partitions)
	}
	return list
}

// Sorted returns list itself if it is sorted, and otherwise a sorted copy. It
// keeps repeated partitions, and topics without partitions.
func Sorted(list []strategy.TopicPartitions) []strategy.TopicPartitions {
	if isSorted(list) {
		return list
	}
	return sortedEntries(ToMap(list))
}

func isSorted(list []strategy.TopicPartitions) bool {
	for i := range list {
		if i > 0 && list[i-1].Topic >= list[i].Topic || !slices.IsSorted(list[i].Partitions) {
			return false
		}
	}
	return true
}

// Normalize returns a sorted copy of an untrusted list. It drops repeats,
// partitions outside [0, limit) and topics without partitions. It returns nil
// if nothing is left.
func Normalize(list []strategy.TopicPartitions, limit int32) []strategy.TopicPartitions {
	invalid := func(p int32) bool { return p < 0 || p >= limit }

	var out []strategy.TopicPartitions
	for _, tp := range Sorted(list) {
		partitions := slices.Clone(tp.Partitions)
		partitions = slices.DeleteFunc(partitions, invalid)
		partitions = slices.Compact(partitions)
		if len(partitions) > 0 {
			out = append(out, strategy.TopicPartitions{Topic: tp.Topic, Partitions: slices.Clip(partitions)})
		}
	}
	return out
}

// ToMap returns the partitions by topic, in a map that is never nil. The map
// shares the list's slices, except for a topic that the list repeats.
func ToMap(list []strategy.TopicPartitions) map[string][]int32 {
	topics := make(map[string][]int32, len(list))
	for _, tp := range list {
		if earlier, repeated := topics[tp.Topic]; repeated {
			topics[tp.Topic] = append(earlier, tp.Partitions...)
			continue
		}

		// Without spare capacity, an append cannot write to the list's array.
		topics[tp.Topic] = slices.Clip(tp.Partitions)
	}
	return topics
}

// FromMap returns a sorted copy of the topics that have partitions, or nil if
// there are none.
func FromMap(topics map[string][]int32) []strategy.TopicPartitions {
	list := sortedEntries(topics)
	list = slices.DeleteFunc(list, func(tp strategy.TopicPartitions) bool { return len(tp.Partitions) == 0 })
	if len(list) == 0 {
		return nil
	}
	return list
}

// sortedEntries copies all of a map into a sorted list.
func sortedEntries(topics map[string][]int32) []strategy.TopicPartitions {
	list := make([]strategy.TopicPartitions, 0, len(topics))
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		partitions := slices.Clone(topics[topic])
		slices.Sort(partitions)
		list = append(list, strategy.TopicPartitions{Topic: topic, Partitions: partitions})
	}
	return list
}

// Flatten returns the partitions of the lists one by one, in their order. It
// returns nil if there are none.
func Flatten(lists ...[]strategy.TopicPartitions) []strategy.TopicPartition {
	var flat []strategy.TopicPartition
	for _, list := range lists {
		flat = slices.Grow(flat, strategy.Count(list))
		for _, tp := range list {
			for _, p := range tp.Partitions {
				flat = append(flat, strategy.TopicPartition{Topic: tp.Topic, Partition: p})
			}
		}
	}
	return flat
}

// NamesOf returns the topics of sorted partitions.
func NamesOf(parts []strategy.TopicPartition) (names []string) {
	for _, tp := range strategy.ByTopic(parts) {
		names = append(names, tp.Topic)
	}
	return names
}

// Total returns the number of partitions that the topics have together.
func Total(topics []strategy.Topic) (n int) {
	for i := range topics {
		n += int(topics[i].Partitions)
	}
	return n
}
