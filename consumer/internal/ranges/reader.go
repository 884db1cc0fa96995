package ranges

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A reader reads one partition, on a goroutine of its own.
type reader struct {
	partition.Partition
	set *Set
	end End

	done      atomic.Bool           // the range was read to its end
	truncated atomic.Pointer[error] // set if the log was truncated before the range's end
	position  int64                 // the offset after the last batch; only the reader's goroutine uses it

	mu          sync.Mutex
	incarnation *incarnation
	trouble     error // why the partition's offsets are unknown
}

// An incarnation holds the state of reading a partition. It is replaced when
// the partition's topic is deleted or recreated.
type incarnation struct {
	reader    *reader
	from      callbacks.Start
	recreated bool // the topic was deleted or recreated while it was read

	wanted   atomic.Pointer[time.Time] // when the range's offsets were first requested
	resolved chan struct{}             // closed when bounds is set
	bounds   bounds
	lateEnd  atomic.Int64 // end offset of a range whose end time was in the future
	endAsked bool         // lateEnd has been requested; only the reader's goroutine uses this field

	waiting   context.Context // cancelled to wake the reader's goroutine; guarded by reader.mu
	interrupt context.CancelFunc

	caughtUp    atomic.Bool
	replaced    atomic.Bool
	compactedTo atomic.Int64 // the unread records below this offset were compacted away; NoOffset if unknown
}

// bounds holds the start and end offsets of a range.
type bounds struct {
	begin       int64
	end         int64 // NoOffset if the range has no end, or the end is not known yet
	logEnd      int64 // log end offset when reading began
	leaderEpoch int32 // the leader epoch that was committed with the start offset, or NoOffset
}

func newReader(s *Set, at strategy.TopicPartition, from callbacks.Start, end End) *reader {
	r := &reader{set: s, end: end, position: none}
	r.Init(s.opts.Handlers, s.opts.Reading, at, s.opts.Positions)
	r.Dispatcher = s.opts.NewDispatcher(&r.Partition)
	r.incarnation = r.newIncarnation(from)
	return r
}

func (r *reader) newIncarnation(from callbacks.Start) *incarnation {
	inc := &incarnation{reader: r, from: from, resolved: make(chan struct{})}
	inc.lateEnd.Store(none)
	inc.compactedTo.Store(none)
	inc.waiting, inc.interrupt = context.WithCancel(r.Reading)
	return inc
}

func (r *reader) current() *incarnation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.incarnation
}

// reincarnate restarts reading at the beginning of a recreated topic.
func (r *reader) reincarnate() *incarnation {
	next := r.newIncarnation(callbacks.Start{From: callbacks.FromEarliest})
	next.recreated = true
	r.mu.Lock()
	was := r.incarnation
	r.incarnation = next
	r.mu.Unlock()

	was.replaced.Store(true)
	was.wake()
	return next
}

func (in *incarnation) isResolved() bool { return wait.Closed(in.resolved) }

// needsAll reports whether Run must fail if unread records are deleted. The
// earliest record moves by its nature. A committed offset would make every
// restart fail too.
func (in *incarnation) needsAll() bool {
	from := in.from.From
	return in.reader.set.opts.FailIfDeleted && from != callbacks.FromEarliest && from != callbacks.FromCommitted
}

// wake makes the reader's goroutine check its state.
func (in *incarnation) wake() {
	in.reader.mu.Lock()
	defer in.reader.mu.Unlock()
	in.interrupt()
}

// waitContext returns a context that the wake method cancels. It also reports
// whether wake has been called since the previous waitContext call.
func (in *incarnation) waitContext() (ctx context.Context, woken bool) {
	in.reader.mu.Lock()
	defer in.reader.mu.Unlock()
	woken = in.waiting.Err() != nil
	if woken {
		in.waiting, in.interrupt = context.WithCancel(in.reader.Reading)
	}
	return in.waiting, woken
}

// run reads the partition until the range ends or reading is stopped. It starts
// over each time the topic is recreated.
func (r *reader) run() {
	defer context.AfterFunc(r.Reading, r.StopDelivery)()
	defer r.Stop()
	defer func() {
		if f := r.Fetch.Load(); f != nil {
			f.Close()
		}
	}()

	for r.Reading.Err() == nil {
		inc := r.current()
		ctx, _ := inc.waitContext()
		select {
		case <-inc.resolved:
		case <-ctx.Done():
			continue
		}

		r.read(inc)
		if !inc.replaced.Load() || r.set.opts.Reading.Err() != nil || !r.set.opts.Deleted(&r.Partition) {
			return
		}

		f := r.Fetch.Swap(nil)
		if f != nil {
			f.Close()
		}
		r.SeekEpoch.Add(1)
	}
}

