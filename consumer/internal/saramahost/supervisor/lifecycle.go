package supervisor

import (
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// The backoff after a failed Setup doubles from retryFirst up to retryMost.
const retryFirst, retryMost = 100 * time.Millisecond, 10 * time.Second

// supervise runs the handler's sessions until shutdown.
func (s *Supervisor) supervise() {
	m := &s.member
	// Only Renew sets began before this point. The handler has then had a
	// session on the previous member, so Between precedes the first one too.
	var between func()
	if s.began {
		between = s.opts.Between
	}

	for failures := 0; ; between = s.opts.Between {
		session := s.begin()
		if session == nil {
			return
		}
		err := s.runSession(session, between)
		switch {
		case err == nil:
			failures = 0
		case !m.RetryAssign:
			m.Fail(err)
			return
		default:
			failures++
			m.Log.Error("Setup failed; retrying", "error", err)
			clearProblem := m.Problems.During(0, fmt.Errorf("consumer: Setup is retried: %w", readiness.Redact(err)))
			wait.Sleep(m.Shutdown.Handlers, wait.Backoff(retryFirst, retryMost, failures))
			clearProblem()
		}
	}
}

// runSession runs and removes a session. It returns Setup's error, unless the
// session had ended before, or OnAssign has received the error.
func (s *Supervisor) runSession(session *groupSession, before func()) error {
	m := &s.member
	err := session.run(before)

	if session.cleanupErr != nil {
		session.cleanupErr = fmt.Errorf("consumer: Cleanup: %w", session.cleanupErr)
	}
	switch {
	case err == nil:
	case session.interrupted:
		m.Log.Warn("Setup failed after its session had ended", "error", err)
		err = nil
	default:
		err = errors.Join(fmt.Errorf("consumer: Setup: %w", err), session.cleanupErr)
		session.cleanupErr = nil
		told := session.tellAssign(err)
		if told {
			err = nil
		}
	}

	awaited := s.finish(session)
	if !awaited && session.cleanupErr != nil {
		m.Log.Error("ending a session failed", "error", session.cleanupErr)
		m.Shutdown.Report(session.cleanupErr)
	}
	return err
}

// begin waits until the member has its assignment, and creates a session for
// those partitions. It returns nil if the member stops first.
func (s *Supervisor) begin() *groupSession {
	ctx := s.member.Shutdown.Handlers
	for ctx.Err() == nil {
		session := s.tryBegin()
		if session != nil {
			return session
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// InSession reports whether a session is past Setup, and has not ended.
func (s *Supervisor) InSession() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.session != nil && s.session.open && !s.session.Ended()
}

func (s *Supervisor) tryBegin() *groupSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ready || s.member.Shutdown.HasBegun() {
		return nil
	}
	for _, f := range s.feeds {
		if f.leaving {
			return nil
		}
	}

	session := s.newSessionLocked()
	s.session = session
	s.began = true
	for _, f := range s.feeds {
		f.session = session
	}
	session.listClaimsLocked()
	return session
}

// finish removes a session. It reports whether a rebalance callback is waiting
// for the session's result.
func (s *Supervisor) finish(session *groupSession) (awaited bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.session = nil
	session.end(nil)
	close(session.done)
	return session.awaited
}

// run first calls the given function. It then calls Setup, ConsumeClaim for
// each partition, and Cleanup. It returns Setup's error.
func (s *groupSession) run(before func()) error {
	parent := s.parent
	go s.interruptSetup()
	if err := s.resumeAtCommits(); err != nil {
		return err
	}

	err := parent.member.Call("Setup", func() error {
		if before != nil {
			before()
		}
		return parent.opts.Handler.Setup(s)
	})

	parent.mu.Lock()
	s.interrupted = s.Ended()
	s.open = err == nil
	s.startClaimsLocked()
	parent.mu.Unlock()

	if err == nil {
		s.tellAssign(nil)
		<-s.over.Done()
	}

	s.end(nil)
	parent.mu.Lock() // no claim starts after this
	running := wait.Done(&s.claiming)
	parent.mu.Unlock()
	<-running

	s.cleanupErr = parent.member.Call("Cleanup", func() error { return parent.opts.Handler.Cleanup(s) })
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
	parent := s.parent
	parent.mu.Lock()
	defer parent.mu.Unlock()
	if parent.setup == nil || parent.setup != s.setup {
		return false
	}

	parent.setup <- err
	parent.setup = nil
	if err != nil {
		parent.ready = false
	}
	return true
}
