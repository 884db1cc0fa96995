package consumer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// How many records are made ready at a time. Those of one allocation are freed together, so few are better for who keeps one; and what
// fits into a processor's cache is faster.
const chunk = 400

// none is an offset that is not there.
const none = partition.NoOffset

// A worker reads a partition and has its records processed, on a goroutine of its own.
type worker struct {
	handling
	consumer *Consumer
	driver   *driver
	share    *share // the poller's
	start    callbacks.Start
	resumed  bool // start is what the group has committed
	topicID  topicID
	onReset  callbacks.ResetFunc // may be nil
	released atomic.Bool         // OnRevoke or OnLost has returned

	cancel  context.CancelCauseFunc // of the handlers' context
	stopped context.CancelFunc      // of the one for reading
	stops   sync.Once
	done    chan struct{} // closed when the goroutine has ended

	reveals  chan revealed         // has room for one: where to begin, if that was withheld
	withheld atomic.Pointer[error] // why the coordinator does not say what is committed; nil if it has, or nobody asks

	stored atomic.Int64 // highest offset known to be committed, none before
	reader atomic.Pointer[fetch.Partition]
	first  atomic.Pointer[fetch.Partition] // the reader that says where it started
	anew   atomic.Bool                     // the reader was closed so that another is opened

	position int64 // behind what was read last, for the worker's goroutine; none before
	skip     int64 // records before this offset are not to be processed
	asked    int64 // offset of the last automatic commit, on the driver's goroutine; none if it failed
}

func newWorker(d *driver, at strategy.TopicPartition, start callbacks.Start, resumed bool) *worker {
	w := &worker{consumer: d.consumer, driver: d, start: start, resumed: resumed, done: make(chan struct{}), reveals: make(chan revealed, 1), position: none, asked: none}
	w.init(at, era{worker: w}, &d.cfg.Failure, d.interceptors)
	w.observe, w.fail, w.log, w.positions = d.observe, d.fail, d.log, &d.positions
	w.obstacles, w.failingTime = &d.obstacles, min(d.cfg.StuckAfter, failingTime)
	w.ctx, w.cancel = context.WithCancelCause(d.handlers)
	w.reading, w.stopped = context.WithCancel(d.handlers)
	w.stored.Store(none)
	if resumed {
		w.stored.Store(start.Offset)
	}
	return w
}

// stop lets the record in work be the last one.
func (w *worker) stop() {
	w.stops.Do(func() {
		w.stopping.Store(true)
		w.stopped()
	})
}

// kill stops the worker and ends its handler's context.
func (w *worker) kill(cause error) {
	w.stop()
	w.cancel(cause)
}

// isLost reports that the partition was lost, or given up, while this worker had it. The member may have it again by now.
func (w *worker) isLost() bool {
	cause := context.Cause(w.ctx)
	return errors.Is(cause, errLost) || errors.Is(cause, errUndrained)
}

// run works until it is stopped, after the worker before it has ended, if there is one.
func (w *worker) run(before *worker) {
	defer close(w.done)
	defer w.cancel(nil)
	defer w.stop()
	if p := w.driver.poll; p != nil {
		defer p.idle(w)
	}
	if before != nil {
		select {
		case <-before.done:
		case <-w.reading.Done():
			return
		}
	}
	if !w.awaitStart() {
		return
	}
	if err := w.begin(); err != nil {
		w.unreadable(err)
		return
	}
	defer func() { w.reader.Load().Close() }()
	for w.steer() {
		b, err := w.next(w.reading)
		if w.stopping.Load() {
			return
		}
		if err != nil && w.sought() {
			continue
		}
		if err != nil {
			w.unreadable(err)
			return
		}
		if b.Next <= w.skip {
			continue // it was read ahead, and another member has processed it since
		}
		b.Skip(w.skip)
		for b.Len() > 0 && !w.sought() {
			if !w.driver.work.do(w, b) {
				return
			}
		}
		w.progress.Advance(b.Next)
	}
}

