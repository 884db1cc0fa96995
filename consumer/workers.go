package consumer

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/pool"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
)

// workerDelivery calls a handler on a pool of [Config.Workers] goroutines.
type workerDelivery struct{ handlerDelivery }

// workersTo returns the delivery for [Config.Workers]. All partitions share one
// pool, in which each has its own queue.
func workersTo(h Handler, cfg *Config) workerDelivery {
	shared := pool.New(cfg.Workers, cfg.halfBuffer())
	newDispatcher := func(s *sink) partition.Dispatcher {
		d := &workerDispatcher{
			sink: s, handle: h, ledger: finished.NewLedger(s.Progress.Advance), failing: map[*job]bool{},
		}
		d.queue = shared.NewQueue(pool.Options{
			MaxRecords: cfg.Parallel.MaxPending, MaxBytes: cmp.Or(cfg.PartitionBuffer, fetch.DefaultPartitionBuffer),
			AckTimeout: cfg.RevokeTimeout, RepeatAfter: cfg.Failure.Backoff,
			Handlers: s.Handlers, InFlight: s.Progress.BeginBatch, Probing: s.logProbing,
			Succeeded: s.recordHandled.set,
			Open:      func() bool { return s.reading() && !s.Interrupted() },
		})
		return d
	}
	return workerDelivery{handlerDelivery{newDispatcher: newDispatcher}}
}

func (workerDelivery) properties() deliveryProperties { return deliveryProperties{parallel: true} }

func (r *runner) logProbing(probing bool) {
	if probing {
		r.logRepeated(slog.LevelWarn, "handler calls keep failing; probing with a few calls until one succeeds")
	} else {
		r.logRepeated(slog.LevelInfo, "probing ended; handler calls resume")
	}
}

// A workerDispatcher is a [partition.ParallelDispatcher]. It gives a partition's
// records to the pool.
type workerDispatcher struct {
	*sink
	handle   Handler
	queue    *pool.Queue
	ledger   *finished.Ledger
	blockage blockage

	mu      sync.Mutex
	failing map[*job]bool // jobs whose last attempt has failed; false if a pause has followed it
}

func (d *workerDispatcher) Ledger() *finished.Ledger { return d.ledger }

// Dispatch queues the next records for the pool, once the queue has room.
func (d *workerDispatcher) Dispatch(fetched *fetch.Batch) bool {
	hasRoom := d.await(d.queue.HasRoom)
	if !hasRoom {
		return d.reading()
	}

	// The application's code may be slow, so a record does not wait while that
	// runs for later ones.
	singly := d.cfg.Parallel.Key != nil || d.hasInterceptors()
	ok, more := true, true
	d.queue.Add(func() (record pool.Record, found bool) {
		if more {
			record, ok = d.readRecord(fetched)
			more = !singly && fetched.Len() > 0
		}
		return record, record.Job != nil
	})
	return ok
}

// readRecord makes a job of the next fetched record. The result has no job if
// the record must not be queued. ok is false if the partition must stop.
func (d *workerDispatcher) readRecord(fetched *fetch.Batch) (_ pool.Record, ok bool) {
	work := &job{workerDispatcher: d, attempt: 1}
	messages := d.readInto(work.original[:], fetched)
	original := &messages[0]
	ticket, unfinished := d.ledger.Add(original.offset, fetched.LeaderEpoch)
	if !unfinished {
		// An earlier owner has finished this record, and said so in its commit.
		return pool.Record{}, true
	}
	work.ticket = ticket
	if !d.intercept(messages) {
		return pool.Record{}, false
	}

	// Copying the record also lets the fetch response be garbage collected
	// while the record waits.
	msg := *original
	original.detach()

	// If Parallel.Key fails, the job is queued only if the failure
	// policy can skip or dead-letter it.
	key, err := d.cfg.Parallel.keyOf(d.sink, msg)
	if err != nil {
		work.keyErr = Permanent(fmt.Errorf("Parallel.Key: %w", err))
		if !d.cfg.Failure.canSkip() { // stop at once, so that no later record overtakes this one
			d.failRun(d.handlerError(work.keyErr, messages), 1)
			return pool.Record{}, false
		}
	}

	return pool.Record{Offset: original.offset, Key: key, Bytes: int64(original.size()), Job: work}, true
}

