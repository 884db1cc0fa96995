package dropin

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/strategy"
)

// Callbacks chains the application's callbacks with the callbacks that manage
// sessions.
func (d *Sessions) Callbacks(app callbacks.Callbacks) callbacks.Callbacks {
	return d.member.Callbacks(app, session.Hooks{Assigned: d.assigned, Revoked: d.revoked, Lost: d.lost})
}

// Rebalancing is called when a rebalance begins, and does not block. It ends
// the session of a member that gives up all partitions, even if it has none.
func (d *Sessions) Rebalancing() {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.session
	if d.member.Eager || !d.member.InGroup() {
		d.ready = false
		if s != nil {
			s.End(d.cause())
		}
	}
	if s != nil && s.Ended() {
		d.hurryLocked(s)
	}
}

// Rebalanced is called when a rebalance has ended, and does not block. If
// nothing is true, the member has no partitions and expects none.
func (d *Sessions) Rebalanced(id session.Identity, topics []string, nothing bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.id = id
	d.ready = d.ready || nothing
	d.idle = nothing
	d.assignedFor = topics
	d.changed.Notify()
}

func (d *Sessions) feedOf(p strategy.TopicPartition) *feed {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.feeds[p]
}

// assigned adds partitions to the current session, or keeps them for the next.
func (d *Sessions) assigned(_ context.Context, a *callbacks.Assignment, starts session.Starts) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var added []*feed
	refused := false
	for p := range callbacks.Each(a.Added) {
		f := d.addFeedLocked(p, a, starts[p])
		added = append(added, f)
		refused = refused || f.stale
	}

	d.ready = true
	d.id = session.Identity{MemberID: a.Member, Generation: a.Generation}
	d.changed.Notify()

	s := d.session
	if s != nil && (d.opts.Restart || refused) {
		s.End(sarama.ErrRebalanceInProgress)
	}
	switch {
	case s == nil:
	case s.Ended():
		d.hurryLocked(s)
	default:
		for _, f := range added {
			f.stale = true // for the next session
		}
		s.claimLocked()
	}

	return a.OnReset(d.truncated)
}

func (d *Sessions) addFeedLocked(p strategy.TopicPartition, a *callbacks.Assignment, set callbacks.Start) *feed {
	committed := int64(none)
	if o, ok := a.Committed[p]; ok {
		committed = o.Offset
		d.committing[p.Topic] = true
	}
	f := d.newFeed(d.member.NewFeed(p, a, set), committed)
	f.byDefault = committed == none && set.From == callbacks.FromCommitted
	f.stale = f.byDefault && a.Refused[p] != nil

	// In the very next generation, no other member has had the partition.
	if c, ok := d.carried[p]; ok && a.Generation == c.generation+1 {
		f.began, f.stopped = c.offset, c.offset
	}
	delete(d.carried, p)
	d.feeds[p] = f
	d.applyPauseLocked(f)
	return f
}

// revoked ends the claims of revoked partitions. It also ends the session,
// unless the session continues through the rebalance. It then commits the
// partitions' marked offsets.
func (d *Sessions) revoked(ctx context.Context, r *callbacks.Revocation) error {
	m := &d.member
	s, leaving := d.releaseAll(r.Removed, false)
	finishing := s != nil && s.Ended()

	if s != nil {
		d.await(ctx, s, leaving, false)
	}

	if m.AutoCommit {
		committing, done := m.CommitContext(ctx)
		defer done()
		if s == nil || finishing { // the session's end has had its retries, or has no time left
			d.commit(committing, leaving, never)
		} else {
			d.commitFinally(committing, leaving)
		}
	}

	d.forget(leaving, m.Eager)
	return nil
}

// lost ends the session, and discards the partitions' marked offsets.
func (d *Sessions) lost(ctx context.Context, l *callbacks.Loss) error {
	s, leaving := d.releaseAll(l.Removed, true)
	if s != nil {
		// The member must not get partitions that nobody would read.
		slow := time.AfterFunc(shutdown.Grace, func() { d.Quit("a session is slow to end after a loss") })
		defer slow.Stop()
		d.await(ctx, s, leaving, true)
	}
	d.forget(leaving, false)
	return nil
}

// releaseAll ends the claims of partitions. It returns the current session if it
// has any of them.
func (d *Sessions) releaseAll(removed []strategy.TopicPartitions, lost bool) (s *groupSession, leaving []*feed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for p := range callbacks.Each(removed) {
		f := d.feeds[p]
		if f == nil {
			continue
		}
		leaving = append(leaving, f)
		d.releaseLocked(f, lost)
		if f.session == d.session {
			s = d.session
		}
	}

	if d.member.Eager || lost && len(leaving) == len(d.feeds) {
		d.ready = false
	}
	return s, leaving
}

// release ends the claim of a partition whose worker has stopped.
func (d *Sessions) release(f *feed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.releaseLocked(f, false)
}

// releaseLocked cancels a partition's claim. If the session must end too, it
// ends first, so that the handler finds its context ended.
func (d *Sessions) releaseLocked(f *feed, lost bool) {
	f.leaving = true
	if f.session != nil && (lost || d.opts.Restart || d.member.RevokesAll()) && d.feeds[f.At] == f {
		f.session.End(d.cause())
	}
	if f.claim != nil {
		f.claim.cancel()
	}
}

// A carry is where a partition without a commit stopped, and in which
// generation.
type carry struct {
	offset     int64
	generation int32
}

// forget drops the partitions' state. If keep is true, it remembers where those
// without a commit have stopped.
func (d *Sessions) forget(feeds []*feed, keep bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range feeds {
		delete(d.feeds, f.At)
		f.Lock()
		f.marker = nil
		f.Mark.Dirty = false
		resume := f.resumeLocked(d.committing[f.At.Topic])
		f.Unlock()
		if keep && resume != none {
			d.carried[f.At] = carry{resume, d.id.Generation}
		}
	}

	if s := d.session; s != nil && !s.Ended() { // an ending session keeps its claims for Cleanup
		s.claimLocked()
	}
	d.changed.Notify()
}