// begin begins to read, or goes on with what was read ahead.
func (w *worker) begin() error {
	if w.start.From == callbacks.FromCommitted { // which was not known when it was sought elsewhere
		return w.turn()
	}
	reader := w.driver.ahead.take(w.at, w.start, w.epochAt(w.start))
	if reader == nil {
		return w.open(w.start)
	}
	w.skip = w.start.Offset
	w.first.Store(reader)
	w.reader.Store(reader)
	return nil
}

// epochAt returns the leader epoch of the record before a start, or -1.
func (w *worker) epochAt(from callbacks.Start) int32 {
	if from.From != callbacks.FromOffset {
		return none
	}
	return w.positions.before(w.at, from.Offset)
}

// open begins to read, in place of the reader there was.
func (w *worker) open(from callbacks.Start) error {
	reader, err := w.driver.fetcher.Open(w.at, from, w.epochAt(from))
	if err != nil {
		return err
	}
	if w.position == none {
		w.first.Store(reader)
	}
	w.reader.Store(reader)
	return nil
}

// next returns the next records. Where the reader was closed by restart, it goes on with another one behind the records that it has returned;
// where by a seek, it returns an error.
func (w *worker) next(ctx context.Context) (*fetch.Batch, error) {
	for {
		if w.sought() {
			return nil, fetch.ErrClosed
		}
		reader := w.reader.Load()
		b, err := w.readBy(ctx, reader)
		if err == nil {
			if !b.Rewind {
				w.positions.read(w.at, b)
			} else if !w.rewound(b) {
				w.stop()
				return nil, fetch.ErrClosed
			}
			if w.atStart(reader, b) {
				continue
			}
			w.position = b.Next
			return b, nil
		}
		if !errors.Is(err, fetch.ErrClosed) || !w.anew.Swap(false) {
			return nil, err
		}
		from := w.start
		if at, known := reader.Start(); w.position != none {
			from = callbacks.Start{From: callbacks.FromOffset, Offset: w.position}
		} else if known {
			from = callbacks.Start{From: callbacks.FromOffset, Offset: at.Offset}
		}
		if err := w.open(from); err != nil {
			return nil, err
		}
	}
}

// atStart reports whether a batch only confirms where reading began. Nothing is
// processed by that.
func (w *worker) atStart(reader *fetch.Partition, b *fetch.Batch) bool {
	if b.Len() > 0 || b.Rewind || w.position != none {
		return false
	}
	start, _ := reader.Start()
	return b.Next == start.Offset
}

// readBy returns the next records of a reader. The poller is told if that may take long.
func (w *worker) readBy(ctx context.Context, reader *fetch.Partition) (*fetch.Batch, error) {
	if p := w.driver.poll; p != nil {
		if b, ok := reader.TryNext(); ok {
			return b, nil
		}
		p.idle(w)
	}
	return reader.Next(ctx)
}

// restart has reading begin anew. What was read ahead is dropped, and read again. It may be called from any goroutine.
func (w *worker) restart() {
	reader := w.reader.Load() // before: one that is opened meanwhile is not to be closed, as nobody would know why
	w.anew.Store(true)
	reader.Abandon()
}

// rewind has it begin anew at an offset. It is for the worker's goroutine.
func (w *worker) rewind(from int64) error {
	w.reader.Load().Close()
	w.position, w.skip = from, 0
	return w.open(callbacks.Start{From: callbacks.FromOffset, Offset: from})
}

// unreadable ends Run, as the partition cannot be read any further.
func (w *worker) unreadable(err error) {
	if w.reading.Err() != nil {
		return
	}
	w.driver.fail(readError(w.at, err))
}

// due returns what to commit automatically, if anything: the offset after what
// is processed, or the start if nobody has committed that. With manual commits
// it only moves the application's commit past a gap.
func (w *worker) due() (o wire.Offset, ok bool) {
	w.turning.Lock()
	defer w.turning.Unlock()
	if w.driver.cfg.Commits == CommitManual {
		o, ok = w.positions.gap(w.at)
		return o, ok && w.target == nil
	}
	next := w.processed()
	if r := w.first.Load(); next == none && w.target == nil && r != nil && !w.resumed {
		if first, known := r.Start(); known {
			next = max(first.Offset, w.skip)
		}
	}
	return wire.Offset{TopicPartition: w.at, Offset: next, LeaderEpoch: w.positions.before(w.at, next)}, next != none
}

