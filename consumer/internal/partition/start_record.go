package partition

import (
	"errors"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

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
		entry.settled = true
		entry.commits.inherit(committed.Offset, committed.Metadata)
		entry.inherit(committed.Offset, committed.LeaderEpoch, committed.Metadata, ok)

		chosen := set[part].From != callbacks.FromCommitted && !t.opts.skipsUnfinished(part, set[part], committed)
		if chosen {
			first := !ok && offsets.Refused[part] == nil
			entry.start = Start{Start: set[part], Metadata: committed.Metadata, first: first}
			entry.refusal = nil
			if set[part] != AtOffset(committed.Offset) { // keep the leader epoch only at the committed offset
				t.opts.Positions.Begin(part, NoOffset, NoOffset)
			}
			continue
		}

		entry.start = Start{}
		entry.refusal = t.opts.whyUnknown(part, offsets)
		if entry.refusal != nil {
			continue
		}

		resolved := t.opts.startOf(part, offsets)
		entry.start = resolved.Start
		if resolved.Resumed {
			t.opts.resumeAt(part, committed.Offset)
			continue
		}

		t.opts.beginAt(part, resolved)
		kind := t.opts.Starts.Default(part)
		uncommitted[kind] = append(uncommitted[kind], part)
	}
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
// the partition.
func (o *Options) resumeAt(p strategy.TopicPartition, offset int64) {
	if !o.Marks {
		o.Positions.setFloor(p, offset)
	}
}

// commitStart stores the start that the application has set for a partition
// without an offset, before the first record is delivered.
func (w *Worker) commitStart() {
	tracker := w.table.opts.Starts
	if !w.start.first || !tracker.StoresOverrides() {
		return
	}

	f := w.Fetch.Load()
	wait.Until(w.Reading, func() bool {
		_, known := f.Start()
		err := f.State().Err
		_, failed := errors.AsType[*fetch.PartitionError](err)
		return known || failed || isClosed(err) || w.Repositioned()
	})

	first, known := f.Start()
	if !known {
		return
	}

	o := w.Positions.Offset(w.At, max(first.Offset, w.skip))
	if o.Offset == first.Offset {
		o.LeaderEpoch = first.Epoch
	}
	tracker.Override(w.Reading, o)
}

// reviewStart warns if the first batches cast doubt on the worker's start.
func (w *Worker) reviewStart(f *fetch.Partition, b *fetch.Batch) {
	if w.reviewed {
		return
	}

	w.reviewed = b.Len() > 0 || !w.start.byDefault
	if w.start.byDefault && b.Len() > 0 {
		w.table.opts.Starts.WarnOfAge(w.At, f.TimeAt(w.start.Offset))
	}
}

// AwaitsEnds reports whether a record that is written now could still precede
// the start of an assigned partition. A member that reads some partitions
// answers only for those, so that a rebalance does not make it unready.
func (t *Table) AwaitsEnds(assigned []strategy.TopicPartition) bool {
	workers := t.Workers()
	if len(workers) == 0 {
		return slices.ContainsFunc(assigned, t.opts.Starts.AwaitsEnd)
	}
	return slices.ContainsFunc(workers, func(w *Worker) bool {
		_, start := w.CurrentFetch()
		return start.From == callbacks.FromLatest && w.soughtOffset() == NoOffset && t.opts.Starts.AwaitsEnd(w.At)
	})
}