// read reads the partition from the current topic. It does not continue into a
// recreated topic.
func (r *reader) read(inc *incarnation) {
	opts := &r.set.opts
	bounds := inc.bounds
	r.begin(inc)

	// Until a fetch validates the leader epoch, a log truncation may still
	// lower the start offset.
	checked := bounds.leaderEpoch == none
	for rewound := false; ; {
		// Offsets that were compacted away count as read, as no batch will
		// bring them.
		compactedTo := inc.compactedTo.Load()
		checked = checked || compactedTo != none
		if checked && max(r.Progress.Committable(), compactedTo) >= bounds.logEnd && !r.catchUp(inc) {
			return
		}
		if checked && r.atEnd(inc) {
			r.done.Store(true)
			opts.Ended(r.At, r.Progress.Committable())
			return
		}

		batch, err := r.next(inc)
		deleted, isDeleted := errors.AsType[*fetch.DeletedError](err)
		switch {
		case r.Reading.Err() != nil, r.Stopped(), inc.replaced.Load():
			return
		case errors.Is(err, errWoken):
			continue
		case isDeleted:
			opts.Fail(opts.deletedError(r.At, deleted))
			return
		case err != nil:
			opts.Fail(opts.ReadError(r.At, err))
			return
		}

		if rewound && !batch.Rewind { // the truncation may have lowered the log end offset
			bounds.logEnd = min(bounds.logEnd, batch.HighWatermark)
		}
		checked = true
		rewound = batch.Rewind

		for batch.Len() > 0 {
			// The dispatcher may keep extending the batch, so this loop can run
			// for a long time.
			if r.Progress.Committable() >= bounds.logEnd && !r.catchUp(inc) {
				return
			}
			proceed := r.Dispatcher.Dispatch(batch)
			if !proceed {
				return
			}
		}
		r.position = batch.Next
		r.Progress.Advance(r.withinRange(batch.Next))
	}
}

// catchUp calls CaughtUp once, and once more after each recreation of the
// topic. It returns false if the reader's goroutine must stop.
func (r *reader) catchUp(inc *incarnation) bool {
	return inc.caughtUp.Swap(true) || r.set.opts.CaughtUp(&r.Partition)
}

func (r *reader) begin(inc *incarnation) {
	b := inc.bounds
	r.position = b.begin
	r.Progress.Advance(b.begin)
	r.Limit = &partition.Limit{Offset: b.end, Time: none, Reached: none}
	if b.end == none && r.end.Kind == AtTime {
		r.Limit.Time = max(0, r.end.Time.UnixMilli())
	}

	if inc.recreated && r.set.opts.ManualCommits && r.Committed.Load() != none {
		// A late commit for the deleted topic may have been stored for the
		// recreated topic.
		if err := r.set.commits.Commit(r.Reading, commit.Offsets{r.At: {Offset: b.begin}}); err != nil {
			r.set.opts.Log.Warn("resetting the offset of a recreated topic failed",
				"partition", partition.Name(r.At), "error", err)
		}
	}
}

// withinRange returns offset, or the range's end if that is lower.
func (r *reader) withinRange(offset int64) int64 {
	for _, end := range []int64{r.Limit.Reached, r.Limit.Offset} {
		if end != none {
			offset = min(offset, end)
		}
	}
	return offset
}

func (r *reader) atEnd(inc *incarnation) bool {
	if r.Limit.Offset == none {
		r.Limit.Offset = inc.lateEnd.Load()
	}

	switch end := r.Limit.Offset; {
	case r.Limit.Reached != none:
		return true
	case end == none:
		return false
	case r.Progress.Committable() >= end:
		return true
	case inc.compactedTo.Load() >= end && r.compactedEnd() != none:
		r.set.opts.Log.Warn("the last offsets of a range have no records",
			"partition", partition.Name(r.At), "from", r.Progress.Committable(), "to", end)
		r.Progress.Advance(end)
		return true
	}
	return false
}

var (
	errWoken   = errors.New("the reader's state has changed")
	errEndTime = errors.New("the range's end time has come")
)

