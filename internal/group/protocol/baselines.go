package protocol

import (
	"encoding/binary"
	"math"
	"slices"
)

// UnknownBaseline stands for a topic whose added partitions a member cannot
// name.
const UnknownBaseline = -1

// Baselines are what a member knows of the partitions that were added since the
// group subscribed.
type Baselines struct {
	// Selector identifies the names and the pattern that select the member's
	// topics. It is 0 unless the member lists every match that it has seen.
	Selector uint64
	// FirstAdded has the first added partition of each topic that the member
	// subscribes to, in sorted order. The partition need not exist yet.
	FirstAdded []int32
}

// encodeTopics encodes the fields Watched and Baselines.
func (u *UserData) encodeTopics() (b []byte) {
	if u.Watched != 0 {
		b = appendBytes(append(b, tagWatched), binary.BigEndian.AppendUint64(nil, u.Watched))
	}
	if u.Baselines == nil {
		return b
	}

	value := binary.BigEndian.AppendUint64(nil, u.Baselines.Selector)
	value = binary.BigEndian.AppendUint32(value, uint32(len(u.Baselines.FirstAdded)))
	for _, first := range u.Baselines.FirstAdded {
		value = binary.AppendVarint(value, int64(first))
	}
	return appendBytes(append(b, tagBaselines), value)
}

func (r *reader) baselines() *Baselines {
	b := &Baselines{Selector: uint64(r.int64("baselines"))}
	for range r.count("baselines", 1) {
		first, size := binary.Varint(r.data[r.at:])
		if size <= 0 || first < UnknownBaseline || first > math.MaxInt32 {
			r.fail("baselines", r.at, ErrLimit)
			return nil
		}
		r.at += size
		b.FirstAdded = append(b.FirstAdded, int32(first))
	}
	return b
}

// Baseline returns the first added partition of a topic as member i knows it,
// or [UnknownBaseline].
func (j *Join) Baseline(i int, topic string) int32 {
	n, subscribed := slices.BinarySearch(j.Members[i].Topics, topic)
	if !subscribed || j.baselines[i] == nil {
		return UnknownBaseline
	}
	return j.baselines[i].FirstAdded[n]
}

// FirstAdded returns, by topic, the lowest partition that any member knows to
// be added. A member also knows that a topic is new if it lacks the topic, and
// another member with the same [Baselines.Selector] has it.
func (j *Join) FirstAdded() map[string]int32 {
	type selected struct {
		selector uint64
		topic    string
	}

	lowest := map[string]int32{}
	members := map[uint64]int{}
	subscribers := map[selected]int{}
	for i, b := range j.baselines {
		if b == nil {
			continue
		}
		members[b.Selector]++
		for n, topic := range j.Members[i].Topics {
			subscribers[selected{b.Selector, topic}]++
			first, known := lowest[topic]
			if b.FirstAdded[n] != UnknownBaseline && (!known || b.FirstAdded[n] < first) {
				lowest[topic] = b.FirstAdded[n]
			}
		}
	}

	for s, n := range subscribers {
		if s.selector != 0 && n < members[s.selector] {
			lowest[s.topic] = 0
		}
	}
	return lowest
}