// await blocks until reached() returns true. await returns false if the
// partition is stopped, or repositioned by Seek, before then.
func (d *workerDispatcher) await(reached func() bool) bool {
	for d.reading() && !d.Repositioned() {
		if reached() {
			return true
		}
		select {
		case <-d.queue.Changes():
		case <-d.Changes():
		case <-d.Reading.Done():
		}
	}
	return false
}

func (d *workerDispatcher) Flush() { d.await(func() bool { return d.ledger.Pending() == 0 }) }

// Absorb lets the queue apply a seek by skipping or repeating records, which
// saves fetching them again. See [partition.ParallelDispatcher].
func (d *workerDispatcher) Absorb(to callbacks.Start, by *partition.Seeker, later func()) (bool, func() error) {
	pending := d.Target()
	seek := pool.Seek{Offset: offsetOf(&to), Pending: pending != nil, PendingOffset: offsetOf(pending), Later: later}
	if by != nil {
		seek.ByRecord = true
		seek.Record = by.Offset
	}

	// During a revocation, a seek must not skip records. The latest offset is
	// not known yet, but the queue must see that it lies ahead.
	seek.Revoking = d.Stopped()
	if seek.Revoking && to.From == callbacks.FromLatest {
		seek.Offset = math.MaxInt64
	}

	result := d.queue.Seek(seek)
	return !result.Reposition, func() error { return d.reportSeek(seek, result) }
}

// reportSeek logs a result that may surprise the caller, or returns it as an
// error.
func (d *workerDispatcher) reportSeek(seek pool.Seek, result pool.SeekResult) error {
	switch {
	case result.Refused:
		return partition.RefusedSeek(d.At)
	case result.Ignored && seek.ByRecord:
		return partition.StaleSeek(d.At, "this message's record is already finished or skipped")
	case result.Ignored:
		d.logRepeated(slog.LevelWarn, "seek ignored; another seek has skipped the handler's record",
			"partition", name(d.At))
	case result.Skipped > 0:
		d.log.Warn("seek skipped unfinished records", "partition", name(d.At), "records", result.Skipped)
	case result.Kept && !seek.ByRecord:
		d.logRepeated(slog.LevelWarn, "seek counts as a handler's; earlier unfinished records are not skipped",
			"partition", name(d.At), "first_unfinished", d.Progress.Committable())
	}
	return nil
}

// offsetOf returns a seek's target offset. It returns [none] if seek is nil or
// does not specify an offset.
func offsetOf(seek *callbacks.Start) int64 {
	if seek == nil || seek.From != callbacks.FromOffset {
		return none
	}
	return seek.Offset
}

// Drain waits for the records in flight, and drops the queued ones.
func (d *workerDispatcher) Drain() {
	ctx := d.Handlers
	if seek := d.Target(); seek != nil {
		// Limit the wait, as a deferred record may never be acknowledged. Wait
		// only briefly if the seek skips the unfinished records anyway.
		timeout := d.cfg.RevokeTimeout
		if seek.From == callbacks.FromLatest || offsetOf(seek) >= max(0, d.Progress.Delivered()) {
			timeout = min(timeout, shutdown.Grace)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	unacknowledged := d.queue.Drain(ctx.Done())
	if unacknowledged > 0 {
		d.log.Warn("deferred records were not acknowledged in time; they count as not processed",
			"partition", name(d.At), "records", unacknowledged, "cause", context.Cause(ctx))
	}
	d.clearProblems()
}

func (d *workerDispatcher) Changed() {
	if d.Paused() {
		d.pauseProblems()
	}
	d.queue.Wake()
}

// pauseProblems marks the failing jobs as paused, as they are not retried
// during a pause.
func (d *workerDispatcher) pauseProblems() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for j := range d.failing {
		d.failing[j] = false
		d.problems.Pause(j)
	}
	d.problems.Clear(&d.blockage)
}

func (d *workerDispatcher) clearProblems() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for j := range d.failing {
		d.problems.Clear(j)
	}
	clear(d.failing)
	d.problems.Clear(&d.blockage)
}

