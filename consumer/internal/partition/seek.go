package partition

import (
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/strategy"
)

// A seek has two steps. First, Table.reposition raises the partition's seek
// epoch and sets the worker's target. Then the worker's goroutine follows the
// seek by opening a fetch at the target.

// A Seeker is a delivered record whose handler seeks.
type Seeker struct {
	Worker *Worker
	Epoch  uint64 // the partition's seek epoch at the delivery
	Offset int64
}

// Seek repositions an owned partition. If the partition has no worker yet, Seek
// sets its start position instead. During a revocation, Seek works only while
// records are in flight.
func (t *Table) Seek(p strategy.TopicPartition, to callbacks.Start) error {
	return t.SeekBy(p, to, nil)
}

// SeekBy is like Seek, but acts for a record's handler unless by is nil.
func (t *Table) SeekBy(p strategy.TopicPartition, to callbacks.Start, by *Seeker) error {
	finish, err := t.seek(p, to, by)
	if finish != nil {
		return finish()
	}
	return err
}

// seek does the part of SeekBy that needs the table's lock. If finish is not
// nil, the caller must call it without the lock.
func (t *Table) seek(p strategy.TopicPartition, to callbacks.Start, by *Seeker) (finish func() error, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[p]
	switch {
	case e == nil, !e.owned, e.worker != nil && !e.worker.takesSeeks(), by != nil && by.Worker != e.worker:
		// Another worker means that the message is from an earlier ownership.
		return nil, notOwned("seek", p)
	case by != nil && by.Epoch != e.epoch:
		// An old message must not undo a newer seek.
		return nil, StaleSeek(p, "the partition was repositioned after this message was delivered")
	}

	// A parallel dispatcher may absorb the seek: it skips or repeats the
	// records in its queue, which saves fetching them again. It then
	// repositions the partition only later, or never.
	w, epoch := e.worker, e.epoch
	later := func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if e.worker == w && e.epoch == epoch && !w.Stopped() { // no revocation or newer seek came in between
			t.reposition(p, e, to)
		}
	}

	absorbed := false
	if w != nil && w.parallel != nil {
		absorbed, finish = w.parallel.Absorb(to, by, later)
	}
	if !absorbed {
		t.reposition(p, e, to)
		// DiscardInFlight must tell a handler's seek from an operator's. A
		// handler seeks through its message, or on its own goroutine.
		e.seekEpoch, e.seeker = e.epoch, ""
		if by == nil {
			e.seeker = process.GoroutineID()
		}
	}
	return finish, nil
}

// DiscardInFlight is called when the results of the records in flight, which
// begin at offset first, are discarded because of an error. If their handler
// has seeked to an offset in (first, last], that seek would skip records
// without results. DiscardInFlight then seeks back and ends Run, as a retry
// cannot follow a seek. It returns the error to pass on. Call it on the
// handler's goroutine.
func (t *Table) DiscardInFlight(p strategy.TopicPartition, first, last int64, cause error) error {
	t.mu.Lock()
	e := t.entries[p]
	var w *Worker
	var to *callbacks.Start
	// A seek after Stop is limited already; see [Worker.limitLateSeek].
	if e != nil && e.worker != nil && e.handlerSeekedLast() && e.worker.lateSeekAt.Load() == NoOffset {
		w = e.worker
		to = w.Target()
	}
	skips := to != nil && to.From == callbacks.FromOffset && first < to.Offset && to.Offset <= last
	if skips {
		t.reposition(p, e, AtOffset(first))
	}
	t.mu.Unlock()

	if !skips {
		return cause
	}
	return w.abandonSeek(fmt.Errorf("the handler failed after its seek to offset %d, so the results before that "+
		"offset were discarded; seek last, and return the seek's error: %w", to.Offset, cause))
}

// handlerSeekedLast reports whether the handler, and no operator, was the last
// to reposition the partition. Call it on the handler's goroutine, with
// Table.mu.
func (e *entry) handlerSeekedLast() bool {
	return e.seekEpoch == e.epoch && (e.seeker == "" || e.seeker == process.GoroutineID())
}

