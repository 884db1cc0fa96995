package grouplog

import (
	"math"
	"unicode/utf16"
)

// Topic is where brokers keep groups.
const Topic = "__consumer_offsets"

// DefaultPartitions is how many partitions brokers make [Topic] with, unless offsets.topic.num.partitions says otherwise.
const DefaultPartitions = 50

// Hash is Java's String.hashCode of a group's name: over its UTF-16 units, so that a letter beyond the first plane counts as two.
func Hash(group string) int32 {
	h := int32(0)
	for _, r := range group {
		if r > math.MaxUint16 {
			high, low := utf16.EncodeRune(r)
			h, r = 31*h+high, low
		}
		h = 31*h + r
	}
	return h
}

// Partition returns which of so many partitions of [Topic] a group is in: the broker that leads it coordinates the group. It is -1 if there is
// no partition.
func Partition(group string, partitions int32) int32 {
	if partitions < 1 {
		return -1
	}
	h := Hash(group)
	switch {
	case h == math.MinInt32: // which has no positive counterpart; Kafka's Utils.abs makes 0 of it
		return 0
	case h < 0:
		h = -h
	}
	return h % partitions
}
