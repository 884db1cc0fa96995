package partition

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// PendingInterval is the longest time between requests for a committed offset
// that is pending in an open transaction.
const PendingInterval = 500 * time.Millisecond

// Offsets holds the result of fetching committed offsets. A partition that is
// in none of the maps has no committed offset.
type Offsets struct {
	Committed map[strategy.TopicPartition]groupclient.Offset
	Refused   map[strategy.TopicPartition]error
	Pending   map[strategy.TopicPartition]error // partitions whose offsets are in an open transaction
}

// FetchOffsets fetches committed offsets, and retries until ctx ends. It waits
// at most patience for offsets that are pending in an open transaction. It
// returns an error only if the whole fetch fails. Errors for single partitions
// are in the result.
func (t *Table) FetchOffsets(
	ctx context.Context, parts []strategy.TopicPartition, patience time.Duration,
) (Offsets, error) {
	return t.opts.fetchOffsets(ctx, parts, patience)
}

func (o *Options) fetchOffsets(
	ctx context.Context, parts []strategy.TopicPartition, patience time.Duration,
) (Offsets, error) {
	committed, err := o.Client.CommittedWithin(ctx, parts, patience)
	refused, err := groupclient.SplitRefusal(err)
	pending := map[strategy.TopicPartition]error{}
	for p, why := range refused {
		if groupclient.IsPending(why) {
			pending[p] = why
			delete(refused, p)
		}
	}
	return Offsets{committed, refused, pending}, err
}

// ChooseStart returns a partition's start position. It prefers the position
// that the application set, then the committed offset, then the configured
// default.
func (t *Table) ChooseStart(p strategy.TopicPartition, set callbacks.Start, committed int64, ok bool) Start {
	return t.opts.chooseStart(p, set, committed, ok)
}

func (o *Options) chooseStart(p strategy.TopicPartition, set callbacks.Start, committed int64, ok bool) Start {
	switch {
	case set.From != callbacks.FromCommitted:
		return Start{Start: set}
	case ok:
		return Start{Start: AtOffset(committed), Resumed: true}
	}
	return Start{Start: o.Topics.StartOf(p)}
}

