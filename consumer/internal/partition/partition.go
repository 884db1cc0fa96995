package partition

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A Dispatcher delivers one partition's records to the application, and keeps
// the partition's [Progress] up to date. The partition's goroutine calls
// Dispatch and Idle; any goroutine may call the rest.
type Dispatcher interface {
	// Dispatch delivers records from the front of b. It returns false if the
	// partition's goroutine must stop.
	Dispatch(b *fetch.Batch) (more bool)
	// Idle is called when no records will be dispatched for a while.
	Idle()
	// Changed is called after the partition is paused, resumed or repositioned.
	// It runs with the table's lock held, so it must not call the table.
	Changed()
	// Oldest returns the call that has been in flight longest.
	Oldest() Call
	// QueuesWhilePaused reports whether Dispatch accepts a paused partition's
	// records, and holds them back itself.
	QueuesWhilePaused() bool
}

// A BufferedDispatcher passes records to the application through a buffer, so
// Dispatch returns before the application has them.
type BufferedDispatcher interface {
	// Position returns the offset of the next record that the application will
	// receive, or NoOffset. It also reports whether that record is in the
	// buffer. It must not block.
	Position() (next int64, buffered bool)
	// ReadFailed is called when a fetch has failed for good. If it returns
	// true, the worker waits for a seek instead of ending Run.
	ReadFailed(error) (handled bool)
}

// A Call identifies a call of the application's code.
type Call struct {
	Offset  int64  // NoOffset if no call is in flight
	Attempt uint64 // distinguishes repeated calls for the same offset
	// Began is the call's start time. Only dispatchers with concurrent calls
	// set it. The watchdog cannot time such calls itself, because it sees only
	// the oldest call.
	Began time.Time
}

// A Partition is one partition that is being read, on a goroutine of its own.
type Partition struct {
	At         strategy.TopicPartition
	Progress   Progress
	Positions  *Positions
	Dispatcher Dispatcher
	// Account measures the partition's load. It is nil if load is not measured.
	Account *meter.Account
	// Limit is the end of the offset range that a consumer.Reader reads. It is
	// nil for a group member. Only the partition's goroutine uses it.
	Limit *Limit

	// Handlers is the context passed to the application's code. The Reading
	// context is cancelled earlier, as soon as no new records may be delivered.
	Handlers, Reading context.Context

	// Fetch is nil until reading has begun.
	Fetch atomic.Pointer[fetch.Partition]
	// Committed is the offset known to be committed, or NoOffset.
	Committed atomic.Int64
	// SeekEpoch counts the seeks and log truncations that have been applied. A
	// message may be committed only if the count has not changed since its
	// delivery.
	SeekEpoch atomic.Uint64

	control
	stopReading context.CancelFunc
	stopped     atomic.Bool  // set by StopDelivery; cheaper to check than the Reading context
	newest      atomic.Int64 // the highest timestamp of the delivered records, or 0
	restarted   atomic.Bool  // the watchdog closed the fetch

	openTransaction atomic.Pointer[error] // set by the watchdog
}

// Init prepares a partition. The caller then sets its Dispatcher.
func (p *Partition) Init(handlers, reading context.Context, at strategy.TopicPartition, positions *Positions) {
	p.At = at
	p.Positions = positions
	p.Handlers = handlers
	p.changed = wait.NewSignal()
	p.Reading, p.stopReading = context.WithCancel(reading)
	p.Progress.Init()
	p.Committed.Store(NoOffset)
}

// Stop stops delivery. Records in flight may finish.
func (p *Partition) Stop() {
	p.StopDelivery()
	p.stopReading()
}

// StopDelivery is like Stop, but does not cancel the p.Reading context.
func (p *Partition) StopDelivery() { p.stopped.Store(true) }

// Stopped reports whether no further record may be delivered.
func (p *Partition) Stopped() bool { return p.stopped.Load() }

