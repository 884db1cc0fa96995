package consumer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/wait"
)

// A poller implements the [delivery] interface for applications that call Poll.
// Each partition's worker goroutine makes a batch available, and waits until
// the application has polled and processed it. Draining, seeking and losing a
// partition therefore work as they do with handlers.
//
// The event loop knows nothing of polling. The caller's goroutine decodes the
// records, so a worker wakes once for each fetch response and not for each
// poll.
//
// Close waits for polled records. It does not assume that its caller is the
// goroutine that polls. If it dropped the records, OnRevoke could run while
// they are still being processed.
type poller struct {
	deliveryDefaults
	consumer *Consumer
	wake     wait.Signal   // signals a waiting Poll that records may be available
	ended    chan struct{} // closed when workers are to stop waiting for held records

	mu       sync.Mutex
	polls    uint64       // incremented when Poll begins and returns, so it is odd during a Poll
	returned time.Time    // when the last Poll returned
	ready    []*offer     // partitions with records for the next Poll, longest waiting first
	held     []*offer     // partitions whose records the application holds
	refills  int          // number of workers that are looking for their next buffered batch
	meter    *meter.Meter // nil if load is not measured
	holding  meter.Span   // measures how long the application holds the polled records

	releaseCheck offsetstore.ReleaseCheck // for the held records; usually nil
	failed       bool                     // such a check has failed, so Poll returns no more records
}

// An offer makes one partition's records available to Poll. It is guarded by
// poller.mu.
type offer struct {
	*sink
	poller *poller
	worker *partition.Worker

	givenBack []Message
	// batch is the fetched batch, or nil outside Dispatch. Poll takes records
	// from it only when givenBack is empty.
	batch  *fetch.Batch
	held   []Message // records of the last Poll, copied so that the application cannot change them
	backup *copier   // owns the memory of the messages in held
	// withdrawn is true if Poll may take no more records. The worker then waits
	// until the application releases its records.
	withdrawn bool
	refilling bool          // the worker is looking for its next buffered batch
	listed    bool          // the offer is in poller.ready
	done      chan struct{} // tells the worker that the application has released its last records
}

func newPoller(c *Consumer) *poller {
	return &poller{consumer: c, wake: wait.NewSignal(), ended: make(chan struct{})}
}

// inPollLocked reports whether a call of Poll is running.
func (p *poller) inPollLocked() bool { return p.polls%2 == 1 }

func (*poller) properties() deliveryProperties { return deliveryProperties{polled: true} }

func (p *poller) bind(m *member) {
	if m.load.meter == nil {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.meter = m.load.meter
}

func (p *poller) dispatcher(s *sink, w *partition.Worker) partition.Dispatcher {
	return &offer{sink: s, poller: p, worker: w, done: make(chan struct{}, 1)}
}

func (p *poller) late(e HandlerCancelled) Event {
	p.mu.Lock()
	defer p.mu.Unlock()
	return PollerSlow{Partition: e.Partition, Offset: e.Offset, After: e.After, Held: time.Since(p.returned)}
}

// isInUse reports whether the application polls, holds records, or has just
// polled.
func (p *poller) isInUse() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inPollLocked() || len(p.held) > 0 || time.Since(p.returned) < time.Second
}

var errStillHeld = errors.New("consumer: CloseTimeout passed while the application held records from Poll; " +
	"poll until ErrNotRunning, or call Processed or GiveBack before Close")

func (p *poller) end(m *member) error {
	if m.moved() {
		return nil // the next member uses the poller too
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.ended)
	if len(p.held) > 0 {
		return errors.Join(ErrUnclean, errStillHeld)
	}
	return nil
}

// poll implements [Consumer.Poll].
func (p *poller) poll(ctx context.Context, limit int) ([]*Batch, error) {
	p.mu.Lock()
	if p.inPollLocked() {
		p.mu.Unlock()
		return nil, ErrPolling
	}

	// Polling again marks the records of the previous Poll as processed.
	p.polls++
	p.releaseLocked(true)
	p.mu.Unlock()

	batches, err := p.await(ctx, limit)

	p.mu.Lock()
	p.polls++
	p.returned = time.Now()
	p.mu.Unlock()
	return batches, err
}