// Track begins to track the partitions' positions, so that OnAssign can commit.
func (t *Table) Track(parts []strategy.TopicPartition, offsets Offsets) {
	for _, p := range parts {
		t.opts.Positions.SetTopicID(p, t.opts.Topics.ID(p.Topic))
		if o, ok := offsets.Committed[p]; ok {
			t.opts.Positions.Begin(p, o.Offset, o.LeaderEpoch)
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
	uncommitted := map[callbacks.Start][]strategy.TopicPartition{}
	defer func() {
		byKind := func(a, b callbacks.Start) int { return int(a.From - b.From) }
		for _, start := range slices.SortedFunc(maps.Keys(uncommitted), byKind) {
			t.opts.logUncommitted(start, uncommitted[start]...)
		}
	}()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		e := t.entry(p)
		o, ok := offsets.Committed[p]
		e.start, e.refusal, e.onReset = t.opts.chooseStart(p, set[p], o.Offset, ok), nil, onReset
		if ok && t.opts.skipsUnfinished(p, set[p], o) {
			e.start = Start{Start: AtOffset(o.Offset), Resumed: true}
		}
		e.start.Metadata, e.settled = o.Metadata, true
		e.commits.inherit(o.Offset, o.Metadata)
		if why := offsets.Refused[p]; why != nil && set[p].From == callbacks.FromCommitted {
			if transport.KindOf(why) == transport.Denied {
				why = topics.ErrUnauthorized
			}
			e.start, e.refusal = Start{}, fmt.Errorf("the committed offset of group %s: %w", t.opts.Group, why)
		}
		if !ok && e.refusal == nil && set[p].From == callbacks.FromCommitted {
			uncommitted[e.start.Start] = append(uncommitted[e.start.Start], p)
		}
		if e.start.Resumed {
			t.opts.resumeAt(p, o.Offset)
		} else if !ok || e.start.Start != AtOffset(o.Offset) { // keep the leader epoch only at the committed offset
			t.opts.Positions.Begin(p, NoOffset, NoOffset)
		}
	}
}

// skipsUnfinished reports whether the application's start position is just
// after the highest record that finished out of order. Such an application
// assumes that records finish in offset order, and would lose the unfinished
// records before that position.
func (o *Options) skipsUnfinished(p strategy.TopicPartition, set callbacks.Start, committed groupclient.Offset) bool {
	if set.From != callbacks.FromOffset {
		return false
	}
	// If the metadata cannot be decoded, assume that no record finished out of
	// order.
	ranges, _ := finished.Decode(committed.Metadata, o.Topics.ID(p.Topic), committed.Offset)
	if len(ranges) == 0 || ranges[len(ranges)-1].To != set.Offset {
		return false
	}
	o.Log.Warn("OnAssign set a start past unfinished records; resuming at the committed offset",
		"partition", Name(p), "start", set.Offset, "committed", committed.Offset,
		"fix", "with Workers, save Revocation.Positions")
	return true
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
	if !o.NoFloor {
		o.Positions.setFloor(p, offset)
	}
}

// A resolvedStart is the start position of a partition whose offset fetch
// failed at first and has now succeeded.
type resolvedStart struct {
	Start
	leaderEpoch int32
}

// awaitStart waits until a failed fetch of the committed offset succeeds on a
// retry, or until a seek sets the start position. It returns false if the
// worker must stop.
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
			if r.Resumed {
				w.Committed.Store(r.Offset)
				w.Positions.Begin(w.At, r.Offset, r.leaderEpoch)
				opts.resumeAt(w.At, r.Offset)
				w.table.inheritMetadata(w, r.Start)
			} else {
				opts.logUncommitted(r.Start.Start, w.At)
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

func (t *Table) inheritMetadata(w *Worker, start Start) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[w.At]; e != nil && e.worker == w {
		e.commits.inherit(start.Offset, start.Metadata)
	}
}

// offsetRetries retries offset fetches that the coordinator rejected, for
// example because a topic ACL is missing. Other partitions are read meanwhile.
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
	for interval := r.opts.RetryInterval; wait.Sleep(ctx, wait.Backoff(interval, interval, 1)); {
		workers := r.waiting()
		if len(workers) == 0 {
			return
		}
		pending, err := r.retry(ctx, workers)
		if err != nil && ctx.Err() == nil {
			r.opts.Fail(fmt.Errorf("consumer: fetching committed offsets: %w", err))
			return
		}
		if interval = r.opts.RetryInterval; pending {
			interval = min(interval, PendingInterval)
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

// retry fetches the offsets once, and reports whether any is pending in an open
// transaction.
func (r *offsetRetries) retry(ctx context.Context, workers []*Worker) (pending bool, err error) {
	var parts []strategy.TopicPartition
	for _, w := range workers {
		parts = append(parts, w.At)
	}
	offsets, err := r.opts.fetchOffsets(ctx, parts, 0)
	if err == nil && len(offsets.Committed)+len(offsets.Refused)+len(offsets.Pending) < len(parts) {
		err = r.opts.Topics.FindAdded(ctx, parts)
	}
	if err != nil {
		return false, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range workers {
		if why := offsets.Pending[w.At]; why != nil {
			why = fmt.Errorf("the committed offset of group %s: %w", r.opts.Group, why)
			if before := w.refusal.Load(); before != nil { // nil means that a seek has ended the wait
				w.refusal.CompareAndSwap(before, &why)
			}
		} else if offsets.Refused[w.At] == nil {
			r.workers = slices.DeleteFunc(r.workers, func(other *Worker) bool { return other == w })
			o, ok := offsets.Committed[w.At]
			start := r.opts.chooseStart(w.At, callbacks.Start{}, o.Offset, ok)
			start.Metadata = o.Metadata
			w.resolved <- resolvedStart{start, o.LeaderEpoch}
		}
	}
	return len(offsets.Pending) > 0, nil
}
