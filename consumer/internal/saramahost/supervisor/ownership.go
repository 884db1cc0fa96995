package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// setupPatience is how long OnAssign waits for the handler's Setup, so that
// OnAssign can return Setup's error.
const setupPatience = time.Second

// Callbacks chains the application's callbacks with the callbacks that manage
// sessions.
func (s *Supervisor) Callbacks(app callbacks.Callbacks) callbacks.Callbacks {
	return s.member.Callbacks(app, session.Hooks{Assigned: s.assigned, Revoked: s.revoked, Lost: s.lost})
}

// Rebalancing is called when a rebalance begins, and does not block. A member
// without partitions gets no OnRevoke, so this method ends its session instead.
func (s *Supervisor) Rebalancing() {
	if !s.member.Eager && s.member.InGroup() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ready = false
	if s.session != nil && len(s.feeds) == 0 {
		s.session.windDownLocked()
	}
}

// AssignedNothing lets a session start although the member's assignment is
// empty. It does not block.
func (s *Supervisor) AssignedNothing(memberID string, generation int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ready = true
	s.id = session.Identity{MemberID: memberID, Generation: generation}
	s.changed.Notify()
}

// windDownLocked ends the session once it has no claims. Until then the session
// goes on, so that a stuck claim does not block partitions assigned later.
func (s *groupSession) windDownLocked() {
	parent := s.parent
	s.ending = true
	if s.running == 0 && !parent.keepsFeedsLocked() {
		s.end(parent.member.Loop.SessionCause())
	}
}

func (s *Supervisor) keepsFeedsLocked() bool {
	for _, f := range s.feeds {
		if !f.leaving {
			return true
		}
	}
	return false
}

func (s *Supervisor) assigned(ctx context.Context, a *callbacks.Assignment, starts session.Starts) error {
	err := a.OnReset(s.truncated)
	setup := s.addFeeds(a, starts)
	if setup == nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, setupPatience)
	defer cancel()
	select {
	case setupErr := <-setup:
		setup <- setupErr
	case <-s.member.Shutdown.Begun:
	case <-ctx.Done():
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.setup = nil
	if len(setup) == 0 {
		return err
	}
	err = errors.Join(err, <-setup)
	if err != nil {
		for p := range callbacks.Each(a.Added) {
			delete(s.feeds, p)
		}
	}
	return err
}

// addFeeds adds partitions to the current session, or keeps them for the next
// session. If OnAssign must wait for Setup, it returns the channel for Setup's
// result.
func (s *Supervisor) addFeeds(a *callbacks.Assignment, starts session.Starts) chan error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Notify()
	current := s.session
	if current != nil && current.setupSawClaims && s.opts.Restart {
		current.end(sarama.ErrRebalanceInProgress)
	}
	if current != nil && current.over.Err() != nil {
		current = nil
	}

	for p := range callbacks.Each(a.Added) {
		f := newFeed(s.member.NewFeed(p, a, starts[p]))
		f.session = current
		s.feeds[p] = f
	}

	s.ready = true
	s.id = session.Identity{MemberID: a.Member, Generation: a.Generation}
	if current == nil {
		s.setup = make(chan error, 1)
		return s.setup
	}

	current.ending = false
	current.listClaimsLocked()
	current.startClaimsLocked()
	return nil
}

// revoked ends the claims of revoked partitions. It also ends the session,
// unless the session continues through the rebalance. It then commits the
// partitions' marked offsets.
func (s *Supervisor) revoked(ctx context.Context, rev *callbacks.Revocation) error {
	m, last := &s.member, s.member.RevokesAll()
	session, leaving := s.release(rev.Removed, m.Eager)
	if len(leaving) == 0 {
		return nil
	}

	if session != nil && last && len(rev.Current) == 0 {
		session.revocation.Store(&ctx)
		defer session.revocation.Store(nil) // a stuck claim can keep the session going
	}

	began := time.Now()
	waiting, cancel := context.WithTimeout(ctx, assignment.DrainTimeout(ctx, m.RevokeTimeout))
	defer cancel()
	late := s.awaitClaims(waiting, leaving, m.Shutdown.Hurry)
	for _, f := range late {
		m.Stuck(f.At, f.taken.Load(), time.Since(began))
	}

	err := s.awaitSession(ctx, session, last)
	if m.AutoCommit {
		committing, done := m.CommitContext(ctx)
		s.commit(committing, leaving)
		done()
	}

	cause := callbacks.ErrNotOwned
	if ctx.Err() != nil && !assignment.WasLost(ctx) {
		cause = shutdown.ErrUnclean
	}
	s.forget(leaving, cause)
	return err
}

