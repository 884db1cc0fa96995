package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/strategy"
)

// Options configure a [Table].
type Options struct {
	Group         string
	ManualCommits bool
	// Marks means that a Sarama handler decides what is committed. Its
	// ResetOffset may commit below the offset at which a partition resumed.
	Marks bool
	// Transactional means that package transact commits the offsets.
	Transactional bool
	// OutlastsDenial counts an offset fetch that is not authorized against its
	// partitions, so that it does not end Run.
	OutlastsDenial bool
	// ClearEpoch has a partition's offset committed again, because it has a
	// leader epoch in spite of [Positions.NoEpochs]. It must not block.
	ClearEpoch func(strategy.TopicPartition)
	// RetryInterval is the time between retries of a rejected offset fetch.
	RetryInterval time.Duration

	Fetcher   *fetch.Fetcher
	Client    *groupclient.Client
	Topics    *topics.Watcher
	Starts    *starts.Tracker
	Guard     *commitguard.Guard
	Positions *Positions
	Meter     *meter.Meter // nil if load is not measured
	Shutdown  *shutdown.State
	Log       *slog.Logger

	NewDispatcher func(*Worker) Dispatcher
	// CallReset calls the application's OnReset on the worker's goroutine. It
	// returns false if the worker must stop.
	CallReset func(*Worker, callbacks.ResetFunc, callbacks.Reset) bool
	// Trouble reports a partition's transient error. A nil error reports
	// recovery.
	Trouble func(strategy.TopicPartition, error)
	// Both callbacks make the consumer's Run return an error.
	Fail       func(error)
	ReadFailed func(strategy.TopicPartition, error)
}

// A Table holds a member's partitions and their workers. It is safe for
// concurrent use. A single mutex serialises seeks and commits. Code that holds
// this mutex may take the locks of workers, dispatchers, the prefetcher and the
// topic cache.
type Table struct {
	opts       Options
	prefetcher *prefetcher
	retries    *offsetRetries

	mu        sync.Mutex
	entries   map[strategy.TopicPartition]*entry
	allPaused bool
	workers   []*Worker // those of entries, sorted; nil after a change
	// unordered holds the workers that have a ParallelDispatcher. A worker
	// stays in the map until OnRevoke returns.
	unordered     map[strategy.TopicPartition]*Worker
	revoked       map[strategy.TopicPartition]int64 // the positions of the running OnRevoke
	metadataLimit int                               // maximum size of an automatic commit's metadata, in bytes
}

// An entry is the table's state of one partition. Table.mu guards it.
type entry struct {
	ownership
	// These fields are kept after the member loses the partition. The epoch
	// never falls, so an offset from before a seek stays invalid for good.
	epoch     uint64  // how often the partition was repositioned
	rewind    bool    // the next commit may lower the offset
	seekEpoch uint64  // the epoch that the latest seek began, or 0
	seeker    string  // the goroutine that called that seek; empty for Message.Seek
	abandoned *Worker // an earlier worker whose handler has not returned
}

// An ownership holds a partition's state from OnAssign until OnRevoke or
// OnLost. Add sets owned, SetStarts sets hasStart, and Start sets worker.
// Remove clears everything.
type ownership struct {
	owned   bool
	paused  bool
	seeked  bool    // Seek has repositioned the partition
	worker  *Worker // nil until OnAssign has returned
	commits commitHistory
	known   knownOffset

	// These fields configure the worker before it starts.
	hasStart bool // OnAssign has succeeded
	start    Start
	startErr error // why the start is unknown; start is then zero
	onReset  callbacks.ResetFunc
	seek     *callbacks.Start // a seek that came before the worker; it replaces start
}

// NewTable returns an empty table.
func NewTable(opts Options) *Table {
	t := &Table{
		opts: opts, entries: map[strategy.TopicPartition]*entry{}, unordered: map[strategy.TopicPartition]*Worker{},
		metadataLimit: finished.MaxMetadata,
	}
	t.prefetcher, t.retries = newPrefetcher(&t.opts), &offsetRetries{opts: &t.opts}
	return t
}

