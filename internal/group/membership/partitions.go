package membership

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A set is an immutable, sorted list of distinct partitions.
type set []strategy.TopicPartition

// newSet flattens lists by topic, which may be unsorted or repeat partitions,
// into a set.
func newSet(list []strategy.TopicPartitions) set {
	s := make(set, 0, strategy.Count(list))
	for _, tp := range list {
		for _, p := range tp.Partitions {
			s = append(s, strategy.TopicPartition{Topic: tp.Topic, Partition: p})
		}
	}
	return sorted(s)
}

// sorted turns list into a set in place.
func sorted(list []strategy.TopicPartition) set {
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	return slices.Compact(list)
}

func (s set) has(p strategy.TopicPartition) bool {
	_, ok := slices.BinarySearchFunc(s, p, strategy.TopicPartition.Compare)
	return ok
}

func (s set) filter(keep func(strategy.TopicPartition) bool) set {
	var out set
	for _, p := range s {
		if keep(p) {
			out = append(out, p)
		}
	}
	return out
}

// minus returns the partitions of s that are not in t. Sets are immutable, so
// the result may be s itself.
func (s set) minus(t set) set {
	if len(t) == 0 || len(s) == 0 {
		return s
	}
	return s.merge(t, func(out set, c int, p strategy.TopicPartition) set {
		if c < 0 {
			return append(out, p)
		}
		return out
	})
}

// and returns the partitions that are in both sets.
func (s set) and(t set) set {
	return s.merge(t, func(out set, c int, p strategy.TopicPartition) set {
		if c == 0 {
			return append(out, p)
		}
		return out
	})
}

// plus returns the partitions that are in either set.
func (s set) plus(t set) set {
	if len(t) == 0 {
		return s
	}
	if len(s) == 0 {
		return t
	}
	return s.merge(t, func(out set, _ int, p strategy.TopicPartition) set { return append(out, p) })
}

// merge walks both sets in order and calls the take function for each
// partition. The argument c is negative if the partition is only in s, 0 if it
// is in both sets, and positive if it is only in t.
func (s set) merge(t set, take func(out set, c int, p strategy.TopicPartition) set) set {
	var out set
	i, k := 0, 0
	for i < len(s) || k < len(t) {
		c := 1
		switch {
		case k == len(t):
			c = -1
		case i < len(s):
			c = s[i].Compare(t[k])
		}

		if c <= 0 {
			out = take(out, c, s[i])
			i++
		} else {
			out = take(out, c, t[k])
		}
		if c >= 0 {
			k++
		}
	}
	return out
}

// lists groups the set by topic.
func (s set) lists() []strategy.TopicPartitions { return strategy.ByTopic(s) }
