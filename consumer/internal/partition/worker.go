package partition

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// These errors are the cancellation causes of a worker's Handlers context.
var (
	ErrLost      = errors.New("the partition was lost")
	ErrUndrained = errors.New("the partition was revoked, and the handler exceeded RevokeTimeout " +
		"or half of CloseTimeout")
)

// A Worker reads a partition for as long as a member owns it.
type Worker struct {
	Partition
	// AutoCommitted is the offset of the last automatic commit, or NoOffset if
	// that commit failed. Only the event loop uses it.
	AutoCommitted int64
	autoMetadata  string // metadata of the last automatic commit
	autoStored    string // metadata of the last one that succeeded

	table    *Table
	cancel   context.CancelCauseFunc // cancels the Handlers context
	done     chan struct{}           // closed when the goroutine has ended
	released atomic.Bool             // OnRevoke or OnLost has returned
	onReset  callbacks.ResetFunc     // may be nil
	parallel ParallelDispatcher      // nil if records finish in order
	buffered BufferedDispatcher      // nil if Dispatch waits for the application

	startErr   atomic.Pointer[error]           // why the start is still unknown, or nil
	resolved   chan resolvedStart              // receives the start position once the committed offset is known
	firstFetch atomic.Pointer[fetch.Partition] // the fetch that resolves the start offset

	logStart   atomic.Int64 // the log's start, as the fetches before the last seek saw it
	readFailed atomic.Bool  // the last fetch has failed for good; set when the worker ends

	// lateSeekAt is the first offset in flight at a seek after Stop, or
	// NoOffset.
	lateSeekAt atomic.Int64

	// lookup is held to open a seek's fetch, as a partition can have only one.
	lookup sync.Mutex

	start Start // the start position; the worker's goroutine writes it with control.mu held

	// Only the worker's goroutine uses these fields.
	position int64 // the offset after the last batch, or NoOffset
	skip     int64 // prefetched records before this offset are not delivered
	reviewed bool  // reviewStart is done
}

// A Start is the position at which a worker begins to read.
type Start struct {
	callbacks.Start
	Resumed  bool   // reading starts at the committed offset
	Metadata string // metadata of the committed offset
	toStore  bool   // the application has set the start, and the group has no offset

	byDefault bool // neither a commit nor the application has set the start
}

// newWorker returns a worker with its dispatcher. It starts no goroutine and no
// fetch. The worker gets its own handler context, so that one partition can be
// cancelled alone.
func (t *Table) newWorker(at strategy.TopicPartition, start Start) *Worker {
	w := &Worker{
		table: t, start: start, position: NoOffset, AutoCommitted: NoOffset,
		done: make(chan struct{}), resolved: make(chan resolvedStart, 1),
	}

	var handlers context.Context
	handlers, w.cancel = context.WithCancelCause(t.opts.Shutdown.Handlers)
	w.Init(handlers, t.opts.Shutdown.Handlers, at, t.opts.Positions)
	w.lateSeekAt.Store(NoOffset)
	if start.Resumed {
		w.Committed.Store(start.Offset)
	}

	w.Account = t.opts.Meter.NewAccount()
	w.Dispatcher = t.opts.NewDispatcher(w)
	w.parallel, _ = w.Dispatcher.(ParallelDispatcher)
	w.buffered, _ = w.Dispatcher.(BufferedDispatcher)
	return w
}

// TopicID returns the id of the topic that the worker reads, or zero if it is
// unknown.
func (w *Worker) TopicID() topics.ID { return w.Positions.topicID(w.At) }

// Cancel stops the worker and ends its handlers' context.
func (w *Worker) Cancel(cause error) {
	w.Stop()
	w.cancel(cause)
}

// Done is closed when the worker and its handlers have ended.
func (w *Worker) Done() <-chan struct{} { return w.done }

// Release records that OnRevoke or OnLost has returned for the partition.
func (w *Worker) Release() {
	w.released.Store(true)
	w.table.opts.Guard.Release(w.At)
}

// Owned reports whether the worker's messages may still be committed. Once
// false, it stays false, even if the partition is assigned to the member again.
func (w *Worker) Owned() bool {
	cause := context.Cause(w.Handlers)
	return !w.released.Load() && !errors.Is(cause, ErrLost) && !errors.Is(cause, ErrUndrained)
}

