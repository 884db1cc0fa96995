package pool

import (
	"time"

	"github.com/assignkit/assignkit/consumer/internal/process"
)

// A Call is one attempt to handle a record. It is in flight until its handler
// returns. If the handler calls Defer, the call stays in flight until its
// acknowledgement has been processed as well.
type Call struct {
	queue     *Queue
	task      *task      // nil once the call has ended
	link      link[Call] // in Queue.inFlight
	began     time.Time
	took      time.Duration // by a handler that returned nil; only the worker uses it
	goroutine string        // id of the worker goroutine that is running the call, if any
	turn      *process.Turn // of that goroutine

	returned, deferred, acknowledged bool
	err                              error

	repeat    bool        // a seek has requested redelivery of the record
	expiry    *time.Timer // limits the wait for the acknowledgement after a seek
	expiresAt time.Time
	expired   bool // the acknowledgement is no longer awaited
}

// Succeeded notes that the handler has returned nil, and yields the processor
// if the worker's turn is over. Only [Job.Handle] may call it.
func (c *Call) Succeeded() {
	c.took = time.Since(c.began)
	c.turn.YieldIfOver(1)
}

// Defer keeps the call in flight until Acknowledge. It returns false if the
// handler has already returned.
func (c *Call) Defer() bool {
	c.queue.pool.mu.Lock()
	defer c.queue.pool.mu.Unlock()
	c.deferred = c.deferred || !c.returned
	return !c.returned
}

// Acknowledge sets the result of a deferred call, unless the call has ended. It
// returns false if the call was already acknowledged. It never runs the
// application's code.
func (c *Call) Acknowledge(err error) bool {
	q := c.queue
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	if c.acknowledged {
		return false
	}
	c.acknowledged = true
	if c.task == nil || c.err != nil { // the call has ended, or the handler failed
		return true
	}

	c.err = err
	switch {
	case !c.returned: // c.run will end the call when the handler returns
	case err != nil:
		q.rejected = append(q.rejected, c)
		q.enlist()
	default:
		c.conclude(Finish, 0)
	}

	q.pool.wake()
	return true
}

// run calls the handler, or handles a failed acknowledgement. The caller must
// hold the pool's lock.
func (c *Call) run() {
	q, job := c.queue, c.task.Job
	if !c.returned {
		var err error
		q.pool.unlocked(func() { err = job.Handle(c) })
		c.returned = true
		if err != nil {
			c.err = err
		} else if c.deferred && !c.acknowledged && !c.expired {
			return
		}
	}

	verdict, delay := Finish, time.Duration(0)
	if err := c.err; err != nil {
		repeated, skipped := c.repeat, c.task.skipped
		q.pool.unlocked(func() { verdict, delay = job.Failed(err, repeated, skipped) })
	}
	c.conclude(verdict, delay)
}

// conclude ends the call. It finishes, retries or leaves the record according
// to v, unless a seek overrides v. The caller must find a worker for any task
// that becomes ready.
func (c *Call) conclude(v Verdict, delay time.Duration) {
	q := c.queue
	t := c.end()
	switch {
	case t.skipped:
		q.release(t)
	case c.repeat:
		q.retry(t, max(delay, q.opts.RepeatAfter))
	case v == Finish:
		// Giving up on a record after retries counts as a success here. If it
		// did not, bad records could keep the queue throttled as if in an
		// outage.
		if c.err == nil || t.failed {
			q.noteSuccess()
		}
		if c.err == nil {
			q.opts.Succeeded()
		}
		t.Job.Finished()
		q.release(t)
	case v == Retry:
		q.noteFailure(t)
		q.retry(t, delay)
	case v == Postpone:
		q.retry(t, delay)
	}
}

// end removes the call from the in-flight list, and returns its task. It clears
// the pointers between call and task, so that an application that keeps a
// message does not keep other records in memory.
func (c *Call) end() (t *task) {
	q := c.queue
	q.inFlight.remove(&c.link)
	q.reportInFlight()
	q.notify()
	if c.expiry != nil {
		c.expiry.Stop()
	}
	t, c.task = c.task, nil
	t.call = nil
	return t
}
