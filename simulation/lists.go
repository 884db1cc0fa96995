package simulation

import (
	"encoding/binary"

	"github.com/assignkit/assignkit/strategy"
)

// A listRef is the position of a list in a listStore, or one of the constants.
// The position is the block times blockSize, plus the offset in that block.
type listRef int32

const (
	nilList listRef = -1
	noList  listRef = -2 // the assignment does not name the member
)

// blockSize is the size beyond which no list begins in a block. One buffer for
// all lists would be copied each time it grew.
const blockSize = 64 << 10

// A listStore holds lists of partitions as varints: the numbers of topics and of
// partitions, and then each topic's index, count and partitions. Indexes and
// partitions are differences from the one before. A count of 1, which is usual
// in a large group, is left out; the lowest bit of the index says so.
type listStore struct {
	topics []string
	blocks [][]byte
}

// add stores a list. topics holds the indexes of s.topics, and add extends both.
func (s *listStore) add(list []strategy.TopicPartitions, topics map[string]int) listRef {
	if n := len(s.blocks); n == 0 || len(s.blocks[n-1]) >= blockSize {
		s.blocks = append(s.blocks, nil)
	}
	last := len(s.blocks) - 1
	block := s.blocks[last]
	ref := listRef(last*blockSize + len(block))

	block = binary.AppendVarint(block, int64(len(list)))
	block = binary.AppendVarint(block, int64(strategy.Count(list)))
	previousTopic := 0
	for _, tp := range list {
		topic, known := topics[tp.Topic]
		if !known {
			topic = len(s.topics)
			topics[tp.Topic] = topic
			s.topics = append(s.topics, tp.Topic)
		}
		head := int64(topic-previousTopic) << 1
		previousTopic = topic
		if len(tp.Partitions) == 1 {
			block = binary.AppendVarint(block, head|1)
		} else {
			block = binary.AppendVarint(block, head)
			block = binary.AppendVarint(block, int64(len(tp.Partitions)))
		}

		previous := int32(0)
		for _, partition := range tp.Partitions {
			block = binary.AppendVarint(block, int64(partition-previous))
			previous = partition
		}
	}

	s.blocks[last] = block
	return ref
}

func (s *listStore) get(ref listRef) []strategy.TopicPartitions {
	data := s.blocks[ref/blockSize][ref%blockSize:]
	next := func() int {
		value, size := binary.Varint(data)
		data = data[size:]
		return int(value)
	}

	list := make([]strategy.TopicPartitions, next())
	numbers := make([]int32, next())
	topic := 0
	for i := range list {
		head := next()
		topic += head >> 1
		count := 1
		if head&1 == 0 {
			count = next()
		}
		list[i] = strategy.TopicPartitions{Topic: s.topics[topic], Partitions: numbers[:count:count]}

		partition := int32(0)
		for k := range count {
			partition += int32(next())
			numbers[k] = partition
		}
		numbers = numbers[count:]
	}
	return list
}

// A listReader decodes lists. It remembers the latest one of each member, so
// that consecutive steps share the lists that have not changed.
type listReader struct {
	latest []decodedList // by the member's slot; see [profile]
}

type decodedList struct {
	ref  listRef
	list []strategy.TopicPartitions // nil if nothing has been decoded
}

func (r *listReader) get(store *listStore, slot int, ref listRef) []strategy.TopicPartitions {
	if ref == nilList {
		return nil
	}
	for len(r.latest) <= slot {
		r.latest = append(r.latest, decodedList{})
	}

	latest := &r.latest[slot]
	if latest.list == nil || latest.ref != ref {
		*latest = decodedList{ref, store.get(ref)}
	}
	return latest.list
}
