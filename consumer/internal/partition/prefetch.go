package partition

import (
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/strategy"
)

// A prefetcher fetches partitions that are about to move to the member, so that
// their records are already buffered on assignment. It delivers nothing.
type prefetcher struct {
	opts *Options

	mu      sync.Mutex
	wanted  map[strategy.TopicPartition]bool // about to move, and not yet taken by a worker
	fetches map[strategy.TopicPartition]prefetch
}

// A prefetch is an open fetch, with what was known when it was opened.
type prefetch struct {
	*fetch.Partition
	start       callbacks.Start
	leaderEpoch int32 // leader epoch of the record before the start position
	topicID     topics.ID
}

func newPrefetcher(opts *Options) *prefetcher {
	return &prefetcher{opts: opts, fetches: map[strategy.TopicPartition]prefetch{}}
}

// Prefetch sets the partitions that are about to move to the member, and starts
// to fetch them. The second list, which must be sorted, holds partitions that
// are already being assigned. They keep their prefetched records until their
// workers start.
func (t *Table) Prefetch(coming, assigning []strategy.TopicPartition) {
	f := t.prefetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.wanted
	f.wanted = map[strategy.TopicPartition]bool{}
	var added []strategy.TopicPartition
	for _, p := range coming {
		f.wanted[p] = true
		if !before[p] {
			added = append(added, p)
		}
	}

	for p := range before {
		if _, keep := slices.BinarySearchFunc(assigning, p, strategy.TopicPartition.Compare); !keep {
			f.dropLocked(p)
		}
	}

	// open asks the coordinator for offsets, which the caller must not wait
	// for.
	if len(added) > 0 {
		f.opts.Shutdown.Workers.Go(func() { f.open(added) })
	}
}

// open starts to fetch each partition at its current start position, if that
// position is known. A failure costs only time, as the worker then opens its
// own fetch.
func (pf *prefetcher) open(parts []strategy.TopicPartition) {
	ctx := pf.opts.Shutdown.Handlers
	offsets, err := pf.opts.fetchOffsets(ctx, parts, 0)
	if err == nil && len(offsets.Pending) > 0 {
		// An open transaction is committing offsets, so use the offsets that
		// were committed before it. A stale offset is safe, because
		// [prefetcher.take] checks it against the worker's start offset.
		offsets.Committed, err = pf.opts.Client.CommittedSoFar(ctx, parts)
		offsets.Refused, err = groupclient.SplitRefusal(err)
	}
	if err != nil {
		pf.opts.Log.Debug("prefetching failed", "error", err)
		return
	}

	pf.mu.Lock()
	defer pf.mu.Unlock()
	for _, p := range parts {
		r := pf.opts.startOf(p, offsets)
		start := r.Start.Start
		// The move may have been cancelled or completed during the request. A
		// partition whose offset was refused has no known start. The log's end
		// is not prefetched, as it may have moved by the assignment.
		_, open := pf.fetches[p]
		if open || !pf.wanted[p] || offsets.Refused[p] != nil || start.From == callbacks.FromLatest {
			continue
		}
		next := prefetch{start: start, leaderEpoch: r.leaderEpoch, topicID: pf.opts.Topics.ID(p.Topic)}
		next.Partition, err = pf.opts.Fetcher.Open(p, start, next.leaderEpoch)
		if err == nil {
			pf.fetches[p] = next
		}
	}
}

// take hands a running prefetch to a new worker. It returns nil if no prefetch
// covers the worker's start position. The prefetch may begin with records
// before that position.
func (pf *prefetcher) take(p strategy.TopicPartition, start callbacks.Start, leaderEpoch int32) *fetch.Partition {
	pf.mu.Lock()
	defer pf.mu.Unlock()
	delete(pf.wanted, p) // pf.open may still be fetching offsets, and must not start a prefetch afterwards
	got, ok := pf.fetches[p]
	if !ok {
		return nil
	}

	delete(pf.fetches, p)
	// The previous owner has usually committed more since the prefetch began,
	// so a later offset within it fits too. A prefetch that fails, or that
	// reads a deleted topic, is closed so that the worker can open its own.
	fits := start == got.start && leaderEpoch == got.leaderEpoch ||
		start.From == callbacks.FromOffset && got.Covers(fetch.Position{Offset: start.Offset, Epoch: leaderEpoch})
	if !fits || got.State().Err != nil || got.topicID != pf.opts.Topics.ID(p.Topic) {
		got.Close()
		return nil
	}
	return got.Partition
}

// drop closes the given partitions' prefetches, except for partitions that are
// still about to move to the member.
func (pf *prefetcher) drop(parts []strategy.TopicPartition) {
	pf.mu.Lock()
	defer pf.mu.Unlock()
	for _, p := range parts {
		pf.dropLocked(p)
	}
}

func (pf *prefetcher) dropLocked(p strategy.TopicPartition) {
	if got, ok := pf.fetches[p]; ok && !pf.wanted[p] {
		got.Close()
		delete(pf.fetches, p)
	}
}
