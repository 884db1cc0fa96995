// This file turns seeks into offsets to commit, by the rules of
// [offsetrule.Seek].

package partition

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// w.targetEpoch is the seek epoch that the latest seek began. A partition can
// have only one fetch, so whoever opens a fetch for a seek holds w.lookup.

// latestSeek returns the worker's state after its latest seek, or its start.
func (w *Worker) latestSeek() offsetrule.Seek {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latestSeekLocked()
}

// latestSeekLocked is latestSeek for a caller that holds w.mu.
func (w *Worker) latestSeekLocked() offsetrule.Seek {
	s := offsetrule.Seek{To: w.start.Start, LogStart: w.knownLogStart(), Newest: w.newest.Load()}
	// Seeks and truncations both raise SeekEpoch, but only seeks set
	// targetEpoch.
	s.Truncated = w.SeekEpoch.Load() > w.targetEpoch
	// The fetch and the progress still describe the position before the seek.
	if w.target != nil {
		s.To, s.Pending = *w.target, true
		return s
	}

	s.Began, s.Processed = w.began(), w.processedLocked()
	s.Unreadable = w.readFailed.Load()
	if f := w.Fetch.Load(); f != nil {
		s.Missing = f.State().Missing
	}
	return s
}

// knownLogStart returns the log's start, as far as any fetch has shown it.
func (w *Worker) knownLogStart() int64 {
	start := w.logStart.Load()
	if f := w.Fetch.Load(); f != nil {
		start = max(start, f.State().LogStart)
	}
	return start
}

// LimitInFlight lowers next, the offset after the records in flight, to the
// target of a seek since their delivery. It waits for the lookup of a target
// that is no offset. After an error, the records' results must not be stored.
//
// A transaction stores the result with those records' output. A higher offset
// would, after a crash, skip the records that the seek was to deliver again.
func (w *Worker) LimitInFlight(ctx context.Context, next int64) (int64, error) {
	// A broker that fails must not hold up a revocation.
	giveUp := func(err error) bool { return IsFinal(err) || err != nil && w.Stopped() }
	for w.Repositioned() {
		offset, known := w.latestSeek().LimitInFlight(next)
		if known {
			return offset, nil
		}
		err := w.resolveSeek(ctx, giveUp)
		if err != nil {
			return 0, w.abandonSeek(fmt.Errorf("looking up the offset of a seek failed: %w", err))
		}
	}
	return next, nil
}

// abandonSeek stops the worker, as its seek would skip records whose results
// are not stored. It returns an error that leaves them to the next owner.
func (w *Worker) abandonSeek(cause error) error {
	if w.Handlers.Err() == nil {
		w.Fail(cause)
	}
	w.Stop()
	return fmt.Errorf("%w (%w)", cause, callbacks.ErrNotOwned)
}

// CheckInFlight returns an error if a seek delivers any of the records from
// first to next again. If that is only some of them, it also ends Run: their
// results may or may not cover the rest, so any stored offset could skip or
// repeat records.
func (t *Table) CheckInFlight(ctx context.Context, p strategy.TopicPartition, first, next int64) error {
	w := t.Worker(p)
	if w == nil {
		return nil
	}
	switch to, err := w.LimitInFlight(ctx, next); {
	case err != nil, to == next:
		return err
	case to <= max(first, w.knownLogStart()):
		// All of the records come again, so the caller only has to roll back.
		return callbacks.ErrRepositioned
	default:
		return w.abandonSeek(fmt.Errorf("a seek to offset %d splits the records that are being stored; "+
			"store the finished records as a sqlstate.Span, and then seek", to))
	}
}

// IsFinal reports whether a fetch has failed for good.
func IsFinal(err error) bool {
	_, final := errors.AsType[*fetch.PartitionError](err)
	return final
}

// LimitFinished lowers next, the offset after records that were delivered in a
// seek epoch, to the target of a later seek.
func (w *Worker) LimitFinished(epoch uint64, next int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.targetEpoch <= epoch {
		return next
	}
	return w.latestSeekLocked().LimitFinished(next)
}

// Seeks returns the positions to store for stopped workers that Seek has moved.
// With transactions, no automatic commit would keep a seek after which no
// record was handled.
func (t *Table) Seeks(workers []*Worker) (list []wire.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range workers {
		e := t.entries[w.At]
		if e == nil || e.worker != w || !e.seeked {
			continue
		}
		if next := w.latestSeek().Last(); next != NoOffset {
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
		return workers // only the application commits
	}

	// A placeholder never runs. It only carries the seek's target to the
	// commit.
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
				if err := w.resolveSeek(ctx, IsFinal); err != nil {
					lost(w.At, fmt.Errorf("looking up the offset failed: %w", err))
				}
			})
		}
	}
	t.mu.Unlock()
	lookups.Wait()

	for _, w := range workers {
		w.warnOfLimitedSeek()
	}
	return workers
}

// needsLookupLocked reports whether the last commit needs the offset of a
// stopped worker's seek, which is not known yet.
func (t *Table) needsLookupLocked(w *Worker) bool {
	e := t.entry(w.At)
	if !t.opts.Transactional {
		// rewind stays set until a commit carries the seek. Without a due
		// offset, that commit needs the lookup.
		_, _, due := w.due()
		return e.rewind && !due
	}

	// A seek can only lower the offset that a transaction stores, so a target
	// that lies ahead needs no lookup.
	s := w.latestSeek()
	unknown := s.To.From != callbacks.FromOffset && w.fetchStart() == NoOffset
	return e.seeked && e.worker == w && unknown && s.MayLeadBack()
}

// resolveSeek looks up the offset of the latest seek with a temporary fetch,
// and makes it the seek's target. It does nothing if a running worker has
// followed the seek, as the worker's own fetch then resolves it. giveUp gets
// the lookup's current error, or nil.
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
	case w.target != pending: // the result must not replace a newer seek
	case known:
		w.target = new(AtOffset(first.Offset))
		w.interrupted.Store(true)
	default:
		return errors.Join(f.State().Err, context.Cause(ctx))
	}
	return nil
}