// Delivering notes that the records of b, up to and including offset last, are
// being delivered to the application.
func (p *Partition) Delivering(b *fetch.Batch, last int64) {
	// The offsets from last up to b.Next hold no records only if b is used up.
	// A limit empties b too, but a commit must not pass the records that it has
	// dropped.
	through := b.Next
	if b.Len() > 0 || p.Limit != nil && p.Limit.Reached != NoOffset {
		through = last + 1
	}
	p.Positions.deliver(p.At, last+1, through)
}

// NoteTimestamp notes the highest timestamp of records that are being
// delivered.
func (p *Partition) NoteTimestamp(newest int64) {
	if newest > p.newest.Load() {
		p.newest.Store(newest)
	}
}

// A Limit is the offset or timestamp at which delivery ends. Unused fields are
// NoOffset.
type Limit struct {
	Offset  int64
	Time    int64 // in milliseconds since 1970
	Reached int64 // the offset of the first record beyond the limit
}

// Passed reports whether r is beyond the limit. If so, it drops the rest of b.
func (l *Limit) Passed(r *fetch.Record, b *fetch.Batch) bool {
	if (l.Offset == NoOffset || r.Offset < l.Offset) && (l.Time == NoOffset || r.Timestamp < l.Time) {
		return false
	}
	l.Reached = r.Offset
	b.Drop()
	return true
}

// Stats has the fields of consumer.PartitionStats.
type Stats struct {
	Partition strategy.TopicPartition
	Position  int64
	Committed int64
	End       int64
	Answered  time.Time
	Buffered  int64
	Err       error
	Pending   int
	Oldest    time.Time
	Paused    bool
}

// TimeAt is [fetch.Partition.TimeAt]. Pass it the lowest offset that still
// waits.
func (p *Partition) TimeAt(offset int64) time.Time {
	f := p.Fetch.Load()
	if f == nil {
		return time.Time{}
	}
	return f.TimeAt(offset)
}

// Unreadable returns the error that the readiness check reports for a partition
// whose fetches fail.
func Unreadable(p strategy.TopicPartition, err error) error {
	return fmt.Errorf("consumer: %s cannot be read: %w", Name(p), err)
}

// isClosed reports whether a fetch ended because we closed it.
func isClosed(err error) bool { return errors.Is(err, fetch.ErrClosed) }

// Take returns the next batch of f. If it has to wait, it first calls the
// dispatcher's Idle method. Once ctx has ended, it returns the cause even if a
// batch is ready.
func (p *Partition) Take(ctx context.Context, f *fetch.Partition) (*fetch.Batch, error) {
	if ctx.Err() == nil {
		if b, ok := f.TryNext(); ok {
			return b, nil
		}
	}
	p.Dispatcher.Idle()
	return f.Next(ctx)
}

// Fill extends b, the batch being dispatched, until b has the given number of
// records or maxWait has passed. Fill returns early when reading ends, after a
// seek, before a log truncation, at the end of a range, and if the buffer is
// full. The dispatcher must deliver the requested number of records before it
// calls Fill again.
//
// The records stay in the fetcher's buffer and in b, so they count towards the
// lag and are neither in flight nor committable.
func (p *Partition) Fill(b *fetch.Batch, records int, maxWait time.Duration) {
	f := p.Fetch.Load()
	// The records of earlier calls are delivered by now. Their space would
	// otherwise stay in use, and stop the fetch.
	f.Trim(b)
	if b.Len() >= records {
		return
	}

	ctx, cancel := context.WithTimeout(p.Reading, maxWait)
	defer cancel()
	for b.Len() < records && !p.Limit.endsBy(b.Next) && f.Extend(ctx, b) {
		p.Positions.Read(p.At, b)
	}
}

// Fill calls [Partition.Fill], and then advances the worker's position to the
// end of b. If the fetch stalls, the worker reopens it at that position.
func (w *Worker) Fill(b *fetch.Batch, records int, maxWait time.Duration) {
	w.Partition.Fill(b, records, maxWait)
	w.position = b.Next
}

// endsBy reports whether delivery ends at or before offset. It returns false
// for a nil limit.
func (l *Limit) endsBy(offset int64) bool {
	return l != nil && l.Offset != NoOffset && l.Offset <= offset
}
