package dropin

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// slab is the number of messages that are allocated together.
const slab = 128

// noHeaders is not nil, as in Sarama. It has no capacity, so it can be shared.
var noHeaders = []*sarama.RecordHeader{}

// A Dispatcher passes one worker's records to the partition's claims. It
// implements [partition.Dispatcher] and [partition.BufferedDispatcher].
type Dispatcher struct {
	sessions  *Sessions
	worker    *partition.Worker
	watch     *meter.Stopwatch              // nil if load is not measured
	intercept func(*sarama.ConsumerMessage) // nil without interceptors

	// feed is looked up on first use, because the partition table is locked
	// while a worker is created.
	feed atomic.Pointer[feed]

	// Only the worker's goroutine uses these fields.
	claim       *claim // the claim that records were last sent to
	intercepted *sarama.ConsumerMessage
	offset      int64 // of the intercepted message, before the interceptors ran
}

// Dispatcher returns a worker's dispatcher.
func (s *Sessions) Dispatcher(
	w *partition.Worker, watch *meter.Stopwatch, intercept func(*sarama.ConsumerMessage),
) *Dispatcher {
	return &Dispatcher{sessions: s, worker: w, watch: watch, intercept: intercept}
}

// findFeed returns nil if the member no longer owns the partition.
func (d *Dispatcher) findFeed() *feed {
	if d.feed.Load() == nil {
		d.feed.Store(d.sessions.feedOf(d.worker.At))
	}
	d.worker.Progress.Reset(none) // a seek sets Progress, but only marked offsets count as processed
	return d.feed.Load()
}

// Dispatch implements [partition.Dispatcher].
func (d *Dispatcher) Dispatch(b *fetch.Batch) bool {
	w, f := d.worker, d.findFeed()
	if f == nil {
		return false
	}
	messages := d.decode(b)

	for {
		n := d.send(f, messages, b.HighWatermark)
		messages = messages[n:]
		if len(messages) == 0 || d.stopped() || w.Repositioned() {
			return !d.stopped()
		}
		select {
		case <-w.Changes(): // a new claim resumes or repositions the partition
		case <-w.Reading.Done():
		}
	}
}

func (d *Dispatcher) stopped() bool { return d.worker.Stopped() || d.worker.Reading.Err() != nil }

// decode removes some records from a batch, and returns them as messages.
func (d *Dispatcher) decode(b *fetch.Batch) []sarama.ConsumerMessage {
	w := d.worker
	messages := make([]sarama.ConsumerMessage, min(slab, b.Len()))
	var r fetch.Record
	for i := range messages {
		m := &messages[i]
		if block := b.BlockTimestamp(); block >= 0 {
			m.BlockTimestamp = time.UnixMilli(block)
		}
		b.Read(&r)
		m.Topic = w.At.Topic
		m.Partition = w.At.Partition
		m.Offset = r.Offset
		m.Key = r.Key
		m.Value = r.Value
		m.Headers = r.Headers
		if r.Headers == nil {
			m.Headers = noHeaders
		}
		if r.Timestamp >= 0 {
			m.Timestamp = time.UnixMilli(r.Timestamp)
		}
	}

	w.Delivering(b, r.Offset)
	w.Account.Read(len(messages), r.Offset, w.SeekEpoch.Load())
	return messages
}

// send sends messages until the claim ends or the partition is interrupted. It
// returns how many it has sent.
func (d *Dispatcher) send(feed *feed, messages []sarama.ConsumerMessage, highWater int64) (sent int) {
	worker := d.worker
	feed.sending.Lock()
	defer feed.sending.Unlock()

	claim := feed.reader.Load()
	if claim == nil || worker.Interrupted() {
		return 0
	}
	d.adopt(claim)
	claim.noteHighWater(highWater)

	// A jump in the offsets may mean that the fetch was out of range.
	if feed.position != partition.AtOffset(messages[0].Offset) {
		d.checkFetch(claim)
	}

	defer worker.Progress.Idle()
	defer feed.publishPosition()
	for i := range messages {
		if claim.ctx.Err() != nil || worker.Interrupted() || worker.Stopped() {
			return i
		}

		message := &messages[i]
		offset := d.runInterceptors(message)
		claim.timer.sending(d.watch)

		// A record counts as in flight only if it has to wait for room in the
		// channel.
		ok := claim.buffer.offer(message, offset)
		if !ok {
			worker.Progress.Begin(offset)
			ok = claim.buffer.await(message, claim.ctx.Done())
		}
		if !ok {
			return i
		}
		feed.position = partition.AtOffset(offset + 1)
	}
	return len(messages)
}

