package table

import (
	"maps"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

// tombstoneInterval is the least time for which a tombstone is kept. It exceeds
// the time after which the reader reports a stalled fetch or an open
// transaction.
const tombstoneInterval = time.Minute

// tombstones has the deleted keys of which another partition may still deliver
// an older record.
type tombstones[K comparable] struct {
	recent, aging map[K]source
	sealed        time.Time // when aging got its last key
	// ends has each partition's end, from a fetch after sealed. A record that
	// is older than an aging tombstone comes before it.
	ends map[int32]int64
}

func (t *tombstones[K]) find(key K) (source, bool) {
	if from, ok := t.recent[key]; ok {
		return from, true
	}
	from, ok := t.aging[key]
	return from, ok
}

func (t *tombstones[K]) add(key K, from source) {
	if t.recent == nil {
		t.recent = map[K]source{}
	}
	t.recent[key] = from
}

func (t *tombstones[K]) remove(key K) {
	delete(t.recent, key)
	delete(t.aging, key)
}

func (t *tombstones[K]) removePartition(partition int32) {
	isOf := func(_ K, from source) bool { return from.partition == partition }
	maps.DeleteFunc(t.recent, isOf)
	maps.DeleteFunc(t.aging, isOf)
	t.ends = nil
}

// expire forgets the aging tombstones once no partition can have an unread
// record that is older. It drops whole maps, because a map never shrinks.
func (t *tombstones[K]) expire(now time.Time, progress []consumer.Progress) {
	if t.ends == nil {
		t.ends = map[int32]int64{}
	}

	passed := true
	for i := range progress {
		p := &progress[i]
		end, known := t.ends[p.Partition.Partition]
		if !known && p.Err == nil && p.Answered.After(t.sealed) {
			end, known = p.End, true
			t.ends[p.Partition.Partition] = end
		}
		passed = passed && known && p.Position >= end
	}

	if passed || len(t.aging) == 0 {
		*t = tombstones[K]{aging: t.recent, sealed: now}
	}
}

// expireTombstones runs until Run returns. The records cannot drive it, as a
// table that has loaded many tombstones may get no further record.
func (t *Table[K, V]) expireTombstones() {
	ticker := time.NewTicker(tombstoneInterval)
	defer ticker.Stop()
	for {
		select {
		case <-t.ended:
			return
		case <-ticker.C:
		}

		progress := t.reader.Progress()
		t.mu.Lock()
		t.tombstones.expire(time.Now(), progress)
		t.mu.Unlock()
	}
}
