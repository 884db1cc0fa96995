package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// The backoff after a failed Setup doubles from retryFirst up to retryMost.
const retryFirst, retryMost = 100 * time.Millisecond, 10 * time.Second

// Consume runs one session, and returns the same errors as Sarama's Consume.
// The first result is false if ctx ends before Setup. Calls must not overlap.
func (r *Run) Consume(ctx context.Context, h sarama.ConsumerGroupHandler) (began bool, err error) {
	for {
		s := r.begin(ctx, h)
		if s == nil {
			return false, nil
		}
		if r.refreshMarks(s); s.ctx.Err() != nil {
			r.finish(s)
			continue
		}
		setupErr := s.run(nil)
		if r.member.AutoCommit {
			committing, cancel := context.WithTimeout(r.member.Shutdown.Callbacks, r.member.RevokeTimeout)
			r.commit(committing, nil)
			cancel()
		}
		if r.finish(s); s.cleanupErr != nil {
			r.opts.Report(s.cleanupErr)
		}
		// Back off after a failure. The member does not rejoin between calls,
		// so a caller that retries Consume would otherwise spin.
		if setupErr != nil || errors.Is(context.Cause(s.ctx), sarama.ErrSessionConsumeClaimExited) {
			wait.Sleep(ctx, retryFirst)
		}
		return true, cmp.Or(setupErr, s.cleanupErr, s.panicErr)
	}
}

// supervise runs the handler's sessions until shutdown.
func (r *Run) supervise() {
	m := &r.member
	var between func()
	if r.began {
		between = r.opts.Between
	}
	for failures := 0; ; between = r.opts.Between {
		s := r.begin(m.Shutdown.Handlers, r.opts.Handler)
		if s == nil {
			return
		}
		err := s.run(between)
		if s.cleanupErr != nil {
			s.cleanupErr = fmt.Errorf("consumer: Cleanup: %w", s.cleanupErr)
		}
		if err != nil && !s.interrupted {
			err = errors.Join(fmt.Errorf("consumer: Setup: %w", err), s.cleanupErr)
			s.cleanupErr = nil
		} else if err != nil {
			m.Log.Warn("Setup failed after its session had ended", "error", err)
			err = nil
		}
		told := err != nil && s.tellAssign(err)
		if awaited := r.finish(s); !awaited && s.cleanupErr != nil {
			m.Log.Error("ending a session failed", "error", s.cleanupErr)
			m.Shutdown.Report(s.cleanupErr)
		}
		switch {
		case err == nil || told:
			failures = 0
		case !m.RetryAssign:
			m.Fail(err)
			return
		default:
			failures++
			m.Log.Error("Setup failed; retrying", "error", err)
			over := m.Problems.During(0, err)
			wait.Sleep(m.Shutdown.Handlers, wait.Backoff(retryFirst, retryMost, failures))
			over()
		}
	}
}

// begin waits until the member has its assignment, and creates a session for
// those partitions. It returns nil if ctx ends first.
func (r *Run) begin(ctx context.Context, h sarama.ConsumerGroupHandler) *session {
	for ctx.Err() == nil {
		if s := r.tryBegin(ctx, h); s != nil {
			return s
		}
		select {
		case <-r.changed:
		case <-ctx.Done():
		}
	}
	return nil
}

func (r *Run) tryBegin(ctx context.Context, h sarama.ConsumerGroupHandler) *session {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ready || r.member.Shutdown.HasBegun() {
		return nil
	}
	for _, f := range r.feeds {
		if f.leaving {
			return nil
		}
	}
	s := newSession(ctx, r, h)
	r.session, r.began = s, true
	for _, f := range r.feeds {
		f.session = s
	}
	s.listClaimsLocked()
	return s
}

// finish removes a session. It reports whether a rebalance callback is waiting
// for the session's result.
func (r *Run) finish(s *session) (awaited bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.session = nil
	s.end(nil)
	close(s.done)
	return s.awaited
}

// run first calls the given function. It then calls Setup, ConsumeClaim for
// each partition, and Cleanup. It returns Setup's error.
func (s *session) run(before func()) error {
	r := s.parent
	if r.supervised() {
		go s.interruptSetup()
	}
	err := s.call("Setup", func() error {
		if before != nil {
			before()
		}
		return s.handler.Setup(s)
	})
	r.mu.Lock()
	if s.interrupted = s.ctx.Err() != nil; err == nil {
		s.open = true
		s.startClaimsLocked()
	}
	r.mu.Unlock()
	if err == nil {
		s.tellAssign(nil)
		<-s.over.Done()
	}
	s.identity() // refresh the member id and generation one last time
	s.end(nil)
	r.mu.Lock() // no claim starts after this
	running := wait.Done(&s.claiming)
	r.mu.Unlock()
	<-running
	s.cleanupErr = s.call("Cleanup", func() error { return s.handler.Cleanup(s) })
	return err
}

// call runs f. If f takes too long, the readiness check fails until f returns.
func (s *session) call(name string, f func() error) error {
	m := &s.parent.member
	defer m.Problems.During(m.SlowCall, fmt.Errorf("consumer: %s has not returned", name))()
	return m.Enter(f)
}

// interruptSetup ends a session that is still in Setup when shutdown begins.
// Such a session has no records to finish.
func (s *session) interruptSetup() {
	select {
	case <-s.over.Done():
	case <-s.parent.member.Shutdown.Begun:
		s.parent.mu.Lock()
		defer s.parent.mu.Unlock()
		if !s.open {
			s.end(nil)
		}
	}
}

// tellAssign passes Setup's result to the OnAssign call that caused the
// session. It returns false if that call is no longer waiting.
func (s *session) tellAssign(err error) bool {
	r := s.parent
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.setup == nil || r.setup != s.setup {
		return false
	}
	r.setup <- err
	r.setup, r.ready = nil, r.ready && err == nil
	return true
}

// refreshMarks replaces an earlier session's marked offsets with the committed
// offsets, because Sarama starts each session at the committed offsets. The two
// can differ if the application commits in a transaction, or deliberately
// leaves marked offsets uncommitted.
func (r *Run) refreshMarks(s *session) {
	r.mu.Lock()
	var used []strategy.TopicPartition
	for p, f := range r.feeds {
		if f.used {
			used = append(used, p)
		}
		f.used = true
	}
	r.mu.Unlock()
	for len(used) > 0 && s.ctx.Err() == nil {
		offsets, err := r.member.Table.FetchOffsets(s.ctx, used, partition.PendingInterval)
		if err == nil && len(offsets.Pending) == 0 {
			r.adoptCommitted(s, used, offsets)
			return
		}
		if err != nil && s.ctx.Err() == nil {
			r.opts.Report(fmt.Errorf("fetching committed offsets: %w", err))
			wait.Sleep(s.ctx, time.Second)
		}
	}
}
