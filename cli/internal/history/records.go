package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// Records builds snapshots from one group's records, which must be added in log
// order. It ignores other groups.
type Records struct {
	group string
	kept  *snapshotBuffer
	names map[grouplog.TopicID]string

	classic  *classic
	consumer *consumer
	// gone is a deletion that is not confirmed yet. Converting a group between
	// the classic and KIP-848 protocols also writes a tombstone, so only the
	// next record shows whether the group was really deleted.
	gone   *Snapshot
	goneOf grouplog.Kind

	// Skipped counts records of the group that could not be decoded.
	Skipped int
}

// NewRecords returns an empty Records for a group. limit is the memory budget
// in units of four bytes; 0 selects [Limit].
func NewRecords(group string, limit int) *Records {
	k := &snapshotBuffer{limit: cmp.Or(limit, Limit)}
	return &Records{group: group, kept: k, names: map[grouplog.TopicID]string{}, classic: newClassic(), consumer: newConsumer()}
}

// Add processes a record with its append time and its decoding error, if any.
// It may retain the record's data.
func (r *Records) Add(rec *grouplog.Record, at time.Time, offset int64, err error) {
	if rec.Group != r.group {
		return
	}
	if err != nil {
		r.Skipped++
		return
	}
	switch {
	case rec.Kind == grouplog.Commit:
		if rec.Commit != nil && rec.Commit.Topic != (grouplog.TopicID{}) {
			r.Name(rec.Commit.Topic, rec.At.Topic)
		}
	case rec.Kind == grouplog.Group && rec.Deleted:
		r.gone, r.goneOf = &Snapshot{Time: at, Offset: offset, Protocol: Classic, Deleted: true}, grouplog.Group
	case rec.Kind == grouplog.ConsumerGroup && rec.Deleted:
		r.gone, r.goneOf = &Snapshot{Time: at, Offset: offset, Protocol: Consumer, Deleted: true}, grouplog.ConsumerGroup
		r.consumer.forget()
	case rec.Kind == grouplog.Group:
		r.alive(grouplog.Group)
		r.kept.add(r.classic.snapshot(rec.State, at, offset))
	case rec.Kind >= grouplog.ConsumerGroup && rec.Kind <= grouplog.ConsumerCurrentAssignment:
		r.ofConsumer(rec, at, offset)
	}
}

func (r *Records) ofConsumer(rec *grouplog.Record, at time.Time, offset int64) {
	if rec.Consumer != nil {
		r.alive(grouplog.ConsumerGroup)
		for _, t := range rec.Consumer.Topics {
			r.Name(t.ID, t.Name)
		}
	}
	r.kept.add(r.consumer.add(rec, at, offset))
}

// alive decides what a pending tombstone meant, once the group's next record
// arrives. A record of the same group protocol means that the group was
// recreated. A record of the other protocol means that the group was converted.
func (r *Records) alive(kind grouplog.Kind) {
	if r.gone != nil && r.goneOf == kind {
		r.kept.add(r.gone)
	}
	r.gone = nil
}

// Name records the name for a topic id. The first name given wins.
func (r *Records) Name(id grouplog.TopicID, name string) {
	if _, ok := r.names[id]; !ok && name != "" {
		r.names[id] = name
	}
}

// Topics returns the sorted names of all subscribed topics, so that the caller
// can look up their ids. It returns nil if every id already has a name.
func (r *Records) Topics() []string {
	if !r.consumer.unnamed(r.names) {
		return nil
	}
	return slices.Sorted(maps.Keys(r.consumer.topics))
}

// Snapshots returns the snapshots in log order, and the number dropped to stay
// within the limit. Unnamed topics appear under their ids. Do not call Add
// afterwards.
func (r *Records) Snapshots() (list []*Snapshot, dropped int) {
	if r.gone != nil {
		r.kept.add(r.gone)
		r.gone = nil
	}
	done := map[*Member]bool{}
	for _, s := range r.kept.list {
		if s.Protocol != Consumer {
			continue
		}
		for _, m := range s.Members {
			if !done[m] {
				done[m] = true
				r.consumer.rename(m, r.names)
			}
		}
		r.consumer.subscribeByPattern(s.Members)
	}
	return r.kept.list, r.kept.dropped
}

// Limit is the default memory budget in units of four bytes, about 100 MiB.
const Limit = 25 << 20

// Estimated sizes, in the units of Limit.
const (
	snapshotCost = 32
	memberCost   = 64
	pointerCost  = 2
)

// A snapshotBuffer keeps the newest snapshots that fit a memory budget.
type snapshotBuffer struct {
	list    []*Snapshot
	costs   []int
	sum     int
	limit   int
	dropped int
	seen    map[*Member]bool // members of the newest snapshot, which are already counted
}

func (k *snapshotBuffer) add(s *Snapshot) {
	if s == nil {
		return
	}
	cost, seen := snapshotCost+pointerCost*len(s.Members), make(map[*Member]bool, len(s.Members))
	for _, m := range s.Members {
		seen[m] = true
		if !k.seen[m] {
			cost += memberCost
			for i := range m.Assigned {
				cost += 8 + len(m.Assigned[i].Partitions)
			}
			cost += 4*len(m.Topics) + 32*len(m.Labels)
		}
	}
	k.list = append(k.list, s)
	k.costs = append(k.costs, cost)
	k.seen = seen
	k.sum += cost
	if k.sum <= k.limit {
		return
	}
	n := 0
	for n < len(k.list)-1 && k.sum > k.limit*7/8 {
		k.sum -= k.costs[n]
		n++
	}
	k.dropped += n
	k.list, k.costs = slices.Delete(k.list, 0, n), slices.Delete(k.costs, 0, n)
}