// run reads and dispatches records until the worker is stopped. If the
// partition's previous worker was abandoned, run first waits for it to end.
func (w *Worker) run(previous *Worker) {
	// In reverse order: done is closed only when no record is in flight, as a
	// revocation then commits and gives the partition up.
	defer close(w.done)
	defer w.Cancel(nil)
	defer w.Dispatcher.Idle()
	defer w.drain()

	if previous != nil {
		select {
		case <-previous.done:
		case <-w.Reading.Done():
			return
		}
	}
	if !w.awaitStart() {
		return
	}

	w.loadFinished()
	if err := w.begin(); err != nil {
		w.Fail(err)
		return
	}
	defer w.closeFetch()
	w.commitStart()

	for w.followControl() {
		batch, err := w.Next(w.Reading)
		switch {
		case w.Stopped():
			return // a batch that has arrived meanwhile is left to the next owner
		case err != nil && w.Repositioned():
			continue // followControl applies the seek
		case err != nil && w.buffered != nil && w.buffered.ReadFailed(err):
			// The dispatcher has dealt with the error, and a seek resumes
			// reading.
			w.awaitSeek()
			continue
		case err != nil:
			w.Fail(err)
			return
		case batch.Next <= w.skip:
			continue // the previous owner has processed this prefetched batch
		}

		batch.Skip(w.skip)
		if batch.Len() > 0 && !w.deliver(batch) {
			return
		}
		// Offsets without records count as processed too, or a log that ends in
		// a transaction marker would always show lag. A pending seek overrides
		// this offset.
		w.advance(batch.Next)
		// With buffer reuse, a batch's buffers are recycled only when the next
		// batch is taken. A paused partition takes none, so Keep leaves them to
		// the garbage collector.
		if w.Interrupted() {
			batch.Keep()
		}
	}
}

// closeFetch closes the last fetch. It first notes a permanent error, which
// closing would replace by ErrClosed.
func (w *Worker) closeFetch() {
	f := w.Fetch.Load()
	w.readFailed.Store(IsFinal(f.State().Err))
	f.Close()
}

// deliver dispatches a batch's records until the partition is repositioned. It
// returns false if the worker must stop.
func (w *Worker) deliver(b *fetch.Batch) bool {
	// The member commits the start of a partition that has no offset. Wait for
	// such a commit, which could otherwise overwrite an offset that the handler
	// commits in a transaction.
	if !w.table.opts.Guard.BeginDelivery(w.Reading, w.At) {
		return false
	}
	for b.Len() > 0 && !w.Repositioned() {
		if !w.Dispatcher.Dispatch(b) {
			return false
		}
	}
	return true
}

// Fail makes the consumer's Run return a read error, unless the worker is
// already stopped.
func (w *Worker) Fail(err error) {
	if w.Reading.Err() == nil {
		w.table.opts.ReadFailed(w.At, err)
	}
}

// begin opens the fetch, or takes over a prefetch.
func (w *Worker) begin() error {
	if w.start.From == callbacks.FromCommitted { // Seek was called while the committed offset was unknown
		return w.followSeek()
	}

	f := w.table.prefetcher.take(w.At, w.start.Start, w.leaderEpochAt(w.start.Start))
	if f == nil {
		return w.open(w.start.Start)
	}
	// The prefetch may have begun at an older commit of the previous owner.
	w.skip = w.start.Offset
	w.firstFetch.Store(f)
	w.Fetch.Store(f)
	return nil
}

// leaderEpochAt returns the leader epoch of the record before the given start
// position, or -1.
func (w *Worker) leaderEpochAt(from callbacks.Start) int32 {
	if from.From != callbacks.FromOffset {
		return NoOffset
	}
	return w.Positions.EpochBefore(w.At, from.Offset)
}

// open starts a new fetch at the given position, in place of the current fetch.
func (w *Worker) open(from callbacks.Start) error {
	f, err := w.table.opts.Fetcher.Open(w.At, from, w.leaderEpochAt(from))
	if err != nil {
		return err
	}
	// After the watchdog's restart, reading goes on, so the first fetch still
	// says where it began.
	if w.position == NoOffset {
		w.firstFetch.Store(f)
	}
	w.Fetch.Store(f)
	return nil
}

// AtOffset returns the start position for the given offset.
func AtOffset(offset int64) callbacks.Start {
	return callbacks.Start{From: callbacks.FromOffset, Offset: offset}
}

// Next returns the next batch. It reopens a fetch that the watchdog has closed,
// and returns an error after a seek. Only the worker's goroutine may call it.
func (w *Worker) Next(ctx context.Context) (*fetch.Batch, error) {
	for !w.Repositioned() {
		f := w.Fetch.Load()
		b, err := w.Take(ctx, f)
		if err != nil {
			// The watchdog sets restarted before it closes a stalled fetch. A
			// seek and shutdown close the fetch too, and must not reopen it
			// here.
			if !isClosed(err) || !w.restarted.Swap(false) {
				return nil, err
			}
			if err := w.open(w.resumePoint(f)); err != nil {
				return nil, err
			}
			continue
		}

		// Rewind marks an empty batch that reports a shorter or recreated log.
		if !b.Rewind {
			w.Positions.Read(w.At, b)
			w.reviewStart(f, b)
		} else if !w.followTruncation(b) {
			w.Stop()
			break
		}

		if !w.onlyConfirmsStart(f, b) {
			w.position = b.Next
			return b, nil
		}
	}
	return nil, fetch.ErrClosed
}

