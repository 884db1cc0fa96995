package grouplog

import (
	"math"
	"unicode/utf16"
)

// Topic is the internal topic that stores offsets and group metadata.
const Topic = "__consumer_offsets"

// DefaultPartitions is the default of offsets.topic.num.partitions.
const DefaultPartitions = 50

// Hash returns Java's String.hashCode of a group name, which is computed over
// UTF-16 code units.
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

// Partition returns the partition of [Topic] that stores a group. That
// partition's leader is the group's coordinator. The result is -1 if the
// partition count is not positive.
func Partition(group string, partitions int32) int32 {
	if partitions < 1 {
		return -1
	}

	h := Hash(group)
	switch {
	case h == math.MinInt32: // cannot be negated; Kafka's Utils.abs returns 0
		return 0
	case h < 0:
		h = -h
	}
	return h % partitions
}