// entry returns a partition's entry, which it adds if needed. The caller must
// hold t.mu.
func (t *Table) entry(p strategy.TopicPartition) *entry {
	if t.entries[p] == nil {
		t.entries[p] = &entry{}
	}
	return t.entries[p]
}

// prune drops an entry that holds no state. The caller must hold t.mu.
func (t *Table) prune(p strategy.TopicPartition) {
	if e := t.entries[p]; !e.owned && e.worker == nil && e.epoch == 0 && !e.rewind && e.abandoned == nil {
		delete(t.entries, p)
	}
}

// Add marks partitions as owned. Call [Table.Start] to begin reading them.
func (t *Table) Add(parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		e := t.entry(p)
		// A seek of an earlier ownership must not let a commit lower what other
		// members have committed since.
		e.owned, e.rewind = true, false
	}
}

// Remove ends the ownership of partitions, and returns those that were owned.
// It precedes OnRevoke or OnLost. OnRevoke may still commit, so the state that
// commits need stays until [Table.Forget].
func (t *Table) Remove(parts []strategy.TopicPartition) (owned []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		e := t.entry(p)
		if e.owned {
			owned = append(owned, p)
		}
		e.ownership = ownership{}
		t.workers = nil
		t.prune(p)
	}

	// A partition that never got a worker may still have a prefetch open.
	t.prefetcher.drop(parts)
	return owned
}

// Forget drops the commit state of removed partitions.
func (t *Table) Forget(parts []strategy.TopicPartition) {
	t.opts.Positions.forget(parts)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		delete(t.unordered, p)
		t.opts.Guard.Forget(p)
	}
}

// Start starts the workers of those partitions whose OnAssign has succeeded.
func (t *Table) Start(parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, part := range parts {
		entry := t.entries[part]
		if entry == nil || !entry.hasStart || entry.worker != nil {
			continue
		}

		// An early seek replaces the start, so the worker need not wait for the
		// committed offset.
		if entry.seek != nil {
			entry.start = Start{Start: *entry.seek}
			entry.startErr = nil
			entry.seek = nil
			t.opts.Positions.Begin(part, NoOffset, NoOffset)
		}

		worker := t.newWorker(part, entry.start)
		// The worker waits for an abandoned one, so that two handlers never
		// have the partition at once.
		previous := entry.abandoned
		worker.onReset = entry.onReset
		if startErr := entry.startErr; startErr != nil {
			worker.startErr.Store(&startErr)
		}
		worker.Pause(entry.paused || t.allPaused)
		worker.SeekEpoch.Store(entry.epoch)
		// Seeks and truncations both raise SeekEpoch, but only seeks set
		// targetEpoch. Without this, an early seek would pass for a truncation,
		// and not limit the offset that a transaction stores.
		if entry.seeked {
			worker.targetEpoch = entry.epoch
		}

		entry.worker = worker
		t.workers = nil // Workers rebuilds its sorted list
		if worker.parallel != nil {
			// Commits are limited by the worker's unfinished records from now
			// on.
			t.unordered[part] = worker
		}
		t.opts.Shutdown.Workers.Go(func() { worker.run(previous) })
	}
}

// Owned returns the owned partitions, sorted.
func (t *Table) Owned() []strategy.TopicPartitions {
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []strategy.TopicPartition
	for p, e := range t.entries {
		if e.owned {
			list = append(list, p)
		}
	}
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	return strategy.ByTopic(list)
}

// Workers returns the workers of the owned partitions, sorted.
func (t *Table) Workers() []*Worker {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.workers == nil { // several parts call this each second, and sorting is costly
		t.workers = t.collect(func(e *entry) *Worker { return e.worker })
	}
	return slices.Clone(t.workers)
}

// Abandoned returns the workers that were passed to [Table.Abandon] and are
// still running, sorted.
func (t *Table) Abandoned() []*Worker {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.collect(func(e *entry) *Worker { return e.abandoned })
}