// resumePoint returns the position at which to reopen a closed fetch. It reuses
// a start that was resolved already: a second lookup of the log's end would
// skip the records written since.
func (w *Worker) resumePoint(closed *fetch.Partition) callbacks.Start {
	if w.position != NoOffset {
		return AtOffset(w.position)
	}
	if first, known := closed.Start(); known {
		return AtOffset(first.Offset)
	}
	return w.start.Start
}

// onlyConfirmsStart reports whether b is an empty first batch that only carries
// the start offset. Such a batch does not count as progress, as nothing was
// processed.
func (w *Worker) onlyConfirmsStart(f *fetch.Partition, b *fetch.Batch) bool {
	if b.Len() > 0 || b.Rewind || w.position != NoOffset {
		return false
	}
	first, _ := f.Start()
	return b.Next == first.Offset
}

// Processed returns the offset that may be committed, or NoOffset. After a seek
// it is the seek's target.
func (w *Worker) Processed() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.processedLocked()
}

// processedLocked is Processed for a caller that holds w.mu. A pending seek to
// a time or an end of the log has no offset yet, and the old one would undo it.
func (w *Worker) processedLocked() int64 {
	switch {
	case w.target == nil:
		return w.Progress.Committable()
	case w.target.From == callbacks.FromOffset:
		return w.limitLateSeek(w.target.Offset)
	}
	return NoOffset
}

// due returns the offset to commit automatically, if any. This is the processed
// offset, or the start offset if that is not committed yet. With manual
// commits, an offset is due only if the application's last commit is followed
// by offsets without records, such as transaction markers. The second result
// holds the later records that finished out of order.
func (w *Worker) due() (o wire.Offset, set finished.Set, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.table.opts.ManualCommits {
		o, ok = w.Positions.Gap(w.At)
		return o, set, ok && w.target == nil
	}

	next := w.processedLocked()
	// Nothing is processed yet. Without a commit of the start, the next owner
	// would choose another, and might skip records.
	if next == NoOffset && w.target == nil && !w.start.Resumed {
		next = w.began()
	}
	set = w.finishedSet(next)
	return w.Positions.Offset(w.At, set.Offset), set, set.Offset != NoOffset
}

// began returns the offset at which reading began, or NoOffset.
func (w *Worker) began() int64 {
	if f := w.firstFetch.Load(); f != nil {
		if first, known := f.Start(); known {
			return max(first.Offset, w.skip)
		}
	}
	return NoOffset
}

// Stats returns the partition's state. Any goroutine may call it. A closed
// fetch is no error, as seeks and the watchdog close fetches routinely.
func (w *Worker) Stats() Stats {
	w.mu.Lock()
	defer w.mu.Unlock()

	stats := Stats{Partition: w.At, Position: w.processedLocked(), Committed: w.Committed.Load(), End: NoOffset}
	current := w.Fetch.Load()
	if current == nil { // waiting for the previous worker, or for the committed offset
		if why := w.startErr.Load(); why != nil {
			stats.Err = *why
		}
		return stats
	}

	state := current.State()
	stats.End = state.End
	stats.Answered = state.Answered
	stats.Buffered = state.Bytes
	if !isClosed(state.Err) {
		stats.Err = state.Err
	}
	if w.parallel != nil {
		// Read the pending count after the fetch state, so that a record moving
		// from the buffer to the dispatcher is not missed.
		stats.Pending = w.parallel.Ledger().Pending()
	}

	// While a seek is pending, the fetch and the dispatcher still show the old
	// position.
	if w.target != nil {
		return stats
	}

	offered := w.Progress.InFlight()
	buffered := false
	if w.buffered != nil {
		offered, buffered = w.buffered.Position()
	}

	// The sources of the position follow in order of preference.
	switch first, known := w.firstFetch.Load().Start(); {
	case buffered:
		stats.Position = offered
	case state.Bytes == 0 && stats.Pending == 0 && state.Next != NoOffset && !isClosed(state.Err):
		// Nothing is buffered or in flight, so offsets without records count as
		// processed.
		stats.Position = state.Next
	case stats.Position != NoOffset: // the processed offset stands
	case offered != NoOffset:
		stats.Position = offered // a Sarama handler only marks offsets, so use the next one that it receives
	case w.start.From == callbacks.FromOffset && first.Offset < w.start.Offset:
		stats.Position = w.start.Offset // the prefetch began before the worker's start offset
	case known:
		stats.Position = first.Offset
	}
	return stats
}