// adopt makes a claim end when the worker stops, which interrupts a send.
func (d *Dispatcher) adopt(c *claim) {
	if d.claim == c {
		return
	}
	d.claim = c
	unwatch := context.AfterFunc(d.worker.Reading, func() { d.sessions.release(c.feed) })
	context.AfterFunc(c.ctx, func() { unwatch() })
}

// runInterceptors runs the interceptors once for a message, even if its send is
// repeated. It returns the record's own offset.
func (d *Dispatcher) runInterceptors(m *sarama.ConsumerMessage) int64 {
	if d.intercept == nil {
		return m.Offset
	}
	if d.intercepted != m {
		d.intercepted = m
		d.offset = m.Offset
		d.intercept(m)
	}
	return d.offset
}

// checkFetch updates the claim's high watermark, and reports if the fetch has
// skipped offsets that were out of range.
func (d *Dispatcher) checkFetch(c *claim) {
	current, _ := d.worker.CurrentFetch()
	if current == nil || c.ctx.Err() != nil {
		return
	}

	state := current.State()
	c.noteHighWater(state.End)
	if state.Rejected != none && state.Rejected != c.rejected {
		c.rejected = state.Rejected
		d.sessions.Report(partitionError(c.feed.at, sarama.ErrOffsetOutOfRange))
	}
}

// Idle implements [partition.Dispatcher]. If the worker has stopped, Idle ends
// the claim.
func (d *Dispatcher) Idle() {
	f := d.findFeed()
	if f == nil {
		return
	}
	if d.stopped() {
		d.sessions.release(f)
	} else if c := f.reader.Load(); c != nil {
		d.checkFetch(c)
	}
}

// ReadFailed implements [partition.BufferedDispatcher]. As in Sarama, an offset
// that is out of range ends only the session. The next claim seeks again.
func (d *Dispatcher) ReadFailed(err error) (handled bool) {
	f := d.findFeed()
	if f == nil || !errors.Is(err, fetch.ErrOutOfRange) {
		return false
	}
	if c := f.reader.Load(); c != nil && c.ctx.Err() == nil {
		c.fail(sarama.ErrOffsetOutOfRange)
	}
	return true
}

// Position implements [partition.BufferedDispatcher].
func (d *Dispatcher) Position() (next int64, buffered bool) {
	next, buffered = d.waiting()
	if f := d.feed.Load(); f != nil && next == none {
		next = f.next.Load() // fetched records may wait in a paused worker
	}
	return next, buffered
}

// waiting returns the record that waits for the handler, or -1.
func (d *Dispatcher) waiting() (next int64, buffered bool) {
	if f := d.feed.Load(); f != nil {
		if b := f.buffer.Load(); b != nil {
			next, buffered = b.next()
		}
	}
	if !buffered {
		next = d.worker.Progress.InFlight()
	}
	return next, buffered
}

// Oldest implements [partition.Dispatcher]. It returns the record that waits
// for the handler.
func (d *Dispatcher) Oldest() partition.Call {
	if d.worker.Paused() {
		return partition.Call{Offset: none}
	}
	next, _ := d.waiting()
	return partition.Call{Offset: next, Attempt: d.worker.SeekEpoch.Load()}
}

// Changed implements [partition.Dispatcher].
func (*Dispatcher) Changed() {}

// QueuesWhilePaused implements [partition.Dispatcher].
func (*Dispatcher) QueuesWhilePaused() bool { return false }
