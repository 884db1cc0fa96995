// This file turns seeks into offsets to commit. Once a seek has returned, no offset
// that the member chooses may pass a record that the seek delivers again.

package partition

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// LimitInFlight lowers next, the offset after the records in flight, to the target
// of a seek since their delivery. It waits for the lookup of a target that is no
// offset. After an error, the records' results must not be stored.
func (w *Worker) LimitInFlight(ctx context.Context, next int64) (int64, error) {
	// A broker that fails must not hold up a revocation.
	giveUp := func(err error) bool { return isFinal(err) || err != nil && w.Stopped() }
	for {
		switch to := w.Target(); {
		case to == nil, !w.mayLeadBack(*to):
			return next, nil
		case to.From == callbacks.FromOffset:
			return min(next, w.withinLog(to.Offset)), nil
		}
		err := w.resolveSeek(ctx, giveUp)
		if err != nil {
			return 0, w.abandonSeek(fmt.Errorf("looking up the offset of a seek failed: %w", err))
		}
	}
}

// abandonSeek stops the worker, as its seek would skip records whose results are
// not stored. It returns an error that leaves them to the next owner.
func (w *Worker) abandonSeek(cause error) error {
	if w.Handlers.Err() == nil {
		w.Fail(cause)
	}
	w.Stop()
	return fmt.Errorf("%w (%w)", cause, callbacks.ErrNotOwned)
}

// CheckInFlight returns an error if a seek delivers any of the records from first
// to next again. If that is only some of them, it also ends Run: their results may
// or may not cover the rest, so any stored offset could skip or repeat records.
func (t *Table) CheckInFlight(ctx context.Context, p strategy.TopicPartition, first, next int64) error {
	w := t.Worker(p)
	if w == nil {
		return nil
	}
	switch to, err := w.LimitInFlight(ctx, next); {
	case err != nil, to == next:
		return err
	case to <= first:
		return callbacks.ErrRepositioned
	default:
		return w.abandonSeek(fmt.Errorf("a seek to offset %d splits the batch that is being stored; "+
			"store the finished records as a sqlstate.Span, and then seek", to))
	}
}

// mayLeadBack reports whether a seek may deliver records again.
func (w *Worker) mayLeadBack(to callbacks.Start) bool {
	if newest := w.newest.Load(); to.From == callbacks.FromTimestamp && newest > 0 {
		return to.Time.UnixMilli() <= newest
	}
	return to.From != callbacks.FromLatest
}

// withinLog raises an offset to the log's start, as far as that is known. The next
// owner could fail at a lower one, or jump to the log's end.
func (w *Worker) withinLog(offset int64) int64 {
	if f := w.Fetch.Load(); f != nil {
		offset = max(offset, f.State().LogStart)
	}
	return max(offset, w.logStart.Load())
}

func isFinal(err error) bool {
	_, final := errors.AsType[*fetch.PartitionError](err)
	return final
}

// SoughtSince returns the target of the latest seek after the given seek epoch. It
// reports false if there is none, or if its offset is unknown or cannot be read.
func (w *Worker) SoughtSince(epoch uint64) (offset int64, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	truncatedSince := w.SeekEpoch.Load() > w.targetEpoch
	switch {
	case w.targetEpoch <= epoch, truncatedSince:
		return 0, false
	case w.target != nil:
		return w.withinLog(w.target.Offset), w.target.From == callbacks.FromOffset
	}
	offset = w.began()
	return w.withinLog(offset), offset != NoOffset && !w.readFailed.Load()
}

// Seeks returns the positions of the stopped workers that have followed a seek.
// It leaves out a seek that is still pending: the batch in flight may have
// failed, and the seek would skip its results.
func (t *Table) Seeks(workers []*Worker) (list []wire.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range workers {
		e := t.entries[w.At]
		followed := e != nil && e.worker == w && e.sought && !w.Repositioned()
		if !followed || w.readFailed.Load() || w.IsMissing() {
			continue
		}
		next := w.Processed()
		if next == NoOffset {
			next = w.began()
		}
		if next != NoOffset {
			list = append(list, w.Positions.Offset(w.At, next))
		}
	}
	return list
}

// ResolveSeeks prepares the pending seeks of revoked partitions for the final
// commit. It looks up the offset for each seek to the log start, the log end or
// a timestamp. It reports failed lookups to the given callback. It returns the
// partitions' stopped workers, plus a placeholder worker for each partition
// that was repositioned before it started.
func (t *Table) ResolveSeeks(
	ctx context.Context, parts []strategy.TopicPartition, lost func(strategy.TopicPartition, error),
) []*Worker {
	workers := t.WorkersOf(parts)
	if t.opts.ManualCommits && !t.opts.Transactional {
		return workers
	}
	var lookups sync.WaitGroup
	t.mu.Lock()
	for _, p := range parts {
		if e := t.entries[p]; e != nil && e.seek != nil {
			w := t.newWorker(p, Start{Start: *e.seek})
			w.target = e.seek
			w.Cancel(nil)
			workers = append(workers, w)
		}
	}
	for _, w := range workers {
		if t.needsLookupLocked(w) {
			lookups.Go(func() {
				if err := w.resolveSeek(ctx, isFinal); err != nil {
					lost(w.At, fmt.Errorf("looking up the offset failed: %w", err))
				}
			})
		}
	}
	t.mu.Unlock()
	lookups.Wait()
	return workers
}

// needsLookupLocked reports whether the last commit needs the offset of a stopped
// worker's seek, which is not known yet.
func (t *Table) needsLookupLocked(w *Worker) bool {
	e := t.entry(w.At)
	if !t.opts.Transactional {
		_, _, due := w.due()
		return e.rewind && !due
	}
	// A transaction takes such a seek only if it leads back; see [Table.Seeks].
	_, to := w.CurrentFetch()
	unknown := to.From != callbacks.FromOffset && w.soughtOffset() == NoOffset
	return e.sought && e.worker == w && unknown && w.mayLeadBack(to)
}

// resolveSeek looks up the offset of the latest seek, and makes it the seek's
// target. It does nothing if the worker has a fetch that does so. giveUp gets the
// lookup's current error, or nil.
func (w *Worker) resolveSeek(ctx context.Context, giveUp func(error) bool) error {
	w.lookup.Lock()
	defer w.lookup.Unlock()
	pending := w.Target()
	if pending == nil && !w.Stopped() {
		return nil
	}
	_, to := w.CurrentFetch()
	f, err := w.table.opts.Fetcher.Open(w.At, to, NoOffset)
	if err != nil {
		return err
	}
	defer f.Close()
	wait.Until(ctx, func() bool {
		_, known := f.Start()
		return known || w.Target() != pending || giveUp(f.State().Err)
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	switch first, known := f.Start(); {
	case w.target != pending: // a newer seek
	case known:
		w.target = new(AtOffset(first.Offset))
		w.interrupted.Store(true)
	default:
		return errors.Join(f.State().Err, context.Cause(ctx))
	}
	return nil
}
