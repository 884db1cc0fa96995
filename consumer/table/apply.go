package table

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// A step is a decoded update or deletion.
type step[K comparable, V any] struct {
	key       K
	value     V
	delete    bool
	offset    int64
	timestamp int64 // in milliseconds since 1970
}

// handle decodes records before it locks the table, so decoders never block
// reads.
func (t *Table[K, V]) handle(_ context.Context, b *consumer.Batch) error {
	// The topic may be recreated while a decoder runs.
	t.mu.Lock()
	t.enrol(b.Partition)
	t.mu.Unlock()

	steps := make([]step[K, V], 0, len(b.Messages))
	for i := range b.Messages {
		s, wanted, err := t.decode(&b.Messages[i])
		if err != nil {
			return err
		}
		if wanted {
			steps = append(steps, s)
		}
	}
	next := b.Messages[len(b.Messages)-1].Offset + 1
	changes, err := t.apply(b.Partition, steps, next)
	t.tell(changes)
	return err
}

// decode converts a record to an update or a deletion. The second result is
// false if the record should be ignored.
func (t *Table[K, V]) decode(m *consumer.Message) (s step[K, V], wanted bool, err error) {
	s.offset, s.delete = m.Offset, m.Value == nil
	s.timestamp = m.Timestamp().UnixMilli()
	part := "key"
	if m.Key == nil {
		err = ErrNoKey
	} else {
		s.key, err = call(t.cfg.Key, m.Key)
	}
	if err == nil && !s.delete {
		part = "value"
		s.value, err = call(t.cfg.Value, m.Value)
		if skips(err) {
			s.delete, err = true, nil
		}
	}
	switch {
	case err == nil:
		return s, true, nil
	case skips(err):
		return s, false, nil
	}
	failed := &DecodeError{Partition: m.At(), Offset: m.Offset, Part: part, Err: err}
	if t.cfg.OnDecodeError == nil {
		return s, false, failed
	}
	return s, false, t.cfg.OnDecodeError(failed)
}

// skips reports whether a decoder returned ErrSkip. A panic is always a failure.
func skips(err error) bool {
	_, panicked := errors.AsType[*strategy.PanicError](err)
	return !panicked && errors.Is(err, ErrSkip)
}

func call[T any](decode func([]byte) (T, error), b []byte) (v T, err error) {
	defer guard.Recover(&err)
	return decode(b)
}

// apply applies one partition's updates and deletions. It stops at the first
// update that would exceed MaxKeys.
func (t *Table[K, V]) apply(partition int32, steps []step[K, V], next int64) (changes []Change[K, V], err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range steps {
		s := &steps[i]
		was, had := t.values[s.key]
		from, wins := t.wins(partition, s, &was, had)
		switch {
		case !wins:
			continue
		case s.delete:
			t.tombstones.add(s.key, from)
			if !had {
				continue
			}
			delete(t.values, s.key)
		case !had && t.cfg.MaxKeys > 0 && len(t.values) >= t.cfg.MaxKeys:
			t.next[partition] = s.offset
			return changes, ErrFull
		default:
			t.tombstones.remove(s.key)
			t.values[s.key] = entry[V]{value: s.value, source: from}
		}
		if t.cfg.OnChange != nil {
			c := Change[K, V]{Key: s.key, Old: was.value, Had: had, New: s.value, Has: !s.delete, Partition: partition, Offset: s.offset}
			if s.delete {
				var none V
				c.New = none
			}
			changes = append(changes, c)
		}
	}
	t.next[partition] = next

	// During the initial load, a newer record may still settle a tie.
	if t.isDone {
		return changes, t.ambiguity()
	}
	return changes, nil
}
