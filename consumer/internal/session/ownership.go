package session

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// setupPatience is how long OnAssign waits for the handler's Setup, so that
	// OnAssign can return Setup's error.
	setupPatience = time.Second
	// sessionShare is the fraction of the revocation timeout that a session
	// started by Run.Consume may take to end. The fraction is high because
	// Sarama allows the whole rebalance timeout.
	sessionShare = 0.9
)

// Callbacks chains the application's callbacks with the callbacks that manage
// sessions.
func (r *Run) Callbacks(app callbacks.Callbacks) callbacks.Callbacks {
	first := &application{Callbacks: app, run: r}
	return callbacks.Chain(first, callbacks.Funcs{
		OnAssign: func(ctx context.Context, a *callbacks.Assignment) error { return r.assigned(ctx, a, first) },
		OnRevoke: r.revoked, OnLost: r.lost,
	})
}

// application wraps the application's callbacks. It saves the start positions
// that OnAssign sets, because later callbacks in the chain cannot read them.
type application struct {
	callbacks.Callbacks
	run    *Run
	starts map[strategy.TopicPartition]callbacks.Start
	failed bool
}

func (app *application) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	own := &callbacks.Assignment{
		Event: a.Event, Added: a.Added, Committed: a.Committed, Refused: a.Refused, TopicIDs: a.TopicIDs,
	}
	app.failed = true // stays true if OnAssign panics
	err := app.Callbacks.Assigned(ctx, own)
	app.starts = own.End()
	err = errors.Join(err, a.OnReset(own.Resets()))
	for p, s := range app.starts {
		err = errors.Join(err, a.SetStart(p, s))
	}
	app.failed = err != nil
	return err
}

// Revoked runs after the final commit of marked offsets. If the partitions were
// lost during that commit, it reports a loss instead.
func (app *application) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	if assignment.WasLost(ctx) {
		return assignment.LoseInstead(ctx, app.Callbacks, r, app.run.member.Loop.LossReason())
	}
	return app.Callbacks.Revoked(ctx, r)
}

// Rebalancing is called when a rebalance begins, and does not block. A member
// without partitions gets no OnRevoke, so this method ends its session instead.
func (r *Run) Rebalancing() {
	if !r.member.Eager && r.InGroup() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ready = false; r.session != nil && (!r.supervised() || len(r.feeds) == 0) {
		r.session.windDownLocked()
	}
}

// AssignedNothing lets a session start although the member's assignment is
// empty. It does not block.
func (r *Run) AssignedNothing(memberID string, generation int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ready, r.id = true, identity{memberID, generation}
	r.changed.Notify()
}

// windDownLocked ends the session. With Options.Handler set, the session ends
// only when it has no claims, so that a stuck claim does not block partitions
// that are assigned later.
func (s *session) windDownLocked() {
	r := s.parent
	if s.ending = true; !r.supervised() || s.running == 0 && !r.keepsFeedsLocked() {
		s.end(r.member.Loop.SessionCause())
	}
}

func (r *Run) keepsFeedsLocked() bool {
	for _, f := range r.feeds {
		if !f.leaving {
			return true
		}
	}
	return false
}

// endsSession reports whether the session must end if the member gives up any
// partition now.
func (r *Run) endsSession() bool {
	m := &r.member
	return m.Eager || r.opts.Restart || m.Shutdown.HasBegun() || !r.InGroup()
}

func (r *Run) assigned(ctx context.Context, a *callbacks.Assignment, app *application) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if app.failed {
		return nil // the application's OnAssign failed, so the partitions will be revoked
	}
	err := a.OnReset(r.truncated)
	setup := r.addFeeds(a, app.starts)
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
	if r.setup = nil; len(setup) > 0 {
		if err = errors.Join(err, <-setup); err != nil {
			for p := range callbacks.Each(a.Added) {
				delete(r.feeds, p)
			}
		}
	}
	return err
}

