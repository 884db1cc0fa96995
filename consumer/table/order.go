package table

import (
	"fmt"
	"reflect"
)

// A source says which partition decides a key, and why.
type source struct {
	// timestamp is the highest of the key's records in the partition. With that
	// of the last record, the result would depend on the order of reading.
	timestamp int64
	partition int32
}

// A tie is a record that conflicts with another partition's at the same time.
type tie struct {
	partition, other int32
	offset           int64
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
	case t.incarnations[partition] != t.incarnations[last.partition]:
		// One of the two is still finishing a topic that was deleted.
		delete(t.ties, s.key)
		return next, t.incarnations[partition] > t.incarnations[last.partition]
	case next.timestamp < last.timestamp:
		return last, false
	case next.timestamp == last.timestamp:
		if agree := s.delete != had && (s.delete || reflect.DeepEqual(s.value, was.value)); !agree {
			t.ties[s.key] = tie{partition: partition, other: last.partition, offset: s.offset}
		}
		return last, false
	}

	if next.timestamp > last.timestamp {
		delete(t.ties, s.key)
	}
	return next, true
}

// ambiguity returns an error for a tie that no newer record has settled, or
// nil. It does not quote the key, which may be secret. The caller must hold
// t.mu.
func (t *Table[K, V]) ambiguity() error {
	for _, tied := range t.ties {
		return fmt.Errorf("%w: the record at offset %d of %s-%d conflicts with one in partition %d; "+
			"write its key again", ErrAmbiguous, tied.offset, t.cfg.Topic, tied.partition, tied.other)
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
