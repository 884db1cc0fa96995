package consumer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A readerPart is a partition that a reader reads, on a goroutine of its own.
type readerPart struct {
	handling
	run    *readerRun
	to     End
	work   rangeWork
	retire context.CancelFunc // ends reading of this partition alone

	reader   atomic.Pointer[fetch.Partition] // nil until its bounds are known
	done     atomic.Bool                     // it has come to its end
	stored   atomic.Int64                    // offset that is known to be committed, none before
	cut      atomic.Pointer[ReadError]       // the log was cut off before the end of the range
	position int64                           // behind what was read last, for the partition's goroutine

	mu      sync.Mutex
	life    *life
	trouble error // of finding its bounds
}

// A life of a partition is as long as that of its topic.
type life struct {
	part      *readerPart
	from      callbacks.Start
	recreated bool // the reader has read an earlier topic of this name

	ready  chan struct{} // closed when its bounds are known
	bounds bounds

	ctx     context.Context // ends with reading
	wait    context.Context // ends when something is to be looked at
	nudge   context.CancelFunc
	caught  atomic.Bool  // all is handled that there was when reading began
	over    atomic.Bool  // there is another life
	hollow  atomic.Bool  // the leader has nothing up to hollowEnd
	last    atomic.Int64 // to where that is
	late    atomic.Int64 // where a range ends whose end was in the future, none before
	retimed bool         // the end is asked for
}

// bounds are the offsets between which a partition is read.
type bounds struct {
	begin int64
	end   int64 // none if there is no end, or it is not known yet
	now   int64 // of the log when reading began
	epoch int32 // committed with begin, or none
}

// A readerEra owns the messages that a partition delivers until its log is
// truncated or deleted.
type readerEra struct {
	part *readerPart
	over atomic.Bool
}

func (e *readerEra) commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	if e.over.Load() {
		return &callbacks.CommitError{Failed: map[strategy.TopicPartition]error{e.part.at: ErrSought}}
	}
	return e.part.run.reader.Commit(ctx, offsets)
}

// newEra keeps the messages delivered so far from being committed.
func (p *readerPart) newEra() {
	p.place.owner.(*readerEra).over.Store(true)
	p.place = &Place{Topic: p.at.Topic, Partition: p.at.Partition, owner: &readerEra{part: p}}
}

func newReaderPart(r *readerRun, at strategy.TopicPartition, from callbacks.Start, to End) *readerPart {
	p := &readerPart{run: r, to: to, work: r.work, position: none}
	p.init(at, &readerEra{part: p}, &r.base.Failure, r.interceptors)
	p.observe, p.fail, p.log, p.positions = r.observe, r.fail, r.log, &r.positions
	p.obstacles, p.failingTime = &r.obstacles, min(r.base.StuckAfter, failingTime)
	p.ctx = r.handlers
	p.reading, p.retire = context.WithCancel(r.reading)
	p.stored.Store(none)
	p.life = newLife(p, from)
	return p
}

func newLife(p *readerPart, from callbacks.Start) *life {
	l := &life{part: p, from: from, ready: make(chan struct{}), ctx: p.reading}
	l.late.Store(none)
	l.last.Store(none)
	l.wait, l.nudge = context.WithCancel(l.ctx)
	return l
}

// now is the life that there is.
func (p *readerPart) now() *life {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.life
}

// lapse begins a new life, of a topic that was made anew.
func (p *readerPart) lapse() {
	next := newLife(p, callbacks.Start{From: callbacks.FromEarliest})
	next.recreated = true
	p.mu.Lock()
	was := p.life
	p.life = next
	p.mu.Unlock()
	was.over.Store(true)
	was.poke()
	p.run.bounds.want(next)
}

// poke has the partition's goroutine look at its life.
func (l *life) poke() {
	l.part.mu.Lock()
	defer l.part.mu.Unlock()
	l.nudge()
}

// awaiting is the context to wait with, and whether something was to be looked at.
func (l *life) awaiting() (ctx context.Context, poked bool) {
	l.part.mu.Lock()
	defer l.part.mu.Unlock()
	if l.wait.Err() != nil {
		l.wait, l.nudge = context.WithCancel(l.ctx)
		return l.wait, true
	}
	return l.wait, false
}

