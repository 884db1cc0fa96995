package partition

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// awaitStart waits until a retry finds the start position, or until a seek sets
// it. It returns false if the worker must stop.
func (w *Worker) awaitStart() bool {
	why, opts := w.refusal.Load(), &w.table.opts
	if why == nil {
		return true
	}

	opts.Trouble(w.At, *why)
	w.table.retries.add(w)
	for waiting := true; waiting && !w.Repositioned(); {
		select {
		case r := <-w.resolved:
			w.mu.Lock()
			w.start, waiting = r.Start, false
			w.mu.Unlock()
			opts.beginAt(w.At, r)
			if r.Resumed {
				w.Committed.Store(r.Offset)
				opts.resumeAt(w.At, r.Offset)
				w.table.inherit(w, r)
			} else {
				opts.logUncommitted(opts.Starts.Default(w.At), w.At)
			}
		case <-w.changed:
		case <-w.Reading.Done():
			return false
		}
	}

	w.refusal.Store(nil)
	opts.Trouble(w.At, nil)
	return true
}

func (t *Table) inherit(w *Worker, start resolvedStart) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[w.At]; e != nil && e.worker == w {
		e.commits.inherit(start.Offset, start.Metadata)
		e.inherit(start.Offset, start.leaderEpoch, start.Metadata, true)
	}
}

// offsetRetries retries offset fetches that the coordinator rejected, for
// example because a topic ACL is missing, and starts that could not be
// resolved. Other partitions are read meanwhile.
type offsetRetries struct {
	opts *Options

	mu      sync.Mutex
	workers []*Worker // workers that wait for their committed offset
	running bool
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

// run retries the offset fetch until no worker is waiting.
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
	r.workers = slices.DeleteFunc(r.workers, func(w *Worker) bool { return w.refusal.Load() == nil || w.Stopped() })
	r.running = len(r.workers) > 0
	return slices.Clone(r.workers)
}

// retry fetches the offsets once, and reports whether to try again soon.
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
			r.workers = slices.DeleteFunc(r.workers, func(other *Worker) bool { return other == w })
			w.resolved <- r.opts.startOf(w.At, offsets)
		} else if before := w.refusal.Load(); before != nil { // nil means that a seek has ended the wait
			w.refusal.CompareAndSwap(before, &why)
		}
	}
	return len(offsets.Pending)+len(offsets.Unresolved) > 0, nil
}