// await waits for records and takes them. Even if ctx has ended, it waits for
// workers that are looking for their next batch. Those workers do not block,
// and returning early would miss their buffered records.
func (p *poller) await(ctx context.Context, limit int) ([]*Batch, error) {
	for {
		p.mu.Lock()
		taken := p.takeLocked(limit)
		refilling := p.refills > 0
		p.mu.Unlock()

		if len(taken) > 0 {
			batches := p.deliver(taken)
			if batches != nil {
				return batches, nil
			}
			continue
		}

		// While a worker refills, ignore ctx: a nil channel is never ready.
		done := ctx.Done()
		if refilling {
			done = nil
		} else if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		select {
		case <-p.wake:
		case <-done:
		case <-p.consumer.ended:
			return nil, p.consumer.endedBy()
		}
	}
}

// deliver builds the batches that Poll returns. It calls interceptors without
// holding the lock. If an interceptor stops a partition, deliver marks all of
// the records as not processed.
func (p *poller) deliver(taken []*offer) (batches []*Batch) {
	ok := true
	copies := make([][]Message, len(taken))
	for i, offered := range taken {
		// Records that were given back have already passed the interceptors.
		if first := offered.held[0].retries == 0; first && !offered.intercept(offered.held) {
			ok = false
		}

		// The application may modify its batch, so GiveBack needs a copy.
		batches = append(batches, newBatch(offered.held))
		offered.backup = newCopier(len(offered.held))
		copies[i] = offered.backup.copy(offered.held)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for i, o := range taken {
		o.held = copies[i]
	}
	if !ok {
		p.releaseLocked(false)
		return nil
	}

	// Poll has no handler to time, so the load is how long the application
	// holds the records.
	if p.meter != nil {
		parts := make([]meter.Part, len(taken))
		for i, o := range taken {
			parts[i] = meter.Part{Account: o.Account, Records: len(o.held)}
		}
		p.meter.BeginPoll(&p.holding, parts)
	}
	return batches
}

// takeLocked reserves up to limit records for the application. It returns the
// [offer] of each partition that supplied records.
func (p *poller) takeLocked(limit int) []*offer {
	picked := p.pickLocked(limit)
	counts := shareOut(limit, picked)

	for i, offered := range picked {
		// Records that were given back precede the rest of the batch.
		if count := counts[i]; len(offered.givenBack) > 0 {
			offered.held = offered.givenBack[:count:count]
			offered.givenBack = offered.givenBack[count:]
			place := offered.sharedPlace()
			for i := range offered.held {
				offered.held[i].Place = place
			}
		} else {
			offered.held = offered.read(offered.batch, count)
		}

		offered.Progress.BeginBatch(offered.held[0].offset, offered.held[len(offered.held)-1].offset)
		p.held = append(p.held, offered)

		// A partition with records left goes to the end of the ready list.
		offered.listLocked()
	}
	return picked
}

// pickLocked removes up to limit offers from the ready list.
func (p *poller) pickLocked(limit int) (picked []*offer) {
	for len(p.ready) > 0 && len(picked) < limit && !p.failed {
		offered := p.ready[0]
		p.ready[0] = nil
		p.ready = p.ready[1:]
		offered.listed = false
		if !offered.Stopped() { // skip a stopped partition; its worker is about to call withdraw
			picked = append(picked, offered)
		}
	}
	return picked
}

// shareOut divides the record limit evenly among the partitions, but gives no
// partition more records than it has available. len(offers) must not exceed
// limit, so that each gets at least one record.
func shareOut(limit int, offers []*offer) []int {
	counts := make([]int, len(offers))

	// Each pass divides what is left among the partitions that have more
	// records.
	for unfilled := len(offers); unfilled > 0 && limit > 0; {
		share := max(1, limit/unfilled)
		unfilled = 0
		for i, o := range offers {
			n := min(share, limit, o.available()-counts[i])
			counts[i] += n
			limit -= n
			if counts[i] < o.available() {
				unfilled++
			}
		}
	}
	return counts
}

// release implements Processed and GiveBack.
func (p *poller) release(processed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.inPollLocked() {
		p.releaseLocked(processed)
	}
}

// releaseLocked takes back all records that the application holds.
func (p *poller) releaseLocked(processed bool) {
	if p.releaseCheck != nil {
		processed = p.checkReleaseLocked(processed)
	}
	if p.holding.InFlight() {
		p.meter.EndPoll(&p.holding, processed)
	}

	for i, offered := range p.held {
		held := offered.held
		offered.held = nil
		p.held[i] = nil
		offered.Progress.Idle()
		switch {
		case processed:
			offered.finish(held[0].offset, held[len(held)-1].offset+1)
			offered.recordHandled.set()
		case !offered.withdrawn && !offered.Repositioned():
			// These are new copies, because held's memory returns to its pool
			// below.
			again := offered.cloneForRetry(held)
			offered.givenBack = slices.Concat(again, offered.givenBack)
			offered.listLocked()
		}

		if offered.backup != nil {
			offered.backup.release()
			offered.backup = nil
		}

		// Let the worker go on. A Poll that finds no records waits until the
		// worker has offered another batch or has become idle.
		if offered.withdrawn || offered.available() == 0 {
			offered.refilling = true
			p.refills++
			offered.done <- struct{}{}
		}
	}
	p.held = p.held[:0]
}

// Dispatch makes a batch available to Poll, and returns when all its records
// are processed. If the worker is stopped, or Seek repositions its partition,
// Dispatch returns as soon as the application holds none of the records.
func (o *offer) Dispatch(fetched *fetch.Batch) bool {
	o.poller.mu.Lock()
	o.batch = fetched
	o.refilledLocked()
	o.listLocked()
	o.poller.mu.Unlock()

	for {
		select {
		case <-o.done:
			return !o.Stopped()
		case <-o.Changes():
			if o.Repositioned() {
				o.withdraw()
				return !o.Stopped()
			}
		case <-o.Reading.Done():
			o.withdraw()
			return false
		}
	}
}

// withdraw stops Poll from returning more of the batch's records. It then waits
// until the application releases the records that it holds.
func (o *offer) withdraw() {
	shared := o.poller
	shared.mu.Lock()
	o.dropLocked()
	o.withdrawn = true
	held := len(o.held) > 0
	shared.mu.Unlock()

	// After a move to another cluster, the poller may never be ended. So watch
	// for the consumer's end too.
	if held {
		select {
		case <-o.done:
		case <-shared.ended:
		case <-shared.consumer.ended:
		}
	}

	// The application may have finished the batch concurrently. Discard that
	// signal, or the next Dispatch would return at once.
	shared.mu.Lock()
	defer shared.mu.Unlock()
	select {
	case <-o.done:
	default:
	}
	o.withdrawn = false
}

func (o *offer) Idle() {
	o.poller.mu.Lock()
	defer o.poller.mu.Unlock()
	o.refilledLocked()
}

func (o *offer) Changed() {
	o.poller.mu.Lock()
	defer o.poller.mu.Unlock()
	if o.Repositioned() {
		o.dropLocked()
		return
	}

	// After a pause or a resume, let listLocked decide anew.
	o.unlistLocked()
	o.listLocked()
}

func (*offer) QueuesWhilePaused() bool { return true }

// Oldest returns the partition's oldest record in flight. Between two calls of
// Poll, a record counts as in flight if it is held or ready to be polled. Each
// Poll counts as a new attempt.
func (o *offer) Oldest() partition.Call {
	p := o.poller
	p.mu.Lock()
	call := partition.Call{Offset: none, Attempt: p.polls}
	waits := !p.inPollLocked() && (len(o.held) > 0 || o.listed)
	p.mu.Unlock()

	if waits {
		call.Offset = o.Progress.InFlight()
		if call.Offset == none {
			// No record is held, so the oldest is the one that waits to be
			// polled.
			call.Offset = max(0, o.worker.Stats().Position)
		}
	}
	return call
}

// available returns how many records Poll can take without waiting.
func (o *offer) available() int {
	if len(o.givenBack) > 0 || o.batch == nil {
		return len(o.givenBack)
	}
	return o.batch.Len()
}

// listLocked adds o to the poller's ready list, if o has records that Poll may
// return.
func (o *offer) listLocked() {
	if !o.listed && !o.withdrawn && o.available() > 0 && !o.Paused() && !o.Repositioned() {
		o.listed = true
		o.poller.ready = append(o.poller.ready, o)
		o.poller.wake.Notify()
	}
}

func (o *offer) unlistLocked() {
	if o.listed {
		o.listed = false
		i := slices.Index(o.poller.ready, o)
		o.poller.ready = slices.Delete(o.poller.ready, i, i+1)
	}
}

// dropLocked forgets the records that Poll has not taken.
func (o *offer) dropLocked() {
	o.unlistLocked()
	o.givenBack = nil
	o.batch = nil
}

// refilledLocked ends Poll's wait for this worker to find its next batch.
func (o *offer) refilledLocked() {
	if o.refilling {
		o.refilling = false
		o.poller.refills--
		o.poller.wake.Notify()
	}
}
