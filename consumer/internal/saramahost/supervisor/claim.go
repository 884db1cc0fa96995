package supervisor

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// A claim is the goroutine that calls ConsumeClaim for one partition in one
// session.
type claim struct {
	session  *groupSession
	feed     *feed
	ctx      context.Context
	cancel   context.CancelFunc
	returned chan struct{} // closed with Supervisor.mu held, after the last ConsumeClaim call has returned

	abandoned bool // guarded by Supervisor.mu
	// offset of the last failed record; cleared when ConsumeClaim receives a
	// later record
	failedAt atomic.Pointer[int64]
}

// startClaimsLocked starts ConsumeClaim for each partition that has no claim
// yet. It does nothing before Setup succeeds or after the session ends.
func (s *groupSession) startClaimsLocked() {
	if !s.open || s.over.Err() != nil {
		return
	}
	for p, f := range s.parent.feeds {
		if f.session != s || f.leaving || f.claim != nil && f.claim.session == s {
			continue
		}

		c := &claim{session: s, feed: f, returned: make(chan struct{})}
		c.ctx, c.cancel = context.WithCancel(s.Context())
		f.claim = c
		s.running++
		first := c.newAttemptLocked()
		before := s.parent.abandoned[p]
		s.claiming.Go(func() { c.run(first, before) })
	}
}

// run is the claim's goroutine. If the partition's previous claim timed out and
// is still running, run first waits for that claim to end.
func (c *claim) run(first *attempt, before *claim) {
	defer c.finish()
	if before != nil {
		select {
		case <-before.returned:
		case <-c.ctx.Done():
			return
		}
	}

	c.supervise(first)
}

func (c *claim) finish() {
	session, parent := c.session, c.session.parent
	c.cancel()
	parent.member.Problems.Clear(c)

	parent.mu.Lock()
	defer parent.mu.Unlock()
	close(c.returned)
	session.running--

	if !c.abandoned {
		return
	}
	if parent.abandoned[c.feed.At] == c {
		delete(parent.abandoned, c.feed.At)
	}
	parent.member.Returned(c.feed.At)
	if session.ending {
		session.windDownLocked()
	}
}

// supervise calls ConsumeClaim repeatedly, until the claim ends or the failure
// policy gives up.
func (c *claim) supervise(call *attempt) {
	parent := c.session.parent
	feed := c.feed
	member := &c.session.parent.member

	for tries := 1; ; {
		marked := feed.Marked().Offset
		offers := feed.offers.Load()
		recovered := time.AfterFunc(member.FailingTime, func() {
			switch w := member.Table.Worker(feed.At); {
			case feed.offers.Load() != offers: // Dispatcher.offer decides when the claim has recovered
			case w != nil && w.Paused():
				member.Problems.Pause(c)
			default: // a failed claim counts as recovered if it was sent no new records
				member.Problems.Clear(c)
			}
		})

		err := member.Enter(func() error { return parent.opts.Handler.ConsumeClaim(claimSession{c.session, c}, call) })
		recovered.Stop()
		feed.timer.drop() // the wait for a retry is no handler time

		ended := c.ctx.Err() != nil || member.RunContext.Err() != nil
		call.cancel()
		failure := Failure{feed.At, feed.lastTaken(), err}
		if ended {
			member.FailedLate(failure)
			return
		}

		// Returning before the claim has ended is a failure even without an
		// error. A call that has moved the mark starts the count of tries
		// again.
		if err == nil {
			failure.Err = sarama.ErrSessionConsumeClaimExited
		}
		if feed.Marked().Offset != marked {
			tries = 1
		}
		c.failedAt.Store(&failure.Offset)
		again := member.Retry(c.ctx, c, failure, &tries)
		if !again {
			return
		}

		parent.mu.Lock()
		call = c.newAttemptLocked()
		parent.mu.Unlock()
	}
}

// An attempt is one call of ConsumeClaim. It implements the
// sarama.ConsumerGroupClaim that the call receives.
type attempt struct {
	claim      *claim
	ctx        context.Context // the messages channel is closed when ctx ends
	cancel     context.CancelFunc
	initial    int64
	messages   chan *sarama.ConsumerMessage
	firstFetch sync.Once

	// feed.handing guards these fields.
	firstTook time.Time
	lasting   bool // the call has taken records for FailingTime
}

// took notes that the call has received a record. See [Member.Handled].
func (a *attempt) took(m *Member) {
	if a.firstTook.IsZero() {
		a.firstTook = time.Now()
	}
	a.lasting = a.lasting || time.Since(a.firstTook) >= m.FailingTime
	if a.lasting {
		m.Handled()
	}
}

// newAttemptLocked prepares a new ConsumeClaim call, which receives the
// partition's records from the marked offset on. The previous call must have
// ended.
func (c *claim) newAttemptLocked() *attempt {
	f := c.feed
	a := &attempt{claim: c, initial: f.moveToMark(&c.session.parent.member)}
	a.messages = make(chan *sarama.ConsumerMessage)
	a.ctx, a.cancel = context.WithCancel(c.ctx)

	context.AfterFunc(a.ctx, func() {
		f.handing.Lock()
		defer f.handing.Unlock()
		close(a.messages)
	})

	f.attempt.Store(a)
	f.attempted.Notify()
	return a
}

func (a *attempt) Topic() string                            { return a.claim.feed.At.Topic }
func (a *attempt) Partition() int32                         { return a.claim.feed.At.Partition }
func (a *attempt) InitialOffset() int64                     { return a.initial }
func (a *attempt) Messages() <-chan *sarama.ConsumerMessage { return a.messages }

// HighWaterMarkOffset waits for the first fetch, because Sarama handlers expect
// the high watermark to be known when ConsumeClaim is called.
func (a *attempt) HighWaterMarkOffset() int64 {
	a.firstFetch.Do(func() {
		ctx, cancel := context.WithTimeout(a.ctx, topics.RequestTimeout)
		defer cancel()
		wait.Until(ctx, func() bool { return a.fetchedEnd() >= 0 })
	})
	return max(a.claim.feed.highWater.Load(), a.fetchedEnd())
}

// fetchedEnd returns the log end offset from the last fetch, or -1 if unknown.
func (a *attempt) fetchedEnd() int64 {
	if w := a.claim.session.parent.member.Table.Worker(a.claim.feed.At); w != nil {
		if f := w.Fetch.Load(); f != nil {
			return f.State().End
		}
	}
	return none
}
