package partitionlist

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/strategy"
)

// Equal reports whether a and b have the same entries in the same order.
func Equal(a, b []strategy.TopicPartitions) bool {
	// A member that keeps all its partitions often gets its own list back.
	return alias.Same(a, b) || slices.EqualFunc(a, b, strategy.TopicPartitions.Equal)
}

// Equivalent is like [Equal], but ignores order and repeats. A topic without
// partitions still counts as an entry.
func Equivalent(a, b []strategy.TopicPartitions) bool {
	if Equal(a, b) {
		return true
	}

	a, b = Sorted(a), Sorted(b)
	sameTopics := slices.EqualFunc(a, b, func(x, y strategy.TopicPartitions) bool { return x.Topic == y.Topic })
	return sameTopics && ContainsAll(a, b) && ContainsAll(b, a)
}

// Contains reports whether list has the partition.
func Contains(list []strategy.TopicPartitions, partition strategy.TopicPartition) bool {
	return slices.ContainsFunc(list, func(tp strategy.TopicPartitions) bool {
		return tp.Topic == partition.Topic && slices.Contains(tp.Partitions, partition.Partition)
	})
}

// ContainsAll reports whether a sorted list has every wanted partition.
func ContainsAll(sorted, wanted []strategy.TopicPartitions) bool {
	if alias.Same(sorted, wanted) {
		return true
	}

	for _, tp := range wanted {
		partitions := partitionsOf(sorted, tp.Topic)
		for _, p := range tp.Partitions {
			if _, found := slices.BinarySearch(partitions, p); !found {
				return false
			}
		}
	}
	return true
}

// Difference returns a copy of the partitions of a that are not in b, in a's
// order. It returns nil if there are none.
func Difference(a, b []strategy.TopicPartitions) []strategy.TopicPartitions {
	if Equal(a, b) {
		return nil // as for most members in most rebalances
	}

	b = Sorted(b)
	var out []strategy.TopicPartitions
	for _, tp := range a {
		excluded := partitionsOf(b, tp.Topic)
		var left []int32
		for _, p := range tp.Partitions {
			if _, found := slices.BinarySearch(excluded, p); !found {
				left = append(left, p)
			}
		}

		if len(left) > 0 {
			out = append(out, strategy.TopicPartitions{Topic: tp.Topic, Partitions: left})
		}
	}
	return out
}

// Union returns the partitions of both arguments, sorted and without repeats.
// If more is empty, it returns list itself, sorted or not.
func Union(list []strategy.TopicPartitions, more []strategy.TopicPartition) []strategy.TopicPartitions {
	if len(more) == 0 {
		return list
	}

	all := append(Flatten(list), more...)
	slices.SortFunc(all, strategy.TopicPartition.Compare)
	all = slices.Compact(all)
	return strategy.ByTopic(all)
}

// partitionsOf returns a topic's partitions in a sorted list, or nil.
func partitionsOf(sorted []strategy.TopicPartitions, topic string) []int32 {
	i, found := slices.BinarySearchFunc(sorted, topic, func(tp strategy.TopicPartitions, name string) int {
		return strings.Compare(tp.Topic, name)
	})
	if !found {
		return nil
	}
	return sorted[i].Partitions
}