func (d *workerDispatcher) Oldest() partition.Call {
	call := d.sink.Oldest()
	call.Began = d.queue.Began()
	return call
}

// A job implements [pool.Job]. It is the work of handling one record.
type job struct {
	*workerDispatcher
	original [1]Message // a private copy of the job's single record
	ticket   finished.Ticket
	keyErr   error // the failure of Parallel.Key, which takes the place of the handler's result
	called   bool
	attempt  int  // attempt number, not counting calls postponed by NotBefore
	finished bool // guarded by the dispatcher's lock
}

// Handle calls the handler with a new copy of the message. A late
// acknowledgement from an earlier attempt therefore cannot complete the current
// attempt.
func (j *job) Handle(call *pool.Call) error {
	if j.keyErr != nil {
		return j.keyErr
	}

	// For a retry, the load meter adds the time but does not count another
	// record.
	records := 1
	if j.called {
		j.original[0].retries++
		records = 0
	}
	j.called = true

	// One allocation holds the message and its Place. It is apart from the job,
	// as the application may keep it.
	own := &struct {
		msg   Message
		place Place
	}{j.original[0], j.ownPlace()}
	msg := &own.msg
	msg.detach()
	msg.Place = &own.place
	msg.lease.call = call // for Message.Defer

	if j.Account != nil {
		timing := j.Account.BeginCall()
		defer timing.End(records)
	}

	err := enterRecord(j.sink, j.handle, msg)
	if err == nil {
		call.Succeeded()
	}
	return err
}

// Failed applies the failure policy, like one iteration of [sink.retry].
func (j *job) Failed(err error, repeated, skipped bool) (pool.Verdict, time.Duration) {
	next, delay := j.next(err, j.attempt, j.cfg.Failure.Retries)

	// A seek that the queue has absorbed does not reposition the partition, so
	// sink.next does not know of it.
	if next != stepStop && (skipped || repeated && announcesSeek(err)) {
		next = stepObsolete
	}

	switch next {
	case stepLeave, stepObsolete:
		return pool.Leave, 0
	case stepPostpone:
		j.setProblem(nil)
		return pool.Postpone, delay
	case stepRetry:
		j.setProblem(err)
		j.failed(j.handlerError(err, j.original[:]), j.attempt, "retry")
		j.attempt++
		return pool.Retry, delay
	case stepStop:
		j.failRun(j.handlerError(err, j.original[:]), j.attempt)
	case stepGiveUp:
		processed := j.giveUp(err, j.attempt, j.original[:])
		if processed {
			return pool.Finish, 0
		}
	}

	// The record stays unprocessed, so stop the partition before a later record
	// with its key can start.
	j.Stop()
	return pool.Leave, 0
}

// Finished marks the record as processed. If a seek skipped the record, its
// handler may still be running.
func (j *job) Finished() {
	j.ledger.Finish(j.ticket)

	j.mu.Lock()
	defer j.mu.Unlock()
	j.finished = true
	if _, failed := j.failing[j]; failed {
		delete(j.failing, j)
		j.problems.Clear(j)
	}
}

// setProblem records the job's failure for Ready to report, or clears it if err
// is nil. The message omits the offset, so that Ready lists a common cause only
// once.
func (j *job) setProblem(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err == nil {
		delete(j.failing, j)
		j.problems.Clear(j)
	} else if !j.finished {
		// A seek can finish a job whose handler still runs. Nothing would clear
		// a problem that was set after that.
		j.failing[j] = !j.Paused()
		j.problems.SetFailure(j, min(j.cfg.StuckAfter, failingTime), retryProblem{
			err: fmt.Errorf("consumer: retrying without success: handling %s: %w",
				name(j.At), readiness.Redact(err)),
			failure: j.handlerError(err, j.original[:]),
		})
		if !j.failing[j] {
			j.problems.Pause(j)
		}
	}
}