// addFeeds adds partitions to the current session, or keeps them for the next
// session. If OnAssign must wait for Setup, it returns the channel for Setup's
// result.
func (r *Run) addFeeds(a *callbacks.Assignment, starts map[strategy.TopicPartition]callbacks.Start) chan error {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.changed.Notify()
	s := r.session
	if s != nil && r.opts.Restart {
		s.end(sarama.ErrRebalanceInProgress)
	}
	if s != nil && s.over.Err() != nil {
		s = nil
	}
	for p := range callbacks.Each(a.Added) {
		committed, ok := a.Committed[p]
		f := newFeed(p, r.member.Table.ChooseStart(p, starts[p], committed.Offset, ok), committed.Metadata)
		if f.committed = none; ok {
			f.committed = committed.Offset
		}
		r.feeds[p], f.session, f.used = f, s, s != nil
		r.applyPauseLocked(p)
	}
	r.ready, r.id = true, identity{a.Member, a.Generation}
	if s == nil {
		if r.supervised() {
			r.setup = make(chan error, 1)
		}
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
func (r *Run) revoked(ctx context.Context, rev *callbacks.Revocation) error {
	m, last := &r.member, r.endsSession()
	s, leaving := r.release(rev.Removed, last, m.Eager)
	if len(leaving) == 0 {
		return nil
	}
	if s != nil && last && len(rev.Current) == 0 {
		s.revocation.Store(&ctx)
		defer s.revocation.Store(nil) // a stuck claim can keep the session going
	}
	var waiting context.Context
	var cancel context.CancelFunc
	hurry, began := m.Shutdown.Hurry, time.Now()
	if r.supervised() {
		waiting, cancel = context.WithTimeout(ctx, assignment.DrainTimeout(ctx, m.RevokeTimeout))
	} else {
		waiting, cancel = shutdown.Part(ctx, sessionShare)
		hurry = nil
	}
	defer cancel()
	late := r.awaitClaims(waiting, leaving, hurry)
	for _, f := range late {
		m.Stuck(f.at, f.taken.Load(), time.Since(began))
	}
	if !r.supervised() && len(late) > 0 {
		r.opts.Report(sarama.ErrRebalanceTimedOut)
		s.end(sarama.ErrRebalanceTimedOut)
	}
	if r.supervised() {
		waiting = ctx
	}
	err := r.awaitSession(waiting, s, last)
	if m.AutoCommit {
		committing, done := m.Assignments.CommitContext(ctx)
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
func (r *Run) lost(ctx context.Context, l *callbacks.Loss) error {
	s, leaving := r.release(l.Removed, true, len(l.Current) == 0)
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

// release ends the claims of partitions. If last is true, the session ends too.
// If unsettled is true, the next session waits for an assignment. The result
// omits partitions whose Setup or OnAssign has failed.
func (r *Run) release(removed []strategy.TopicPartitions, last, unsettled bool) (s *session, leaving []*feed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ready = r.ready && !unsettled
	for p := range callbacks.Each(removed) {
		if f := r.feeds[p]; f != nil {
			leaving = append(leaving, f)
			r.releaseLocked(f, last)
		}
	}
	return r.session, leaving
}

// releaseLocked cancels a partition's claim. If a session started by
// Run.Consume must end too, releaseLocked ends the session first. The handler
// can then read the session context's cause as soon as its message channel
// closes.
func (r *Run) releaseLocked(f *feed, last bool) {
	if f.leaving = true; last && r.session != nil && !r.supervised() {
		r.session.end(r.member.Loop.SessionCause())
	}
	if f.claim != nil {
		f.claim.cancel()
	}
}

// awaitClaims waits for the partitions' ConsumeClaim calls, until ctx ends or
// the hurry channel is closed. It abandons the calls that are still running,
// and returns their partitions.
func (r *Run) awaitClaims(ctx context.Context, feeds []*feed, hurry <-chan struct{}) (late []*feed) {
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
			r.abandoned[f.at], c.abandoned, late = c, true, append(late, f)
		}
		r.mu.Unlock()
	}
	return late
}

// awaitSession updates a session after some of its claims have ended. If the
// session ends too, awaitSession waits for Cleanup. With Options.Handler set,
// it returns Cleanup's error.
func (r *Run) awaitSession(ctx context.Context, s *session, last bool) error {
	r.mu.Lock()
	if s == nil || s != r.session {
		r.mu.Unlock()
		return nil
	}
	if s.ending = last; last {
		s.windDownLocked()
	}
	if !last || r.supervised() && r.keepsFeedsLocked() {
		s.listClaimsLocked() // update the result of Claims; an ending session normally keeps the old result for Cleanup
	}
	s.awaited = s.over.Err() != nil
	awaited, inSetup := s.awaited, !s.open
	r.mu.Unlock()
	if !awaited {
		return nil
	}
	if inSetup && r.supervised() { // a session in Setup has no records to finish
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, shutdown.Grace)
		defer cancel()
	}
	select {
	case <-s.done:
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.awaited = false; wait.Closed(s.done) && r.supervised() {
		return s.cleanupErr
	}
	return nil
}
