package partition

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// The parameters named set hold the start offsets that OnAssign has set. The
// zero value, FromCommitted, means that OnAssign has set none.

// Track begins to track the partitions' positions, so that OnAssign can commit.
func (t *Table) Track(parts []strategy.TopicPartition, offsets Offsets) {
	for _, p := range parts {
		t.opts.Positions.TrackTopic(p, t.opts.Topics.ID)
		if _, ok := offsets.Committed[p]; ok {
			t.opts.beginAt(p, t.opts.startOf(p, offsets))
		} else {
			t.opts.Positions.Begin(p, NoOffset, NoOffset)
		}
	}
}

// SetStarts records the partitions' start positions, once OnAssign has
// returned. If a partition's committed offset could not be fetched, the
// partition waits for that offset unless OnAssign set a start position.
func (t *Table) SetStarts(
	parts []strategy.TopicPartition, offsets Offsets,
	set map[strategy.TopicPartition]callbacks.Start, onReset callbacks.ResetFunc,
) {
	// The logging is deferred first, so that it runs after the unlock.
	uncommitted := map[callbacks.Start][]strategy.TopicPartition{}
	defer func() {
		byKind := func(a, b callbacks.Start) int { return int(a.From - b.From) }
		for _, start := range slices.SortedFunc(maps.Keys(uncommitted), byKind) {
			t.opts.logUncommitted(start, uncommitted[start]...)
		}
	}()

	t.mu.Lock()
	defer t.mu.Unlock()
	for _, part := range parts {
		entry := t.entry(part)
		committed, ok := offsets.Committed[part]
		entry.onReset = onReset
		entry.hasStart = true
		// Later commits need the previous owner's: automatic ones keep its
		// metadata, and a renewal repeats it so that it does not expire.
		entry.commits.inherit(committed.Offset, committed.Metadata)
		entry.inheritOffset(committed.Offset, committed.LeaderEpoch, committed.Metadata, ok)

		entry.start, entry.startErr = t.opts.beginAssigned(part, set[part], offsets)
		if entry.startErr == nil && !ok && set[part].From == callbacks.FromCommitted {
			kind := t.opts.Starts.Default(part)
			uncommitted[kind] = append(uncommitted[kind], part)
		}
	}
}

// beginAssigned returns an assigned partition's start, and tracks its position
// from there. It prefers the start that OnAssign has set, then the committed
// offset, then the default. The error says why the start is not known yet.
func (o *Options) beginAssigned(p strategy.TopicPartition, set callbacks.Start, offsets Offsets) (Start, error) {
	committed, ok := offsets.Committed[p]
	if set.From != callbacks.FromCommitted && !o.skipsUnfinished(p, set, committed) {
		if set != AtOffset(committed.Offset) { // keep the leader epoch only at the committed offset
			o.Positions.Begin(p, NoOffset, NoOffset)
		}
		// A refused partition may have a commit, which no start may replace.
		return Start{Start: set, Metadata: committed.Metadata, toStore: !ok && offsets.Refused[p] == nil}, nil
	}
	if err := o.whyUnknown(p, offsets); err != nil {
		return Start{}, err
	}

	resolved := o.startOf(p, offsets)
	if resolved.Resumed {
		o.resumeAt(p, committed.Offset) // Track has begun the position already
	} else {
		o.beginAt(p, resolved)
	}
	return resolved.Start, nil
}

// beginAt tracks a partition's position from its start.
func (o *Options) beginAt(p strategy.TopicPartition, r resolvedStart) {
	if r.From == callbacks.FromOffset {
		o.Positions.Begin(p, r.Offset, r.leaderEpoch)
	} else {
		o.Positions.Begin(p, NoOffset, NoOffset)
	}
}

// logUncommitted logs where partitions without a committed offset start.
func (o *Options) logUncommitted(start callbacks.Start, parts ...strategy.TopicPartition) {
	args := []any{"partitions", Ranges(strategy.ByTopic(parts)), "start", start.From.String()}
	if start.From == callbacks.FromOffset {
		args = append(args, "offset", start.Offset)
	}
	if start.From == callbacks.FromTimestamp {
		args = append(args, "timestamp", start.Time)
	}
	o.Log.Info("no committed offset; using the default start", args...)
}

// resumeAt makes commits fail if they are below the offset at which a partition
// resumes. Such commits come from an earlier period in which the member owned
// the partition. A Sarama handler (Marks) is exempt, as its ResetOffset may go
// lower.
func (o *Options) resumeAt(p strategy.TopicPartition, offset int64) {
	if !o.Marks {
		o.Positions.setFloor(p, offset)
	}
}

// commitStart stores the start that the application has set for a partition
// without an offset, before the first record is delivered. The group would
// otherwise keep a default start that was never used.
func (w *Worker) commitStart() {
	tracker := w.table.opts.Starts
	if !w.start.toStore || !tracker.StoresOverrides() {
		return
	}

	f := w.Fetch.Load()
	// Only an offset can be stored, so wait until a broker has resolved the
	// start, or until this fetch never will.
	wait.Until(w.Reading, func() bool {
		_, known := f.Start()
		err := f.State().Err
		return known || IsFinal(err) || isClosed(err) || w.Repositioned()
	})

	first, known := f.Start()
	if !known {
		return
	}

	// A prefetch may have begun before the start, which is then w.skip. The
	// fetch's leader epoch then belongs to another offset.
	o := w.Positions.Offset(w.At, max(first.Offset, w.skip))
	if o.Offset == first.Offset {
		o.LeaderEpoch = first.Epoch
	}
	tracker.Override(w.Reading, o)
}

// reviewStart warns if a default start leads to records that are too old for a
// new topic. It looks only at the first batch with records.
func (w *Worker) reviewStart(f *fetch.Partition, b *fetch.Batch) {
	if w.reviewed {
		return
	}

	w.reviewed = b.Len() > 0 || !w.start.byDefault
	if w.start.byDefault && b.Len() > 0 {
		w.table.opts.Starts.WarnOfAge(w.At, f.TimeAt(w.start.Offset))
	}
}

// AwaitsEnds reports whether an assigned partition is to start at its log's
// end, which has not been looked up yet. A record that is written now could
// then be skipped, so the member is not ready. A member that reads some
// partitions answers only for those, so that a rebalance does not make it
// unready.
func (t *Table) AwaitsEnds(assigned []strategy.TopicPartition) bool {
	workers := t.Workers()
	if len(workers) == 0 {
		return slices.ContainsFunc(assigned, t.opts.Starts.AwaitsEnd)
	}
	return slices.ContainsFunc(workers, func(w *Worker) bool {
		_, start := w.CurrentFetch()
		return start.From == callbacks.FromLatest && w.fetchStart() == NoOffset && t.opts.Starts.AwaitsEnd(w.At)
	})
}