// work is what a worker does with records that were fetched. It returns false if the worker is to end.
type work interface {
	do(w *worker, b *fetch.Batch) bool
}

type recordWork struct{ handle Handler }

func (h recordWork) do(w *worker, b *fetch.Batch) bool { return h.process(&w.handling, b) }

func (h recordWork) process(w *handling, b *fetch.Batch) bool {
	defer w.progress.Idle()
	messages := w.messages(b)
	for i := range messages {
		if w.stopping.Load() {
			return false
		}
		m := &messages[i]
		w.progress.Begin(m.Offset)
		if w.told.Load() && !w.goOn(w.reading, m.Offset) {
			return w.reading.Err() == nil
		}
		if err := enterRecord(w.ctx, h.handle, m); err != nil &&
			!w.settle(err, messages[i:i+1], func() error { return enterRecord(w.ctx, h.handle, m) }) {
			return false
		}
		w.progress.Advance(m.Offset + 1)
	}
	return true
}

type batchWork struct{ handle BatchHandler }

func (h batchWork) do(w *worker, b *fetch.Batch) bool { return h.process(&w.handling, b) }

func (h batchWork) process(w *handling, b *fetch.Batch) bool {
	defer w.progress.Idle()
	messages := w.messages(b)
	if len(messages) == 0 {
		return true
	}
	first, last := messages[0].Offset, messages[len(messages)-1].Offset
	w.progress.BeginBatch(first, last)
	if w.told.Load() && !w.goOn(w.reading, first) {
		return w.reading.Err() == nil
	}
	giveUp := func(err error, attempts int) bool {
		if len(messages) == 1 || !w.policy.splits() {
			return w.giveUp(err, attempts, messages)
		}
		w.failed(w.handlerError(err, messages), attempts, "split")
		return h.narrow(w, messages, err)
	}
	if err := h.call(w, messages); err != nil &&
		!w.retry(err, messages, func() error { return h.call(w, messages) }, giveUp) {
		return false
	}
	w.progress.Advance(last + 1)
	return !w.stopping.Load()
}

// messages makes the next messages of a batch, at most a chunk. It is none if the next is beyond the limit.
func (w *handling) messages(b *fetch.Batch) []Message {
	messages := w.read(b, min(chunk, b.Len()))
	w.show(messages)
	return messages
}

// read makes the next n messages of a batch.
func (w *handling) read(b *fetch.Batch, n int) []Message {
	messages := make([]Message, n)
	var r fetch.Record
	through := b.Next
	for i := range messages {
		b.Read(&r)
		if w.limit != nil && w.limit.passed(&r) {
			b.Drop()
			messages, through = messages[:i], none
			break
		}
		messages[i] = Message{Place: w.place, Offset: r.Offset, Key: r.Key, Value: r.Value, timestamp: r.Timestamp}
		if len(r.Headers) > 0 {
			headers := r.Headers
			messages[i].headers = &headers
		}
	}
	if len(messages) > 0 {
		next := messages[len(messages)-1].Offset + 1
		if b.Len() > 0 || through == none {
			through = next
		}
		w.positions.deliver(w.at, next, through)
	}
	return messages
}

// show shows records to Sarama's interceptors.
func (w *handling) show(messages []Message) {
	if len(w.interceptors) == 0 {
		return
	}
	for i := range messages {
		w.intercept(&messages[i])
	}
}

// intercept shows a record to Sarama's interceptors, and takes over what they change. A panic of one is logged, as with Sarama's own
// consumers.
func (w *handling) intercept(m *Message) {
	place, shown := m.Place, m.Sarama()
	for _, i := range w.interceptors {
		if err := enterInterceptor(i, shown); err != nil {
			w.log.Error("an interceptor failed", "partition", name(w.at), "offset", m.Offset, "error", err)
		}
	}
	*m = *MessageOf(shown)
	m.Place = place
}
