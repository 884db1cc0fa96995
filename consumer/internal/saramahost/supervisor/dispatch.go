package supervisor

import (
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// A Record is a message with the offset that it had before interceptors ran.
type Record struct {
	Offset  int64
	Message *sarama.ConsumerMessage
}

// A Dispatcher passes one worker's records to the partition's current
// ConsumeClaim call.
type Dispatcher struct {
	worker *partition.Worker
	run    *Supervisor
	read   func(*fetch.Batch) []Record
	watch  *meter.Stopwatch // nil if load is not measured

	// feed is the partition's state. It is looked up on first use, because the
	// partition table is locked while a worker is created.
	feed       *feed
	dispatched bool
	delivered  atomic.Int64  // see Delivered
	seekEpoch  atomic.Uint64 // the seek epoch that delivered belongs to; stored after it
}

// Dispatcher returns a worker's dispatcher. The read callback must remove some
// records from a batch and return them.
func (s *Supervisor) Dispatcher(
	w *partition.Worker, watch *meter.Stopwatch, read func(*fetch.Batch) []Record,
) *Dispatcher {
	d := &Dispatcher{worker: w, run: s, read: read, watch: watch}
	d.delivered.Store(none)
	return d
}

// findFeed looks up the partition's state and stores it in d.feed. It returns
// false if the member no longer owns the partition.
func (d *Dispatcher) findFeed() bool {
	if d.feed == nil {
		d.run.mu.Lock()
		defer d.run.mu.Unlock()
		d.feed = d.run.feeds[d.worker.At]
		if d.feed != nil {
			d.feed.timer.begin(d.watch)
		}
	}

	if epoch := d.worker.SeekEpoch.Load(); epoch != d.seekEpoch.Load() {
		d.delivered.Store(d.worker.Progress.Committable())
		d.seekEpoch.Store(epoch)
	}
	d.worker.Progress.Reset(none) // a seek sets Progress, but only marked offsets count as processed
	return d.feed != nil
}

// Dispatch implements [partition.Dispatcher].
func (d *Dispatcher) Dispatch(b *fetch.Batch) bool {
	if !d.findFeed() {
		return false
	}

	w, f := d.worker, d.feed
	defer w.Progress.Idle()
	d.dispatched = true
	f.highWater.Store(max(0, b.HighWatermark))

	for _, record := range d.read(b) {
		for !d.offer(record) {
			w.Progress.Idle()
			w.Progress.Retry()
			f.timer.idling()
			if d.stopped() || w.Repositioned() {
				return !d.stopped()
			}
			select {
			case <-f.attempted:
			case <-w.Changes():
			case <-w.Reading.Done():
			}
		}
	}
	return !d.stopped()
}

// Delivered implements [partition.MarkedDispatcher].
func (d *Dispatcher) Delivered() int64 {
	if d.seekEpoch.Load() != d.worker.SeekEpoch.Load() {
		return none
	}
	return d.delivered.Load()
}

func (d *Dispatcher) stopped() bool { return d.worker.Stopped() || d.worker.Reading.Err() != nil }

// offer sends the record to the current ConsumeClaim call, and reports whether
// the call received it.
func (d *Dispatcher) offer(record Record) bool {
	worker := d.worker
	feed := d.feed

	// The channel is closed under this lock, and only after the call's context
	// has ended. So the check below makes the send safe.
	feed.handing.Lock()
	defer feed.handing.Unlock()
	call := feed.attempt.Load()
	begun := worker.TryBegin(record.Offset)
	if !begun || call == nil || call.ctx.Err() != nil || worker.Stopped() {
		return false
	}

	feed.offered.Store(record.Offset)
	feed.offers.Add(1)
	select {
	case call.messages <- record.Message:
	case <-call.ctx.Done():
		return false
	case <-worker.Reading.Done():
		return false
	}

	if feed.first == none && feed.position == feed.Start {
		feed.first = record.Offset
	}
	feed.position = partition.AtOffset(record.Offset + 1)
	feed.taken.Store(record.Offset)
	d.delivered.Store(record.Offset + 1)
	feed.timer.took(record.Offset)
	call.took(&d.run.member)

	// The claim has recovered once it gets past the record that failed.
	claim := call.claim
	if failed := claim.failedAt.Load(); failed != nil && record.Offset > *failed {
		recovered := claim.failedAt.CompareAndSwap(failed, nil)
		if recovered {
			d.run.member.Problems.Clear(claim)
		}
	}
	return true
}

// Idle implements [partition.Dispatcher]. If the worker has stopped, Idle ends
// the claim. It also waits for ConsumeClaim to return, so the claim gets the
// same drain timeout as an ordinary handler.
func (d *Dispatcher) Idle() {
	if !d.findFeed() {
		return
	}

	supervisor, f := d.run, d.feed
	f.timer.idling()
	if !d.stopped() {
		return
	}

	f.timer.drop()
	supervisor.mu.Lock()
	if supervisor.feeds[f.At] == f {
		f.releaseLocked()
	}
	c := f.claim
	supervisor.mu.Unlock()

	if c != nil && d.dispatched {
		d.worker.Progress.Begin(f.taken.Load())
		<-c.returned
		d.worker.Progress.Idle()
	}
}

// Changed implements [partition.Dispatcher].
func (*Dispatcher) Changed() {}

// QueuesWhilePaused implements [partition.Dispatcher].
func (*Dispatcher) QueuesWhilePaused() bool { return false }

// Oldest implements [partition.Dispatcher].
func (d *Dispatcher) Oldest() partition.Call {
	return partition.Call{Offset: d.worker.Progress.InFlight(), Attempt: d.worker.Progress.Retries()}
}