// takesSeeks reports whether the final commit would still see a seek. That
// commit waits for the records in flight, even if their handler is cancelled.
// If that handler's seek were refused and it returned nil, its unfinished
// records would be committed. A Sarama handler runs no such risk, as only what
// it marks is committed.
func (w *Worker) takesSeeks() bool {
	return !w.Stopped() || w.Progress.InFlight() != NoOffset && !w.table.opts.Marks
}

// limitLateSeek returns the offset to commit for a seek to target. After Stop,
// a seek passes no unfinished record, as shutdown may yet break its handler.
func (w *Worker) limitLateSeek(target int64) int64 {
	switch first := w.lateSeekAt.Load(); {
	case first == NoOffset: // no seek came after Stop
	case w.parallel != nil: // any of the records in flight may fail
		return min(w.Progress.Committable(), target)
	case w.Progress.Committable() <= first: // the handler has not succeeded
		return min(first, target)
	}
	return target
}

// warnOfLimitedSeek reports a seek that succeeded, but whose target is not
// committed.
func (w *Worker) warnOfLimitedSeek() {
	to := w.Target()
	if to != nil && to.From == callbacks.FromOffset && w.Processed() < to.Offset {
		w.table.opts.Log.Warn("a seek during the revocation skips no unfinished record; repeat it on the next owner",
			"partition", Name(w.At), "target", to.Offset, "offset", w.Processed())
	}
}

// RefusedSeek returns the error of a seek that comes too late in a revocation.
func RefusedSeek(p strategy.TopicPartition) error { return notOwned("seek", p) }

// StaleSeek returns the error of a seek through an outdated message. It matches
// [ErrSeeked], whose own text is about commits.
func StaleSeek(p strategy.TopicPartition, why string) error {
	return fmt.Errorf("consumer: %w", &callbacks.PartitionError{Op: "seek", Partition: p, Err: staleError(why)})
}

type staleError string

func (e staleError) Error() string { return string(e) }
func (staleError) Unwrap() error   { return ErrSeeked }

// reposition applies a seek to a partition. The caller must hold t.mu.
func (t *Table) reposition(p strategy.TopicPartition, e *entry, to callbacks.Start) {
	e.newEpoch()
	e.seeked = true
	// The seek may lead below the offset at which the partition resumed, and
	// commits must be able to follow it.
	t.opts.Positions.setFloor(p, NoOffset)
	w := e.worker
	if w == nil {
		e.seek = &to
		return
	}
	// The worker will not follow this seek, so only the final commit sees it.
	// See [Worker.limitLateSeek].
	if w.Stopped() {
		w.lateSeekAt.Store(w.Progress.InFlight())
	}
	w.Seek(to, e.epoch)
}

// Rewind allows a partition's next commit to lower the offset. Like a seek, it
// invalidates the commits that were requested earlier.
func (t *Table) Rewind(p strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entry(p).newEpoch()
}

// newEpoch invalidates the offsets that were chosen so far, and lets the next
// commit lower the group's offset.
func (e *entry) newEpoch() {
	e.rewind = true
	e.epoch++
}

// followControl waits while the partition is paused, and applies a pending
// seek. It returns false if the worker must stop.
func (w *Worker) followControl() bool {
	for w.Interrupted() && w.Reading.Err() == nil {
		switch {
		case w.Repositioned():
			if err := w.followSeek(); err != nil {
				w.Fail(err)
				return false
			}
		case w.Dispatcher.QueuesWhilePaused():
			// The dispatcher holds the records back itself.
			return true
		default:
			w.awaitChange(w.Reading)
		}
	}
	return w.Reading.Err() == nil
}

// awaitSeek waits until a seek is pending, or the worker must stop.
func (w *Worker) awaitSeek() {
	for !w.Repositioned() && w.Reading.Err() == nil {
		w.awaitChange(w.Reading)
	}
}