// collect returns the picked workers, sorted. The caller must hold t.mu.
func (t *Table) collect(pick func(*entry) *Worker) (list []*Worker) {
	for _, e := range t.entries {
		if w := pick(e); w != nil {
			list = append(list, w)
		}
	}
	slices.SortFunc(list, func(a, b *Worker) int { return a.At.Compare(b.At) })
	return list
}

// Worker returns a partition's worker, or nil.
func (t *Table) Worker(p strategy.TopicPartition) *Worker {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[p]; e != nil {
		return e.worker
	}
	return nil
}

// WorkersOf returns the partitions' workers. It skips partitions without a
// worker.
func (t *Table) WorkersOf(parts []strategy.TopicPartition) (list []*Worker) {
	for _, p := range parts {
		if w := t.Worker(p); w != nil {
			list = append(list, w)
		}
	}
	return list
}

// Abandon stops waiting for a worker whose handler does not return. The
// worker's commits are rejected from then on, and the partition's next worker
// waits for it to end. The first callback runs once the worker is abandoned.
// The second runs if the worker ends later.
func (t *Table) Abandon(w *Worker, abandoned, returned func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entry(w.At).abandoned = w
	abandoned()

	go func() {
		<-w.done
		t.mu.Lock()
		if e := t.entries[w.At]; e != nil && e.abandoned == w {
			e.abandoned = nil
			t.prune(w.At)
		}
		t.mu.Unlock()
		returned()
	}()
}

// Pause pauses or resumes the partitions. If any of them is not owned, it
// changes nothing.
func (t *Table) Pause(parts []strategy.TopicPartition, paused bool) error {
	op := "resume"
	if paused {
		op = "pause"
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	// Check all partitions first, so that an error leaves none of them changed.
	var errs []error
	for _, p := range parts {
		if e := t.entries[p]; e == nil || !e.owned {
			errs = append(errs, notOwned(op, p))
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}

	for _, p := range parts {
		e := t.entries[p]
		e.paused = paused
		if e.worker != nil {
			e.worker.Pause(paused || t.allPaused)
		}
	}
	return nil
}

// PausedOrRepositioned reports whether Pause has paused p, or Seek has moved it
// since it was assigned. PauseAll does not count.
func (t *Table) PausedOrRepositioned(p strategy.TopicPartition) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[p]
	return e != nil && (e.paused || e.seeked)
}

// PauseAll pauses or resumes all present and future partitions. A partition
// that Pause has paused stays paused.
func (t *Table) PauseAll(paused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.allPaused = paused
	for _, e := range t.entries {
		if e.worker != nil {
			e.worker.Pause(paused || e.paused)
		}
	}
}

// KeepPositions lets Position return the last positions of stopped partitions
// even after Remove, until the returned function is called. OnRevoke runs after
// Remove, and may ask where its partitions stand.
func (t *Table) KeepPositions(parts []strategy.TopicPartition) (drop func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.revoked = map[strategy.TopicPartition]int64{}
	for _, p := range parts {
		if e := t.entries[p]; e != nil && e.owned {
			t.revoked[p] = e.position()
		}
	}

	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.revoked = nil
	}
}

// Position returns the offset of the next record to deliver, or NoOffset.
func (t *Table) Position(p strategy.TopicPartition) (int64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[p]; e != nil && e.owned {
		return e.position(), nil
	}
	if next, ok := t.revoked[p]; ok {
		return next, nil
	}
	return NoOffset, notOwned("position", p)
}

// position returns the offset of the next record to deliver, or NoOffset. The
// caller must hold Table.mu.
func (e *entry) position() int64 {
	switch {
	case e.worker != nil:
		// Records in flight count as delivered, unless a seek has overtaken
		// them. Stats has the seek's target, or the position of an idle worker.
		next := e.worker.Progress.Delivered()
		if next != NoOffset && !e.worker.Repositioned() {
			return next
		}
		return e.worker.Stats().Position
	case e.seek != nil && e.seek.From == callbacks.FromOffset:
		return e.seek.Offset
	}
	return NoOffset
}

func notOwned(op string, p strategy.TopicPartition) error {
	return fmt.Errorf("consumer: %w", &callbacks.PartitionError{Op: op, Partition: p, Err: callbacks.ErrNotOwned})
}