// next returns the next batch. It reopens a fetch that the watchdog has closed.
func (r *reader) next(inc *incarnation) (*fetch.Batch, error) {
	for {
		ctx, woken := inc.waitContext()
		if woken {
			return nil, errWoken
		}

		current := r.Fetch.Load()
		if current == nil {
			open := r.set.opts.Fetcher.Open
			if inc.needsAll() {
				open = r.set.opts.Fetcher.OpenGapless
			}

			var err error
			epoch := r.Positions.EpochBefore(r.At, r.position)
			current, err = open(r.At, partition.AtOffset(r.position), epoch)
			if err != nil {
				return nil, err
			}
			r.Fetch.Store(current)
		}

		// An idle partition has no record to show that the end time has passed.
		// So the wait ends at that time, and the finder looks the end offset
		// up.
		cancel := func() {}
		if r.Limit.Time != none && !inc.endAsked {
			ctx, cancel = context.WithDeadlineCause(ctx, r.end.Time, errEndTime)
		}
		batch, err := r.Take(ctx, current)
		cancel()

		switch {
		case err == nil:
			r.accept(inc, batch)
			return batch, nil
		case errors.Is(err, fetch.ErrClosed) && r.Reading.Err() == nil:
			r.Fetch.Store(nil)
		case errors.Is(err, errEndTime):
			r.set.find(inc)
			inc.endAsked = true
		case errors.Is(err, context.Cause(ctx)):
			return nil, errWoken
		default:
			return nil, err
		}
	}
}

func (r *reader) accept(inc *incarnation, b *fetch.Batch) {
	r.position = b.Next
	inc.compactedTo.Store(none)
	if b.Rewind { // Do this before Positions.Read, or the old position could be committed without its leader epoch.
		r.SeekEpoch.Add(1)
		r.Progress.Advance(b.Next)
		if !r.set.opts.ManualCommits {
			r.Committed.Store(none) // commit the offset again, with its new leader epoch
		}
	}
	r.Positions.Read(r.At, b)
}

// noteTruncation records a log truncation. The from parameter is the first lost
// offset. Run fails if the range extends beyond that offset, unless the
// truncation happened before reading began.
func (r *reader) noteTruncation(wanted, from int64, err error) {
	inc := r.current()
	if r.end.Kind == Never || !inc.isResolved() || inc.bounds.leaderEpoch != none && wanted == inc.bounds.begin {
		return
	}

	if end := r.progress().Last; end == none || from < end {
		r.StopDelivery()
		err = r.set.opts.ReadError(r.At, &fetch.PartitionError{Offset: wanted, Err: err})
		r.truncated.Store(&err)
		inc.wake()
	}
}

func (r *reader) checkCompaction() {
	if inc, end := r.current(), r.compactedEnd(); end != none && inc.compactedTo.Swap(end) != end {
		inc.wake()
	}
}

// compactedEnd returns the log end offset if the buffer is empty and all
// remaining records were compacted away. In all other cases it returns
// NoOffset.
func (r *reader) compactedEnd() int64 {
	if f := r.Fetch.Load(); f != nil {
		if s := f.State(); errors.Is(s.Err, fetch.ErrNoRecords) && s.Bytes == 0 {
			return s.End
		}
	}
	return none
}

// setTrouble records why the partition's offsets are unknown. Pass nil to clear
// the error.
func (r *reader) setTrouble(err error) {
	r.mu.Lock()
	changed := (r.trouble == nil) != (err == nil)
	r.trouble = err
	r.mu.Unlock()
	if changed {
		r.set.opts.Trouble(r.At, err)
	}
}

// Progress mirrors consumer.Progress.
type Progress struct {
	partition.Stats
	First, Last int64
	Done        bool
}

func (r *reader) progress() Progress {
	p := Progress{First: none, Last: none, Done: r.done.Load()}
	p.Stats = partition.Stats{Partition: r.At, Position: r.Progress.Committable(), Committed: r.Committed.Load(),
		End: none}

	r.mu.Lock()
	inc := r.incarnation
	p.Err = r.trouble
	r.mu.Unlock()

	if inc.isResolved() {
		p.First = inc.bounds.begin
		p.Last = inc.bounds.end
		p.End = inc.bounds.logEnd
		if late := inc.lateEnd.Load(); late != none {
			p.Last = late
		}
	}

	if f := r.Fetch.Load(); f != nil {
		s := f.State()
		p.End = max(p.End, s.End)
		if s.End < s.HighWatermark { // a transaction is open
			p.End = s.End
		}
		p.Answered = s.Answered
		p.Buffered = s.Bytes
		if !errors.Is(s.Err, fetch.ErrClosed) {
			p.Err = s.Err
		}
		if !p.Done {
			p.Oldest = f.TimeAt(p.Position)
			p.Err = cmp.Or(p.Err, r.OpenTransaction())
		}
	}
	return p
}
