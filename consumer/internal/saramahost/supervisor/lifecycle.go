package supervisor

import (
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// The backoff after a failed Setup doubles from retryFirst up to retryMost.
const retryFirst, retryMost = 100 * time.Millisecond, 10 * time.Second

// supervise runs the handler's sessions until shutdown.
func (r *Supervisor) supervise() {
	m := &r.member
	// Only Renew sets began before this point. The handler has then had a
	// session on the previous member, so Between precedes the first one too.
	var between func()
	if r.began {
		between = r.opts.Between
	}

	for failures := 0; ; between = r.opts.Between {
		s := r.begin()
		if s == nil {
			return
		}
		err := r.runSession(s, between)
		switch {
		case err == nil:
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

// runSession runs and removes a session. It returns Setup's error, unless the
// session had ended before, or OnAssign has received the error.
func (r *Supervisor) runSession(s *groupSession, before func()) error {
	m := &r.member
	err := s.run(before)

	if s.cleanupErr != nil {
		s.cleanupErr = fmt.Errorf("consumer: Cleanup: %w", s.cleanupErr)
	}
	switch {
	case err == nil:
	case s.interrupted:
		m.Log.Warn("Setup failed after its session had ended", "error", err)
		err = nil
	default:
		err = errors.Join(fmt.Errorf("consumer: Setup: %w", err), s.cleanupErr)
		s.cleanupErr = nil
		told := s.tellAssign(err)
		if told {
			err = nil
		}
	}

	awaited := r.finish(s)
	if !awaited && s.cleanupErr != nil {
		m.Log.Error("ending a session failed", "error", s.cleanupErr)
		m.Shutdown.Report(s.cleanupErr)
	}
	return err
}

// begin waits until the member has its assignment, and creates a session for
// those partitions. It returns nil if the member stops first.
func (r *Supervisor) begin() *groupSession {
	ctx := r.member.Shutdown.Handlers
	for ctx.Err() == nil {
		s := r.tryBegin()
		if s != nil {
			return s
		}
		select {
		case <-r.changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// InSession reports whether a session is past Setup, and has not ended.
func (r *Supervisor) InSession() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.session != nil && r.session.open && !r.session.Ended()
}

func (r *Supervisor) tryBegin() *groupSession {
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

	s := r.newSessionLocked()
	r.session = s
	r.began = true
	for _, f := range r.feeds {
		f.session = s
	}
	s.listClaimsLocked()
	return s
}

// finish removes a session. It reports whether a rebalance callback is waiting
// for the session's result.
func (r *Supervisor) finish(s *groupSession) (awaited bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.session = nil
	s.end(nil)
	close(s.done)
	return s.awaited
}

// run first calls the given function. It then calls Setup, ConsumeClaim for
// each partition, and Cleanup. It returns Setup's error.
func (s *groupSession) run(before func()) error {
	r := s.parent
	go s.interruptSetup()

	err := r.member.Call("Setup", func() error {
		if before != nil {
			before()
		}
		return r.opts.Handler.Setup(s)
	})

	r.mu.Lock()
	s.interrupted = s.Ended()
	s.open = err == nil
	s.startClaimsLocked()
	r.mu.Unlock()

	if err == nil {
		s.tellAssign(nil)
		<-s.over.Done()
	}

	s.end(nil)
	r.mu.Lock() // no claim starts after this
	running := wait.Done(&s.claiming)
	r.mu.Unlock()
	<-running

	s.cleanupErr = r.member.Call("Cleanup", func() error { return r.opts.Handler.Cleanup(s) })
	return err
}

// interruptSetup ends a session that is still in Setup when shutdown begins.
// Such a session has no records to finish.
func (s *groupSession) interruptSetup() {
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
func (s *groupSession) tellAssign(err error) bool {
	r := s.parent
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.setup == nil || r.setup != s.setup {
		return false
	}

	r.setup <- err
	r.setup = nil
	if err != nil {
		r.ready = false
	}
	return true
}
