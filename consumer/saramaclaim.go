package consumer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A saramaClaim is a partition for as long as a handler of Sarama's has it. ConsumeClaim runs in serve, on a goroutine of the claim's. Records
// are brought to it by pump, on the worker's goroutine, once there is one.
type saramaClaim struct {
	run     *saramaRun
	session *saramaSession
	at      strategy.TopicPartition
	initial int64        // offset, or Sarama's name for one
	before  *saramaClaim // of the same partition, that may not have returned; or nil

	ctx      context.Context // ends with the claim
	cancel   context.CancelFunc
	messages chan *sarama.ConsumerMessage
	returned chan struct{} // closed when ConsumeClaim is not called any more
	gone     atomic.Bool   // the partition is not the claim's any more

	taken      atomic.Int64 // offset of the last record that was taken; initial before
	offered    atomic.Int64 // offset of the last record that ConsumeClaim could take
	first      int64        // lowest offset that was offered; for the worker's goroutine
	highWater  atomic.Int64
	offers     atomic.Int64                 // how many records were offered
	failed     atomic.Pointer[HandlerError] // of the last attempt, until a later record is taken
	firstFetch sync.Once
	attempt    atomic.Pointer[saramaAttempt]
	timer      *claimTimer // nil if load is not measured
	handing    sync.Mutex  // held while a record is handed to ConsumeClaim, until it is noted as taken

	mu      sync.Mutex
	pumping bool // the pump closes messages
	closed  bool
}

// A saramaAttempt is one call of ConsumeClaim.
type saramaAttempt struct {
	over     context.Context // ends when it has returned, or with the claim
	end      context.CancelFunc
	replaced chan struct{} // closed when there is another
	initial  int64
}

func newSaramaClaim(s *saramaSession, at strategy.TopicPartition, initial int64, before *saramaClaim) *saramaClaim {
	c := &saramaClaim{run: s.run, session: s, at: at, initial: initial, before: before, messages: make(chan *sarama.ConsumerMessage), returned: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	if s.member.load.meter != nil {
		c.timer = &claimTimer{}
	}
	c.taken.Store(initial)
	c.attempt.Store(c.newAttempt(initial))
	return c
}

func (c *saramaClaim) newAttempt(initial int64) *saramaAttempt {
	a := &saramaAttempt{replaced: make(chan struct{}), initial: initial}
	a.over, a.end = context.WithCancel(c.ctx)
	return a
}

// end has ConsumeClaim return.
func (c *saramaClaim) end() {
	c.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pumping && !c.closed {
		close(c.messages)
	}
	c.closed = true
}

// serve calls ConsumeClaim until the claim ends.
func (c *saramaClaim) serve() {
	defer close(c.returned)
	defer c.session.member.problems.Clear(c)
	if c.before != nil {
		select {
		case <-c.before.returned:
		case <-c.ctx.Done():
			return
		}
	}
	a := c.attempt.Load()
	for tries := 1; ; {
		marked, _ := c.run.marked(c.at)
		offers := c.offers.Load()
		recovered := time.AfterFunc(failingTime, func() {
			if c.offers.Load() == offers { // without records there is nothing to fail at
				c.session.member.problems.Clear(c)
			}
		})
		err := enterCode(func() error {
			return c.run.handler.ConsumeClaim(claimSession{c.session, c}, saramaClaimView{c, a.initial})
		})
		recovered.Stop()
		ended := c.ctx.Err() != nil || c.session.member.runContext.Err() != nil
		a.end()
		if ended {
			c.noteLast(err)
			return
		}
		if err == nil {
			err = sarama.ErrSessionConsumeClaimExited
		}
		now, progressed := c.run.marked(c.at)
		if now != marked {
			tries = 1
		}
		if !c.again(err, &tries) {
			return
		}
		next := c.newAttempt(c.initial)
		if progressed {
			next.initial = now
		}
		c.attempt.Store(next)
		close(a.replaced)
		a = next
	}
}

// noteLast reports the error of a ConsumeClaim whose claim has ended. Shutdown
// returns one that would not have been retried.
func (c *saramaClaim) noteLast(err error) {
	_, postponed := errors.AsType[*NotBeforeError](err)
	if err == nil || postponed || errors.Is(err, context.Canceled) {
		return
	}
	m := c.session.member
	m.log.Warn("ConsumeClaim returned an error after its revocation", "partition", name(c.at), "error", err)
	next, _ := m.cfg.Failure.next(err, 1, m.cfg.Failure.Retries)
	if next != stepRetry && m.shutdown.Handlers.Err() == nil && m.runContext.Err() == nil {
		m.shutdown.Report(&HandlerError{Partition: c.at, Offset: c.taken.Load(), Err: err})
	}
}

// again applies the failure policy to a ConsumeClaim that has failed, and reports
// whether to call it again. Otherwise Run ends, or the claim has.
func (c *saramaClaim) again(err error, tries *int) bool {
	m, failed := c.session.member, &HandlerError{Partition: c.at, Offset: c.lastTaken(), Err: err}
	if errors.Is(err, context.Canceled) || errors.Is(err, sarama.ErrSessionConsumeClaimExited) {
		// ConsumeClaim may watch a context that ends before the claim's.
		if !wait.Sleep(c.ctx, cancelSpread) || m.closing() {
			return false
		}
	}
	c.failed.Store(failed)
	delay, again := m.retryOrStop(c, failed, tries)
	return again && wait.Sleep(c.ctx, delay)
}

// pump brings records to ConsumeClaim until the worker is stopped, and then waits for ConsumeClaim, so that a claim has the bound for draining
// that handlers have. A ConsumeClaim that is called again is given the records from the mark on.
func (c *saramaClaim) pump(d saramaDispatcher, b *fetch.Batch) {
	if !c.beginPump() {
		return
	}
	defer d.Progress.Idle()
	defer func() {
		c.cancel()
		close(c.messages)
		d.Progress.Begin(c.taken.Load())
		<-c.returned
	}()
	messages := d.messages(b)
	if len(messages) == 0 {
		return
	}
	c.first = messages[0].offset
	for {
		a := c.attempt.Load()
		if !c.feed(d, a, messages, b) || !c.awaitNext(d, a) {
			return
		}
		d.Progress.Retry()
		from, ok := c.run.marked(c.at)
		if !ok {
			from = c.first
		}
		if err := d.worker.Reread(from); err != nil {
			d.worker.Fail(err)
			return
		}
		messages, b = nil, nil
	}
}

// beginPump returns false if the claim has ended.
func (c *saramaClaim) beginPump() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pumping = !c.closed
	return c.pumping
}

