package table

import (
	"fmt"
	"reflect"
	"slices"
)

// A source says which partition decides a key, and why.
type source struct {
	// timestamp is the highest of the key's records in the partition. With that
	// of the last record, the result would depend on the order of reading.
	timestamp int64
	partition int32
}

// A tie is a record that conflicts with another partition's at the same time.
type tie[K comparable, V any] struct {
	partition, other int32
	record           step[K, V]
}

// agrees reports whether a step leaves its key with a value, or without one.
func (s *step[K, V]) agrees(value V, has bool) bool {
	return s.delete != has && (s.delete || reflect.DeepEqual(s.value, value))
}

// wins reports whether a step replaces what the table has for its key, and
// returns the key's new source. Offsets order the records of one partition, and
// timestamps those of several. The caller must hold t.mu.
func (t *Table[K, V]) wins(partition int32, s *step[K, V], was *entry[V], had bool) (source, bool) {
	next := source{timestamp: s.timestamp, partition: partition}
	last, known := was.source, had
	if !had {
		last, known = t.tombstones.find(s.key)
	}

	switch {
	case !known:
		return next, true
	case last.partition == partition:
		next.timestamp = max(next.timestamp, last.timestamp)
		t.settle(s.key, func(tied tie[K, V]) bool { return tied.record.agrees(s.value, !s.delete) })
	case t.incarnations[partition] != t.incarnations[last.partition]:
		// One of the two is still finishing a topic that was deleted.
		delete(t.ties, s.key)
		return next, t.incarnations[partition] > t.incarnations[last.partition]
	case next.timestamp < last.timestamp:
		return last, false
	case next.timestamp == last.timestamp:
		t.settle(s.key, func(tied tie[K, V]) bool { return tied.partition == partition })
		if !s.agrees(was.value, had) {
			t.ties[s.key] = append(t.ties[s.key], tie[K, V]{partition: partition, other: last.partition, record: *s})
		}
		return last, false
	}

	if next.timestamp > last.timestamp {
		delete(t.ties, s.key)
	}
	return next, true
}

// settle removes those ties of a key that are over. The caller must hold t.mu.
func (t *Table[K, V]) settle(key K, isOver func(tie[K, V]) bool) {
	ties, ok := t.ties[key]
	if !ok {
		return
	}

	t.ties[key] = slices.DeleteFunc(ties, isOver)
	if len(t.ties[key]) == 0 {
		delete(t.ties, key)
	}
}

// ambiguity returns an error for a tie that no newer record has settled, or
// nil. It does not quote the key, which may be secret. The caller must hold
// t.mu.
func (t *Table[K, V]) ambiguity() error {
	for _, ties := range t.ties {
		tied := &ties[0]
		return fmt.Errorf("%w: the record at offset %d of %s-%d conflicts with one in partition %d; "+
			"write its key again", ErrAmbiguous, tied.record.offset, t.cfg.Topic, tied.partition, tied.other)
	}
	return nil
}

// enrol notes which incarnation of the topic a partition reads. The caller must
// hold t.mu.
func (t *Table[K, V]) enrol(partition int32) {
	if _, ok := t.incarnations[partition]; !ok {
		t.incarnations[partition] = t.incarnation
	}
}