// CurrentFetch returns the fetch that follows the latest seek, and the position
// that it was opened for. The fetch is nil if it is not open yet. Any goroutine
// may call CurrentFetch.
func (w *Worker) CurrentFetch() (*fetch.Partition, callbacks.Start) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.target != nil {
		return nil, *w.target
	}
	return w.Fetch.Load(), w.start.Start
}

// followSeek applies the pending seek: it discards the worker's progress, and
// opens a fetch at the target. It runs on the worker's goroutine.
func (w *Worker) followSeek() error {
	w.lookup.Lock()
	defer w.lookup.Unlock()
	// Seek has closed the fetch that it saw, but the worker may have opened
	// another since. A partition can have only one.
	if f := w.Fetch.Load(); f != nil {
		f.Close()
	}

	// The new fetch does not know the log's start until its first response.
	// Keep it, as a seek must not lower a transaction's offset below it.
	w.logStart.Store(w.knownLogStart())
	// A record that finished after the reset would count as progress at the new
	// position.
	w.drain()

	w.mu.Lock()
	defer w.mu.Unlock()
	// Read the target only now, as further seeks may have come during the
	// drain. Holding the lock until the fetch is open lets the next seek close
	// that fetch.
	to := *w.target
	w.target = nil
	w.interrupted.Store(w.paused)

	// Forget where the old fetch was (position), and which of its prefetched
	// records the previous owner had processed (skip).
	w.start = Start{Start: to}
	w.position, w.skip = NoOffset, 0
	w.reset(NoOffset)
	if to.From == callbacks.FromOffset {
		w.Progress.Advance(to.Offset)
	}
	w.SeekEpoch.Store(w.targetEpoch)

	// The old fetch may have detected a log truncation that the worker has not
	// seen yet. Keep the seek target's leader epoch, so that the new fetch
	// detects the truncation again.
	if epoch := w.leaderEpochAt(to); epoch != NoOffset {
		w.Positions.Begin(w.At, to.Offset, epoch)
	} else {
		w.Positions.Begin(w.At, NoOffset, NoOffset)
	}
	return w.open(to)
}

// followTruncation moves the worker back to batch.Next after a log truncation,
// as a seek would. It returns false if the worker must stop.
func (w *Worker) followTruncation(batch *fetch.Batch) bool {
	// Records before the truncation are not read again, so the queued ones must
	// finish first.
	if !w.flush() {
		return false
	}

	if w.onReset != nil && !w.callOnReset(batch) {
		return false
	}

	table := w.table
	table.mu.Lock()
	defer table.mu.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	entry := table.entries[w.At]
	if w.target != nil || entry == nil || entry.worker != w {
		return true // a seek is pending, or the partition is no longer owned
	}

	// The new seek epoch rejects the commits of messages from before the
	// truncation, and lets the next commit lower the offset.
	w.Positions.Read(w.At, batch)
	entry.newEpoch()
	w.SeekEpoch.Store(entry.epoch)
	w.skip = 0 // the offsets that the previous owner processed may hold new records
	w.reset(batch.Next)
	return true
}

// callOnReset tells the application of a truncation. It holds no lock during
// the call, as OnReset may commit or seek. It returns false if the worker must
// stop.
func (w *Worker) callOnReset(batch *fetch.Batch) bool {
	before := w.Target()
	w.Dispatcher.Idle()

	// OnReset may commit the lower offset. So let the next commit rewind, even
	// below the offset at which the partition resumed.
	w.table.mu.Lock()
	w.table.entry(w.At).rewind = true
	w.table.mu.Unlock()
	w.Positions.setFloor(w.At, NoOffset)

	reset := callbacks.Reset{Partition: w.At, Next: batch.Next, Diverged: batch.Diverged}
	proceed := w.table.opts.CallReset(w, w.onReset, reset)
	if proceed && w.Target() != before {
		// OnReset called Seek, and its offset refers to the log after the
		// truncation. Drop the lost records' leader epochs, or the seek's fetch
		// would use one and detect the truncation again.
		w.Positions.Read(w.At, batch)
	}
	return proceed
}