// lost ends the session and the lost partitions' claims. It discards those
// partitions' marked offsets.
func (s *Supervisor) lost(ctx context.Context, l *callbacks.Loss) error {
	session, leaving := s.release(l.Removed, len(l.Current) == 0)
	if len(leaving) == 0 {
		return nil
	}

	grace := shutdown.Grace
	if l.Reason == callbacks.LossUndrained {
		grace = 0 // ConsumeClaim has already used up its time to finish
	}
	waiting, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	s.awaitClaims(waiting, leaving, nil)

	cause := assignment.LossError(l.Reason)
	if l.Reason == callbacks.LossDeleted {
		cause = nil // the offsets are no longer needed
	}
	s.forget(leaving, cause)
	return s.awaitSession(ctx, session, true)
}

// release ends the claims of partitions. If unsettled is true, the next session
// waits for an assignment. The result omits partitions whose Setup or OnAssign
// has failed.
func (s *Supervisor) release(
	removed []strategy.TopicPartitions, unsettled bool,
) (session *groupSession, leaving []*feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ready = s.ready && !unsettled
	for p := range callbacks.Each(removed) {
		if f := s.feeds[p]; f != nil {
			leaving = append(leaving, f)
			f.releaseLocked()
		}
	}
	return s.session, leaving
}

// releaseLocked cancels the partition's claim. The caller must hold
// Supervisor.mu.
func (f *feed) releaseLocked() {
	f.leaving = true
	if f.claim != nil {
		f.claim.cancel()
	}
}

// awaitClaims waits for the partitions' ConsumeClaim calls, until ctx ends or
// the hurry channel is closed. It abandons the calls that are still running,
// and returns their partitions.
func (s *Supervisor) awaitClaims(ctx context.Context, feeds []*feed, hurry <-chan struct{}) (late []*feed) {
	for _, f := range feeds {
		s.mu.Lock()
		c := f.claim
		s.mu.Unlock()
		if c == nil {
			continue
		}

		select {
		case <-c.returned:
		case <-ctx.Done():
		case <-hurry:
		}
		s.mu.Lock()
		if !wait.Closed(c.returned) {
			c.abandoned = true
			s.abandoned[f.At] = c
			late = append(late, f)
		}
		s.mu.Unlock()
	}
	return late
}

// awaitSession updates a session after some of its claims have ended. If the
// session ends too, awaitSession waits for Cleanup and returns its error.
func (s *Supervisor) awaitSession(ctx context.Context, current *groupSession, last bool) error {
	s.mu.Lock()
	if current == nil || current != s.session {
		s.mu.Unlock()
		return nil
	}

	current.ending = last
	if last {
		current.windDownLocked()
	}
	if !last || s.keepsFeedsLocked() {
		// Update the result of Claims. An ending session normally keeps the old
		// result for Cleanup.
		current.listClaimsLocked()
	}

	current.awaited = current.over.Err() != nil
	awaited := current.awaited
	inSetup := !current.open
	s.mu.Unlock()
	if !awaited {
		return nil
	}

	if inSetup { // a session in Setup has no records to finish
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, shutdown.Grace)
		defer cancel()
	}
	select {
	case <-current.done:
	case <-ctx.Done():
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	current.awaited = false
	// Only the session's goroutine may use cleanupErr until done is closed.
	if wait.Closed(current.done) {
		return current.cleanupErr
	}
	return nil
}
