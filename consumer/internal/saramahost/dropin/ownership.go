package dropin

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/strategy"
)

// Rebalancing is called when a rebalance begins, and does not block. It ends
// the session of a member that gives up all partitions, even if it has none.
func (s *Sessions) Rebalancing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.session
	if s.member.Eager || !s.member.InGroup() {
		s.ready = false
		if session != nil {
			session.end(s.cause())
		}
	}
	if session != nil && session.ended() {
		s.hurryLocked(session)
	}
}

// Rebalanced is called when a rebalance has ended, and does not block. If
// nothing is true, the member has no partitions and expects none.
func (s *Sessions) Rebalanced(id Identity, topics []string, nothing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id = id
	s.ready = s.ready || nothing
	s.idle = nothing
	s.assignedFor = topics
	s.changed.Notify()
}

func (s *Sessions) feedOf(p strategy.TopicPartition) *feed {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.feeds[p]
}

// assigned adds partitions to the current session, or keeps them for the next.
func (s *Sessions) assigned(a *callbacks.Assignment, starts map[strategy.TopicPartition]callbacks.Start) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var added []*feed
	refused := false
	for p := range callbacks.Each(a.Added) {
		f := s.addFeedLocked(p, a, starts[p])
		added = append(added, f)
		refused = refused || f.stale
	}

	s.ready = true
	s.id = Identity{MemberID: a.Member, Generation: a.Generation}
	s.changed.Notify()

	current := s.session
	if current != nil && (s.opts.Restart || refused) {
		current.end(sarama.ErrRebalanceInProgress)
	}
	switch {
	case current == nil:
	case current.ended():
		s.hurryLocked(current)
	default:
		for _, f := range added {
			f.stale = true // for the next session
		}
		current.claimLocked()
	}

	return a.OnReset(s.truncated)
}

func (s *Sessions) addFeedLocked(p strategy.TopicPartition, a *callbacks.Assignment, set callbacks.Start) *feed {
	committed, hasCommit := a.Committed[p]
	from := s.member.Table.ChooseStart(p, set, committed.Offset, hasCommit)
	f := s.newFeed(p, from.Start)
	if from.Resumed {
		f.mark.Metadata = committed.Metadata
	}
	if hasCommit {
		f.committed = committed.Offset
		s.evidence.Committed(p.Topic)
	}
	f.byDefault = f.committed == none && set.From == callbacks.FromCommitted
	f.stale = f.byDefault && a.Refused[p] != nil

	// Decide now. A claim can wait long for its leader, while the member stores
	// the start offsets of the other partitions.
	if f.byDefault && f.start.From == callbacks.FromLatest {
		f.topicOffsets, f.followsOffset = s.member.Starts.FollowsOffset(p, func(partition int32) bool {
			_, own := a.Committed[strategy.TopicPartition{Topic: p.Topic, Partition: partition}]
			return resume.Predates(a.Generation, own)
		})
	}

	// In the very next generation, no other member has had the partition.
	if c, ok := s.carried[p]; ok && a.Generation == c.generation+1 {
		f.began, f.stopped = c.offset, c.offset
	}
	delete(s.carried, p)
	s.feeds[p] = f
	s.applyPauseLocked(f)
	return f
}

// revoked ends the claims of revoked partitions. It also ends the session,
// unless the session continues through the rebalance. It then commits the
// partitions' marked offsets.
func (s *Sessions) revoked(ctx context.Context, r *callbacks.Revocation) error {
	m := &s.member
	session, leaving := s.releaseAll(r.Removed, false)
	finishing := session != nil && session.ended()

	if session != nil {
		s.await(ctx, session, leaving, false)
	}

	if m.AutoCommit {
		committing, done := m.CommitContext(ctx)
		defer done()
		if session == nil || finishing { // the session's end has had its retries, or has no time left
			s.commit(committing, leaving, never)
		} else {
			s.commitFinally(committing, leaving)
		}
	}

	s.forget(leaving, m.Eager)
	return nil
}

// lost ends the session, and discards the partitions' marked offsets.
func (s *Sessions) lost(ctx context.Context, l *callbacks.Loss) error {
	session, leaving := s.releaseAll(l.Removed, true)
	if session != nil {
		// The member must not get partitions that nobody would read.
		slow := time.AfterFunc(shutdown.Grace, func() { s.Quit("a session is slow to end after a loss") })
		defer slow.Stop()
		s.await(ctx, session, leaving, true)
	}
	s.forget(leaving, false)
	return nil
}

// releaseAll ends the claims of partitions. It returns the current session if
// it has any of them.
func (s *Sessions) releaseAll(removed []strategy.TopicPartitions, lost bool) (session *groupSession, leaving []*feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range callbacks.Each(removed) {
		f := s.feeds[p]
		if f == nil {
			continue
		}
		leaving = append(leaving, f)
		s.releaseLocked(f, lost)
		if f.session == s.session {
			session = s.session
		}
	}

	if s.member.Eager || lost && len(leaving) == len(s.feeds) {
		s.ready = false
	}
	return session, leaving
}

// release ends the claim of a partition whose worker has stopped.
func (s *Sessions) release(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked(f, false)
}

// releaseLocked cancels a partition's claim. If the session must end too, it
// ends first, so that the handler finds its context ended.
func (s *Sessions) releaseLocked(f *feed, lost bool) {
	f.leaving = true
	if f.session != nil && (lost || s.opts.Restart || s.member.revokesAll()) && s.feeds[f.at] == f {
		f.session.end(s.cause())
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
func (s *Sessions) forget(feeds []*feed, keep bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range feeds {
		delete(s.feeds, f.at)
		f.Lock()
		f.marker = nil
		f.mark.Dirty = false
		resume := f.resumeLocked(s.evidence.Resumes(f.at.Topic))
		f.Unlock()
		if keep && resume != none {
			s.carried[f.at] = carry{resume, s.id.Generation}
		}
	}

	if session := s.session; session != nil && !session.ended() { // an ending session keeps its claims for Cleanup
		session.claimLocked()
	}
	s.changed.Notify()
}