// goOn reads until the partition has come to its end, or reading is to end.
func (p *readerPart) goOn() {
	unwatch := context.AfterFunc(p.reading, func() { p.stopping.Store(true) })
	defer func() {
		unwatch()
		p.retire()
		p.now().poke() // which ends its context
		if reader := p.reader.Load(); reader != nil {
			reader.Close()
		}
		p.obstacles.clear(commitOf(p.at))
		p.run.left(p)
	}()
	for {
		l := p.now()
		ctx, _ := l.awaiting()
		select {
		case <-l.ready:
		case <-ctx.Done():
			if p.reading.Err() != nil {
				return
			}
			continue
		}
		if again := p.read(l); l.over.Load() && p.run.reading.Err() == nil {
			if p.run.cfg.OnDeleted != nil && !p.guarded(func() { p.run.cfg.OnDeleted(p.at) }) {
				return
			}
		} else if !again {
			return
		}
		if reader := p.reader.Swap(nil); reader != nil { // of the life before
			reader.Close()
		}
		p.newEra()
	}
}

// read reads for one life, and returns whether there is another.
func (p *readerPart) read(l *life) bool {
	b := l.bounds
	p.position = b.begin
	p.progress.Advance(b.begin)
	p.limit = &limit{offset: b.end, time: none, at: none}
	if b.end == none && p.to.To == ToTimestamp {
		p.limit.time = max(0, p.to.Time.UnixMilli())
	}
	if l.recreated && p.run.base.Commits == CommitManual && p.stored.Load() != none {
		// A late commit for the old topic may have been stored for the new one.
		start := map[strategy.TopicPartition]callbacks.Offset{p.at: {Offset: b.begin}}
		if err := p.run.commit(p.reading, start); err != nil {
			p.log.Warn("resetting the offset of a recreated topic failed", "partition", name(p.at), "error", err)
		}
	}
	checked := b.epoch == none // else a truncation may still move the beginning back
	for rewound := false; ; {
		checked = checked || l.hollow.Load()
		if checked && !l.caught.Load() &&
			(p.progress.Committable() >= b.now || l.hollow.Load() && l.last.Load() >= b.now) {
			l.caught.Store(true)
			if p.run.cfg.OnCaughtUp != nil && !p.guarded(func() { p.run.cfg.OnCaughtUp(p.at) }) {
				return false
			}
		}
		if checked && p.finished(l) {
			p.done.Store(true)
			p.run.observe(RangeEnded{Partition: p.at, Next: p.progress.Committable()})
			return false
		}
		batch, err := p.next(l)
		switch {
		case p.reading.Err() != nil, p.stopping.Load():
			return false
		case l.over.Load():
			return true
		case errors.Is(err, errPoked):
			continue
		case err != nil:
			p.unreadable(err)
			return false
		}
		if rewound && !batch.Rewind { // the log may end sooner now
			b.now = min(b.now, batch.HighWatermark)
		}
		checked, rewound = true, batch.Rewind
		for batch.Len() > 0 {
			if !p.work.process(&p.handling, batch) {
				return false
			}
		}
		p.progress.Advance(p.behind(batch.Next))
	}
}

// behind is where the partition is behind a batch: not behind its end.
func (p *readerPart) behind(next int64) int64 {
	for _, end := range []int64{p.limit.at, p.limit.offset} {
		if end != none {
			next = min(next, end)
		}
	}
	return next
}

// finished says whether the partition has come to its end.
func (p *readerPart) finished(l *life) bool {
	if late := l.late.Load(); late != none && p.limit.offset == none {
		p.limit.offset = late
	}
	switch end := p.limit.offset; {
	case p.limit.at != none:
		return true
	case end == none:
		return false
	case p.progress.Committable() >= end:
		return true
	case l.hollow.Load() && l.last.Load() >= end && p.hollow():
		p.log.Warn("the last offsets of a range have no records",
			"partition", name(p.at), "from", p.progress.Committable(), "to", end)
		p.progress.Advance(end)
		return true
	}
	return false
}

// errPoked says that something is to be looked at.
var errPoked = errors.New("poked")

// next returns the next records, from another reader if the one there was is closed.
func (p *readerPart) next(l *life) (*fetch.Batch, error) {
	for {
		ctx, poked := l.awaiting()
		if poked {
			return nil, errPoked
		}
		reader := p.reader.Load()
		if reader == nil {
			from := callbacks.Start{From: callbacks.FromOffset, Offset: p.position}
			var err error
			if reader, err = p.run.fetcher.Open(p.at, from, p.positions.before(p.at, p.position)); err != nil {
				return nil, err
			}
			p.reader.Store(reader)
		}
		ctx, cancel := l.untilDue(ctx)
		b, err := reader.Next(ctx)
		cancel()
		switch {
		case err == nil:
			p.position = b.Next
			l.hollow.Store(false)
			if b.Rewind { // first, so that the old position is not committed without its epoch
				p.newEra()
				p.progress.Advance(b.Next)
				if p.run.base.Commits == CommitAuto {
					p.stored.Store(none) // the same offset is due again, with its new epoch
				}
			}
			p.positions.read(p.at, b)
			return b, nil
		case errors.Is(err, fetch.ErrClosed) && p.reading.Err() == nil:
			p.reader.Store(nil)
		case errors.Is(err, errDue):
			p.run.bounds.wantEnd(l)
			l.retimed = true
		case errors.Is(err, context.Cause(ctx)):
			return nil, errPoked
		default:
			return nil, err
		}
	}
}

