package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// Records makes snapshots of a group's records, in the order of the log. Those of other groups are passed over.
type Records struct {
	group string
	kept  *kept
	names map[grouplog.TopicID]string

	classic  *classic
	consumer *consumer
	// gone is that the group was deleted, which counts once it is clear that it was not only converted to the other protocol.
	gone   *Snapshot
	goneOf grouplog.Kind

	// Skipped counts records of the group that could not be decoded.
	Skipped int
}

// NewRecords returns Records of a group. Limit bounds what is kept, see [Limit]; 0 is Limit.
func NewRecords(group string, limit int) *Records {
	k := &kept{limit: cmp.Or(limit, Limit)}
	return &Records{group: group, kept: k, names: map[grouplog.TopicID]string{}, classic: newClassic(), consumer: newConsumer()}
}

// Add takes in a record with the time that the broker appended it at. err is why it could not be decoded. The record's bytes are kept for a while.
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

// alive is called when a group has a record of a kind: it was deleted before and is there anew, or was converted to the other protocol.
func (r *Records) alive(kind grouplog.Kind) {
	if r.gone != nil && r.goneOf == kind {
		r.kept.add(r.gone)
	}
	r.gone = nil
}

// Name says what a topic is called, in place of its id. What was said first counts.
func (r *Records) Name(id grouplog.TopicID, name string) {
	if _, ok := r.names[id]; !ok && name != "" {
		r.names[id] = name
	}
}

// Topics are the names of all topics that members have subscribed to, sorted, for who can find out their ids; there is none if no id lacks a name.
func (r *Records) Topics() []string {
	if !r.consumer.unnamed(r.names) {
		return nil
	}
	return slices.Sorted(maps.Keys(r.consumer.topics))
}

// Snapshots returns what there is, in the order of the log, and how many older ones were dropped as there was no room for them. Nothing may be added
// afterwards. Topics without a name are called by their ids.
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
		subscribeByPattern(s.Members)
	}
	return r.kept.list, r.kept.dropped
}

// Limit is how much is kept: about a hundred MiB.
const Limit = 25 << 20

// What a snapshot costs, in partitions.
const (
	snapshotCost = 32
	memberCost   = 64
	pointerCost  = 2
)

// kept is the newest snapshots, as many as there is room for.
type kept struct {
	list    []*Snapshot
	costs   []int
	sum     int
	limit   int
	dropped int
	seen    map[*Member]bool // of the newest snapshot
}

func (k *kept) add(s *Snapshot) {
	if s == nil {
		return
	}
	cost, seen := snapshotCost+pointerCost*len(s.Members), make(map[*Member]bool, len(s.Members))
	for _, m := range s.Members {
		if seen[m] = true; !k.seen[m] {
			cost += memberCost
			for i := range m.Assigned {
				cost += 8 + len(m.Assigned[i].Partitions)
			}
			cost += 4*len(m.Topics) + 32*len(m.Labels)
		}
	}
	k.list, k.costs, k.seen, k.sum = append(k.list, s), append(k.costs, cost), seen, k.sum+cost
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
