package partition

import (
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A knownOffset is the group's offset of an owned partition, as far as the
// member has seen its commits. Table.mu guards it. A renewal commits this
// offset again, so that Kafka does not let it expire.
type knownOffset struct {
	wire.Offset
	exists  bool
	covered offsetrule.Position // see [offsetrule.Renewal]
}

// inheritOffset records what an earlier owner has committed, if anything. A
// commit that the member has stored meanwhile, as in OnAssign, is newer.
func (e *entry) inheritOffset(offset int64, leaderEpoch int32, metadata string, exists bool) {
	if !e.known.exists {
		o := wire.Offset{Offset: offset, LeaderEpoch: leaderEpoch, Metadata: metadata}
		e.known = knownOffset{Offset: o, exists: exists, covered: offsetrule.Position{Epoch: e.epoch, Next: NoOffset}}
	}
}

// store records a successful commit, unless a higher offset is stored.
func (k *knownOffset) store(c Commit) {
	if k.exists && !c.Rewind && c.Offset.Offset < k.Offset.Offset {
		return
	}
	k.Offset, k.exists = c.Offset, true
	// Only the application's own commit says which deliveries it has covered.
	if c.Worker == nil {
		k.covered = c.covered
	}
}

// Known returns the group's offsets of the workers' partitions, as far as the
// member knows them. The others are NoOffset.
func (t *Table) Known(workers []*Worker) (list []wire.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range workers {
		list = append(list, t.knownLocked(w))
	}
	return list
}

// knownLocked returns the group's offset of a worker's partition: the last
// commit, or else the stored start. It is NoOffset if the worker no longer owns
// the partition, as another member may have committed since. The caller must
// hold t.mu.
func (t *Table) knownLocked(w *Worker) wire.Offset {
	o := wire.Offset{Offset: NoOffset}
	switch e := t.entries[w.At]; {
	case e == nil || e.worker != w:
	case e.known.exists:
		o = e.known.Offset
	default:
		start, stored := t.opts.Starts.StoredStart(w.At)
		if stored && start.Offset == w.began() { // otherwise it is left from an earlier ownership
			o = start
		}
	}
	o.TopicPartition, o.TopicID = w.At, w.TopicID()
	return o
}

// Renewable returns the known offsets that can be committed again without
// undoing a transaction of the application's own producer, which the member
// cannot see. [offsetrule.Renewal] has the rules. last says that the workers
// have stopped.
func (t *Table) Renewable(workers []*Worker, last bool) (list []wire.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range workers {
		e := t.entries[w.At]
		if e == nil {
			continue
		}

		o := t.knownLocked(w)
		renewal := offsetrule.Renewal{
			Offset:    o.Offset,
			Covered:   e.known.covered,
			Sought:    w.fetchStart(),
			Delivered: offsetrule.Position{Epoch: e.epoch, Next: t.opts.Positions.delivered(w.At)},
			Transacts: t.opts.Guard.Transacts(),
			Trusted:   t.opts.Guard.Trusts(),
			Manual:    t.opts.ManualCommits || t.opts.Marks,
			Stopped:   last,
		}
		if renewal.IsSafe() {
			list = append(list, o)
		}
	}
	return list
}

// fetchStart returns the offset at which the current fetch began, which after a
// seek is its target. It is NoOffset until a broker has resolved it, and while
// a seek is pending.
func (w *Worker) fetchStart() int64 {
	f, _ := w.CurrentFetch()
	if f == nil {
		return NoOffset
	}
	first, known := f.Start()
	if !known {
		return NoOffset
	}
	return first.Offset
}

// IsMissing reports whether the worker's fetch has found its topic deleted or
// recreated. The member may need seconds to confirm that.
func (w *Worker) IsMissing() bool {
	f, _ := w.CurrentFetch()
	return f != nil && f.State().Missing
}
