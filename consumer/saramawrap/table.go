package saramawrap

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/assignkit/assignkit/strategy"
)

// A table has a value for each partition of a session. Every mark reads it, so
// reading takes no lock, and hashes only the topic. Hashing the partition too
// would cost as much as Sarama's own mark. Only one goroutine at a time may
// change it. The zero value is empty.
type table[T any] struct {
	topics atomic.Pointer[map[string][]*T] // by partition number; replaced, and never changed
}

func (t *table[T]) load() map[string][]*T {
	if topics := t.topics.Load(); topics != nil {
		return *topics
	}
	return nil
}

// at returns nil for a partition that is not in the table.
func (t *table[T]) at(p strategy.TopicPartition) *T {
	values := t.load()[p.Topic]
	if p.Partition < 0 || int(p.Partition) >= len(values) {
		return nil
	}
	return values[p.Partition]
}

// all yields the partitions in order, with their values.
func (t *table[T]) all(yield func(strategy.TopicPartition, *T) bool) {
	topics := t.load()
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for partition, value := range topics[topic] {
			if value != nil && !yield(strategy.TopicPartition{Topic: topic, Partition: int32(partition)}, value) {
				return
			}
		}
	}
}

func (t *table[T]) partitions() []strategy.TopicPartitions {
	var parts []strategy.TopicPartition
	for p := range t.all {
		parts = append(parts, p)
	}
	return strategy.ByTopic(parts)
}

// set gives each partition in the list the result of value.
func (t *table[T]) set(list []strategy.TopicPartitions, value func(strategy.TopicPartition) *T) {
	topics := map[string][]*T{}
	maps.Copy(topics, t.load())
	for _, changed := range list {
		values := make([]*T, max(len(topics[changed.Topic]), int(slices.Max(changed.Partitions))+1))
		copy(values, topics[changed.Topic])
		for _, partition := range changed.Partitions {
			values[partition] = value(strategy.TopicPartition{Topic: changed.Topic, Partition: partition})
		}
		topics[changed.Topic] = values
	}
	t.topics.Store(&topics)
}

func (t *table[T]) remove(list []strategy.TopicPartitions) {
	t.set(list, func(strategy.TopicPartition) *T { return nil })
}