var errDue = errors.New("the time has come at which the range ends")

// untilDue ends a wait when a range ends whose end was in the future.
func (l *life) untilDue(ctx context.Context) (context.Context, context.CancelFunc) {
	if l.part.limit.time == none || l.retimed {
		return ctx, func() {}
	}
	return context.WithDeadlineCause(ctx, l.part.to.Time, errDue)
}

// restart has reading begin anew.
func (p *readerPart) restart() {
	if reader := p.reader.Load(); reader != nil {
		reader.Abandon()
	}
}

// cutOff notes that the log now differs from an offset on. That ends Run if the
// range has an end beyond it, unless it happened before the range began.
func (p *readerPart) cutOff(wanted, from int64, err error) {
	l := p.now()
	if p.to.To == ToNever || !l.isReady() || l.bounds.epoch != none && wanted == l.bounds.begin {
		return
	}
	if end := p.snapshot().Last; end == none || from < end {
		p.stopping.Store(true)
		p.cut.Store(&ReadError{Partition: p.at, Offset: wanted, Err: err})
		l.poke()
	}
}

// looked takes note of what is known of the partition from time to time.
func (p *readerPart) looked() {
	reader := p.reader.Load()
	if reader == nil {
		return
	}
	l := p.now()
	if end := reader.State().End; p.hollow() && (!l.hollow.Swap(true) || l.last.Load() != end) {
		l.last.Store(end)
		l.poke()
	}
}

// hollow says that the leader has nothing to read, although there should be something: what was there was compacted away.
func (p *readerPart) hollow() bool {
	reader := p.reader.Load()
	if reader == nil {
		return false
	}
	s := reader.State()
	return errors.Is(s.Err, fetch.ErrNoRecords) && s.Bytes == 0
}

// guarded calls code of the application's, whose panic ends Run.
func (p *readerPart) guarded(f func()) bool {
	err := p.obstacles.call("a callback for "+name(p.at), p.run.base.StuckAfter, func() error {
		return enterCode(func() error { f(); return nil })
	})
	if err != nil {
		p.fail(&HandlerError{Partition: p.at, Offset: p.progress.Committable(), Err: err})
	}
	return err == nil
}

// unreadable ends Run, as the partition cannot be read any further.
func (p *readerPart) unreadable(err error) {
	p.fail(readError(p.at, err))
}

// readError says where a partition cannot be read any further.
func readError(at strategy.TopicPartition, err error) *ReadError {
	failed := &ReadError{Partition: at, Offset: none, Err: err}
	if p, ok := errors.AsType[*fetch.PartitionError](err); ok {
		failed.Offset, failed.Err = p.Offset, p.Err
	}
	return failed
}

// troubled notes why the partition's bounds are not known yet, nil if they are.
func (p *readerPart) troubled(err error) {
	p.mu.Lock()
	news := (p.trouble == nil) != (err == nil)
	p.trouble = err
	p.mu.Unlock()
	if news {
		p.run.observe(ReadTrouble{Partition: p.at, Err: err})
	}
}

// due returns what to commit automatically, if anything. With manual commits it
// only moves the application's commit past a gap.
func (p *readerPart) due() (wire.Offset, bool) {
	if p.run.base.Commits == CommitManual {
		return p.positions.gap(p.at)
	}
	next := p.progress.Committable()
	o := wire.Offset{TopicPartition: p.at, Offset: next, LeaderEpoch: p.positions.before(p.at, next)}
	return o, next != none && next != p.stored.Load()
}

// snapshot returns the partition's current Progress.
func (p *readerPart) snapshot() Progress {
	l := p.now()
	stats := PartitionStats{Partition: p.at, Position: p.progress.Committable(), Committed: p.stored.Load(), End: none}
	g := Progress{PartitionStats: stats, First: none, Last: none, Done: p.done.Load()}
	select {
	case <-l.ready:
		g.First, g.Last, g.End = l.bounds.begin, l.bounds.end, l.bounds.now
		if late := l.late.Load(); late != none {
			g.Last = late
		}
	default:
	}
	p.mu.Lock()
	g.Err = p.trouble
	p.mu.Unlock()
	if reader := p.reader.Load(); reader != nil {
		s := reader.State()
		g.End, g.Answered, g.Buffered = max(g.End, s.End), s.Answered, s.Bytes
		if !errors.Is(s.Err, fetch.ErrClosed) {
			g.Err = s.Err
		}
	}
	return g
}

// pause waits, and returns false if ctx ends meanwhile.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
