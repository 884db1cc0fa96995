package partition

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// awaitStart waits until a retry finds the start position, or until a seek sets
// it. It returns false if the worker must stop.
func (w *Worker) awaitStart() bool {
	why, opts := w.startErr.Load(), &w.table.opts
	if why == nil {
		return true
	}

	// The default start cannot stand in for a committed offset that is unknown:
	// it could skip or repeat records.
	opts.Trouble(w.At, *why)
	w.table.retries.add(w)
	for waiting := true; waiting && !w.Repositioned(); {
		select {
		case r := <-w.resolved:
			w.mu.Lock()
			w.start, waiting = r.Start, false
			w.mu.Unlock()
			// As SetStarts does for a start that is known in time, track the
			// position from here. If the start is a committed offset (Resumed),
			// also reject commits below it.
			opts.beginAt(w.At, r)
			if r.Resumed {
				w.Committed.Store(r.Offset)
				opts.resumeAt(w.At, r.Offset)
				w.table.inheritCommit(w, r)
			} else {
				opts.logUncommitted(opts.Starts.Default(w.At), w.At)
			}
		case <-w.changed: // a pause or a seek
		case <-w.Reading.Done():
			return false
		}
	}

	// This also ends the retries after a seek.
	w.startErr.Store(nil)
	opts.Trouble(w.At, nil)
	return true
}

// inheritCommit records an earlier owner's commit that was fetched late, unless
// the worker has lost the partition meanwhile.
func (t *Table) inheritCommit(w *Worker, start resolvedStart) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[w.At]; e != nil && e.worker == w {
		e.commits.inherit(start.Offset, start.Metadata)
		e.inheritOffset(start.Offset, start.leaderEpoch, start.Metadata, true)
	}
}

// offsetRetries retries offset fetches that the coordinator rejected, for
// example because a topic ACL is missing, and starts that could not be
// resolved. Other partitions are read meanwhile.
type offsetRetries struct {
	opts *Options

	mu      sync.Mutex
	workers []*Worker // workers that wait for their committed offset
	running bool      // the goroutine of run exists
}

func (r *offsetRetries) add(w *Worker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.workers = append(r.workers, w)
	if !r.running {
		r.running = true
		r.opts.Shutdown.Workers.Go(r.run)
	}
}

// run retries the offset fetch until no worker is waiting. One request serves
// all workers. An open transaction or a missing leader usually passes quickly,
// so those are retried sooner than a refusal. A failure of the whole fetch ends
// Run.
func (r *offsetRetries) run() {
	ctx := r.opts.Shutdown.Handlers
	soon := min(r.opts.RetryInterval, PendingInterval)
	for interval := soon; wait.Sleep(ctx, wait.Backoff(interval, interval, 1)); {
		workers := r.waiting()
		if len(workers) == 0 {
			return
		}

		pending, err := r.retry(ctx, workers)
		if err != nil && ctx.Err() == nil {
			r.opts.Fail(fmt.Errorf("consumer: fetching committed offsets: %w", err))
			return
		}

		interval = r.opts.RetryInterval
		if pending {
			interval = soon
		}
	}
}

// waiting returns the workers that still need their committed offset, and drops
// the others from the list.
func (r *offsetRetries) waiting() []*Worker {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.workers = slices.DeleteFunc(r.workers, func(w *Worker) bool { return w.startErr.Load() == nil || w.Stopped() })
	r.running = len(r.workers) > 0
	return slices.Clone(r.workers)
}

// retry fetches the offsets once, and resolves the default start of partitions
// without one. It sends each worker its start, or updates the reason for its
// wait. It reports whether to try again soon.
func (r *offsetRetries) retry(ctx context.Context, workers []*Worker) (pending bool, err error) {
	var parts []strategy.TopicPartition
	for _, w := range workers {
		parts = append(parts, w.At)
	}
	offsets, err := r.opts.fetchOffsets(ctx, parts, 0)
	if err == nil {
		patience := starts.Patience{Timeout: topics.RequestTimeout, Background: true}
		err = offsets.ResolveStarts(ctx, r.opts.Starts, parts, patience)
	}
	if err != nil {
		return false, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range workers {
		why := r.opts.whyUnknown(w.At, offsets)
		if why == nil {
			// A worker leaves the list with its first result, so the send never
			// blocks.
			r.workers = slices.DeleteFunc(r.workers, func(other *Worker) bool { return other == w })
			w.resolved <- r.opts.startOf(w.At, offsets)
		} else if before := w.startErr.Load(); before != nil { // nil means that a seek has ended the wait
			w.startErr.CompareAndSwap(before, &why)
		}
	}
	return len(offsets.Pending)+len(offsets.Unresolved) > 0, nil
}
