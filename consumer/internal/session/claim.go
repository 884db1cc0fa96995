package session

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// A claim is the goroutine that calls ConsumeClaim for one partition in one
// session.
type claim struct {
	session  *session
	feed     *feed
	ctx      context.Context
	cancel   context.CancelFunc
	returned chan struct{} // closed with Run.mu held, after the last ConsumeClaim call has returned

	abandoned bool // guarded by Run.mu
	// offset of the last failed record; cleared when ConsumeClaim receives a
	// later record
	failedAt atomic.Pointer[int64]
}

// startClaimsLocked starts ConsumeClaim for each partition that has no claim
// yet. It does nothing before Setup succeeds or after the session ends.
func (s *session) startClaimsLocked() {
	if !s.open || s.over.Err() != nil {
		return
	}
	for p, f := range s.parent.feeds {
		if f.session != s || f.leaving || f.claim != nil && f.claim.session == s {
			continue
		}
		c := &claim{session: s, feed: f, returned: make(chan struct{})}
		c.ctx, c.cancel = context.WithCancel(s.ctx)
		f.claim = c
		s.running++
		first, before := c.newAttemptLocked(), s.parent.abandoned[p]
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
	if c.session.parent.supervised() {
		c.supervise(first)
	} else if c.ctx.Err() == nil {
		c.consume(first)
	}
}

func (c *claim) finish() {
	s, r := c.session, c.session.parent
	c.cancel()
	r.member.Problems.Clear(c)
	r.mu.Lock()
	defer r.mu.Unlock()
	close(c.returned)
	if s.running--; !c.abandoned {
		return
	}
	if r.abandoned[c.feed.at] == c {
		delete(r.abandoned, c.feed.at)
	}
	if r.member.Returned(c.feed.at); s.ending {
		s.windDownLocked()
	}
}

// consume calls ConsumeClaim once. As in Sarama, the session ends when
// ConsumeClaim returns.
func (c *claim) consume(a *attempt) {
	s, r, p := c.session, c.session.parent, c.feed.at
	err := r.member.Enter(func() error { return s.handler.ConsumeClaim(s, a) })
	if err != nil {
		r.opts.Report(&sarama.ConsumerError{Topic: p.Topic, Partition: p.Partition, Err: err})
	}
	if _, panicked := errors.AsType[*strategy.PanicError](err); panicked || errors.Is(err, guard.ErrExited) {
		r.mu.Lock()
		s.panicErr = err // a panic would crash a Sarama program, so Consume returns it
		r.mu.Unlock()
	} else if c.ctx.Err() != nil {
		return
	}
	s.end(sarama.ErrSessionConsumeClaimExited)
}

// supervise calls ConsumeClaim repeatedly, until the claim ends or the failure
// policy gives up.
func (c *claim) supervise(a *attempt) {
	r, f, m := c.session.parent, c.feed, &c.session.parent.member
	for tries := 1; ; {
		marked, offers := r.markOf(f), f.offers.Load()
		recovered := time.AfterFunc(m.FailingTime, func() {
			if f.offers.Load() == offers { // a failed claim counts as recovered if it was sent no new records
				m.Problems.Clear(c)
			}
		})
		err := m.Enter(func() error { return c.session.handler.ConsumeClaim(claimSession{c.session, c}, a) })
		recovered.Stop()
		ended := c.ctx.Err() != nil || m.RunContext.Err() != nil
		a.cancel()
		failure := Failure{f.at, f.lastTaken(), err}
		if ended {
			m.FailedLate(failure)
			return
		}
		if err == nil {
			failure.Err = sarama.ErrSessionConsumeClaimExited
		}
		if r.markOf(f) != marked {
			tries = 1
		}
		if c.failedAt.Store(&failure.Offset); !m.Retry(c.ctx, c, failure, &tries) {
			return
		}
		r.mu.Lock()
		a = c.newAttemptLocked()
		r.mu.Unlock()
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
}

// newAttemptLocked prepares a new ConsumeClaim call, which receives the
// partition's records from the marked offset on. The previous call must have
// ended.
func (c *claim) newAttemptLocked() *attempt {
	f := c.feed
	a := &attempt{claim: c, initial: f.moveToMarkLocked(&c.session.parent.member)}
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

func (a *attempt) Topic() string                            { return a.claim.feed.at.Topic }
func (a *attempt) Partition() int32                         { return a.claim.feed.at.Partition }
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
	if w := a.claim.session.parent.member.Table.Worker(a.claim.feed.at); w != nil {
		if f := w.Fetch.Load(); f != nil {
			return f.State().End
		}
	}
	return none
}
