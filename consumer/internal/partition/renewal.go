package partition

import (
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A knownOffset is the group's offset of an owned partition, as far as the
// member has seen its commits.
type knownOffset struct {
	wire.Offset
	exists  bool
	covered offsetrule.Position // see [offsetrule.Renewal]
}

// inherit records what an earlier owner has committed, if anything.
func (e *entry) inherit(offset int64, leaderEpoch int32, metadata string, exists bool) {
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
// undoing a transaction. last says that the workers have stopped.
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
			Sought:    w.soughtOffset(),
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

// soughtOffset returns the offset at which the latest seek has ended, or
// NoOffset.
func (w *Worker) soughtOffset() int64 {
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