// feed brings records to an attempt: messages, what is left of b, and what is read after that. It returns true if the attempt is over, and
// false if the worker is to end.
func (c *saramaClaim) feed(d saramaDispatcher, a *saramaAttempt, messages []Message, b *fetch.Batch) bool {
	ctx, cancel := context.WithCancel(d.Reading)
	defer cancel()
	defer context.AfterFunc(a.over, cancel)()
	c.timer.begin(d.watch)
	defer c.timer.end()
	for {
		for i := range messages {
			if d.Progress.Begin(messages[i].offset); d.Interrupted() {
				c.timer.idling()
			}
			if d.Interrupted() && !d.resume(ctx, messages[i].offset) || !c.hand(ctx, &messages[i]) {
				return d.Reading.Err() == nil
			}
		}
		d.Progress.Idle()
		if b == nil || b.Len() == 0 {
			var err error
			b, err = d.worker.Next(ctx)
			if ctx.Err() != nil {
				return d.Reading.Err() == nil
			}
			if err != nil {
				d.worker.Fail(err)
				return false
			}
		}
		c.highWater.Store(max(0, b.HighWatermark))
		if messages = d.messages(b); d.Stopped() {
			return false
		}
	}
}

// hand hands a record to ConsumeClaim. It returns false if ctx ends before it is taken.
func (c *saramaClaim) hand(ctx context.Context, m *Message) bool {
	c.handing.Lock()
	defer c.handing.Unlock()
	c.offered.Store(m.offset)
	c.offers.Add(1)
	select {
	case c.messages <- m.Sarama():
		c.taken.Store(m.offset)
		c.timer.took(m.offset)
		if failed := c.failed.Load(); failed != nil && m.offset > failed.Offset &&
			c.failed.CompareAndSwap(failed, nil) {
			c.session.member.problems.Clear(c)
		}
		return true
	case <-ctx.Done():
		return false
	}
}

// lastTaken returns the offset of the last record that was taken, once the attempt is over: ConsumeClaim may have returned with a record before
// who has handed it over could note that.
func (c *saramaClaim) lastTaken() int64 {
	c.handing.Lock()
	defer c.handing.Unlock()
	return c.taken.Load()
}

// awaitNext waits, after an attempt, for the next one.
func (c *saramaClaim) awaitNext(d saramaDispatcher, a *saramaAttempt) bool {
	d.Progress.Idle()
	select {
	case <-a.replaced:
		return true
	case <-c.ctx.Done():
	case <-d.Reading.Done():
	}
	return false
}

// A saramaClaimView is what one call of ConsumeClaim sees.
type saramaClaimView struct {
	claim   *saramaClaim
	initial int64
}

func (v saramaClaimView) Topic() string                            { return v.claim.at.Topic }
func (v saramaClaimView) Partition() int32                         { return v.claim.at.Partition }
func (v saramaClaimView) InitialOffset() int64                     { return v.initial }
func (v saramaClaimView) Messages() <-chan *sarama.ConsumerMessage { return v.claim.messages }

// HighWaterMarkOffset waits for the first fetch, because with Sarama it is known
// before ConsumeClaim is called.
func (v saramaClaimView) HighWaterMarkOffset() int64 {
	c := v.claim
	c.firstFetch.Do(func() {
		ctx, cancel := context.WithTimeout(c.ctx, topics.RequestTimeout)
		defer cancel()
		wait.Until(ctx, func() bool { return c.fetchedEnd() >= 0 })
	})
	return max(c.highWater.Load(), c.fetchedEnd())
}

// fetchedEnd returns the end of the log as of the last fetch, or none.
func (c *saramaClaim) fetchedEnd() int64 {
	if w := c.session.member.table.Worker(c.at); w != nil {
		if f := w.Fetch.Load(); f != nil {
			return f.State().End
		}
	}
	return none
}
