package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/partition"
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
func (r *Supervisor) Callbacks(app callbacks.Callbacks) callbacks.Callbacks {
	return r.member.Callbacks(app, session.Hooks{Assigned: r.assigned, Revoked: r.revoked, Lost: r.lost})
}

// Rebalancing is called when a rebalance begins, and does not block. A member
// without partitions gets no OnRevoke, so this method ends its session instead.
func (r *Supervisor) Rebalancing() {
	if !r.member.Eager && r.member.InGroup() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ready = false
	if r.session != nil && len(r.feeds) == 0 {
		r.session.windDownLocked()
	}
}

// AssignedNothing lets a session start although the member's assignment is
// empty. It does not block.
func (r *Supervisor) AssignedNothing(memberID string, generation int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ready = true
	r.id = session.Identity{MemberID: memberID, Generation: generation}
	r.changed.Notify()
}

// windDownLocked ends the session once it has no claims. Until then the session
// goes on, so that a stuck claim does not block partitions assigned later.
func (s *groupSession) windDownLocked() {
	r := s.parent
	s.ending = true
	if s.running == 0 && !r.keepsFeedsLocked() {
		s.end(r.member.Loop.SessionCause())
	}
}

func (r *Supervisor) keepsFeedsLocked() bool {
	for _, f := range r.feeds {
		if !f.leaving {
			return true
		}
	}
	return false
}

func (r *Supervisor) assigned(ctx context.Context, a *callbacks.Assignment, starts session.Starts) error {
	err := a.OnReset(r.truncated)
	setup := r.addFeeds(a, starts)
	if setup == nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, setupPatience)
	defer cancel()
	select {
	case setupErr := <-setup:
		setup <- setupErr
	case <-r.member.Shutdown.Begun:
	case <-ctx.Done():
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.setup = nil
	if len(setup) == 0 {
		return err
	}
	err = errors.Join(err, <-setup)
	if err != nil {
		for p := range callbacks.Each(a.Added) {
			delete(r.feeds, p)
		}
	}
	return err
}

// addFeeds adds partitions to the current session, or keeps them for the next
// session. If OnAssign must wait for Setup, it returns the channel for Setup's
// result.
func (r *Supervisor) addFeeds(a *callbacks.Assignment, starts session.Starts) chan error {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.changed.Notify()
	s := r.session
	if s != nil && s.over.Err() != nil {
		s = nil
	}

	for p := range callbacks.Each(a.Added) {
		f := newFeed(r.member.NewFeed(p, a, starts[p]))
		f.session = s
		r.feeds[p] = f
	}

	r.ready = true
	r.id = session.Identity{MemberID: a.Member, Generation: a.Generation}
	if s == nil {
		r.setup = make(chan error, 1)
		return r.setup
	}

	s.ending = false
	s.listClaimsLocked()
	s.startClaimsLocked()

	if r.opts.WarnLate {
		r.warning.Do(func() {
			r.member.Log.Warn("partitions arrived after Setup; their state may be missing or stale",
				"partitions", partition.Ranges(a.Added),
				"fix", "use package saramagroup, load the state in OnAssign, or call AllowLateClaims")
		})
	}
	return nil
}

// revoked ends the claims of revoked partitions. It also ends the session,
// unless the session continues through the rebalance. It then commits the
// partitions' marked offsets.
func (r *Supervisor) revoked(ctx context.Context, rev *callbacks.Revocation) error {
	m, last := &r.member, r.member.RevokesAll()
	s, leaving := r.release(rev.Removed, m.Eager)
	if len(leaving) == 0 {
		return nil
	}

	if s != nil && last && len(rev.Current) == 0 {
		s.revocation.Store(&ctx)
		defer s.revocation.Store(nil) // a stuck claim can keep the session going
	}

	began := time.Now()
	waiting, cancel := context.WithTimeout(ctx, assignment.DrainTimeout(ctx, m.RevokeTimeout))
	defer cancel()
	late := r.awaitClaims(waiting, leaving, m.Shutdown.Hurry)
	for _, f := range late {
		m.Stuck(f.At, f.taken.Load(), time.Since(began))
	}

	err := r.awaitSession(ctx, s, last)
	if m.AutoCommit {
		committing, done := m.CommitContext(ctx)
		r.commit(committing, leaving)
		done()
	}

	cause := callbacks.ErrNotOwned
	if ctx.Err() != nil && !assignment.WasLost(ctx) {
		cause = shutdown.ErrUnclean
	}
	r.forget(leaving, cause)
	return err
}

// lost ends the session and the lost partitions' claims. It discards those
// partitions' marked offsets.
func (r *Supervisor) lost(ctx context.Context, l *callbacks.Loss) error {
	s, leaving := r.release(l.Removed, len(l.Current) == 0)
	if len(leaving) == 0 {
		return nil
	}

	grace := shutdown.Grace
	if l.Reason == callbacks.LossUndrained {
		grace = 0 // ConsumeClaim has already used up its time to finish
	}
	waiting, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	r.awaitClaims(waiting, leaving, nil)

	cause := assignment.LossError(l.Reason)
	if l.Reason == callbacks.LossDeleted {
		cause = nil // the offsets are no longer needed
	}
	r.forget(leaving, cause)
	return r.awaitSession(ctx, s, true)
}

// release ends the claims of partitions. If unsettled is true, the next session
// waits for an assignment. The result omits partitions whose Setup or OnAssign
// has failed.
func (r *Supervisor) release(removed []strategy.TopicPartitions, unsettled bool) (s *groupSession, leaving []*feed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ready = r.ready && !unsettled
	for p := range callbacks.Each(removed) {
		if f := r.feeds[p]; f != nil {
			leaving = append(leaving, f)
			f.releaseLocked()
		}
	}
	return r.session, leaving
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
func (r *Supervisor) awaitClaims(ctx context.Context, feeds []*feed, hurry <-chan struct{}) (late []*feed) {
	for _, f := range feeds {
		r.mu.Lock()
		c := f.claim
		r.mu.Unlock()
		if c == nil {
			continue
		}

		select {
		case <-c.returned:
		case <-ctx.Done():
		case <-hurry:
		}
		r.mu.Lock()
		if !wait.Closed(c.returned) {
			c.abandoned = true
			r.abandoned[f.At] = c
			late = append(late, f)
		}
		r.mu.Unlock()
	}
	return late
}

// awaitSession updates a session after some of its claims have ended. If the
// session ends too, awaitSession waits for Cleanup and returns its error.
func (r *Supervisor) awaitSession(ctx context.Context, current *groupSession, last bool) error {
	r.mu.Lock()
	if current == nil || current != r.session {
		r.mu.Unlock()
		return nil
	}

	current.ending = last
	if last {
		current.windDownLocked()
	}
	if !last || r.keepsFeedsLocked() {
		// Update the result of Claims. An ending session normally keeps the old
		// result for Cleanup.
		current.listClaimsLocked()
	}

	current.awaited = current.over.Err() != nil
	awaited := current.awaited
	inSetup := !current.open
	r.mu.Unlock()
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

	r.mu.Lock()
	defer r.mu.Unlock()
	current.awaited = false
	// Only the session's goroutine may use cleanupErr until done is closed.
	if wait.Closed(current.done) {
		return current.cleanupErr
	}
	return nil
}
