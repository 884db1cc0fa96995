package supervisor

import (
	"context"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// claimedLocked returns a partition's state, or nil if the session may not mark
// offsets for that partition.
func (s *Supervisor) claimedLocked(session *groupSession, p strategy.TopicPartition) *feed {
	if f := s.feeds[p]; f != nil && f.session == session && s.session == session {
		return f
	}
	return nil
}

func (s *Supervisor) mark(session *groupSession, p strategy.TopicPartition, offset int64, metadata string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.claimedLocked(session, p)
	// After a log truncation, ignore the offset of a removed record, until that
	// offset has been delivered again.
	if f == nil || offset > f.offered.Load()+1 && offset <= f.truncatedFrom {
		return
	}

	f.Lock()
	raised := f.Mark.Raise(offset, metadata)
	f.Unlock()
	if raised {
		s.member.Problems.Clear(f.claim) // a newly marked offset shows that a failed ConsumeClaim has recovered
		f.timer.marked(offset)
	}
	if raised && f.offers.Load() > 0 { // a mark in Setup only sets the start
		s.member.Handled()
	}
}

// reset lowers a partition's marked offset. As after a seek, the next commit
// may lower the committed offset, and any queued commit is rejected.
func (s *Supervisor) reset(session *groupSession, p strategy.TopicPartition, offset int64, metadata string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.claimedLocked(session, p)
	if f == nil {
		return
	}

	f.Lock()
	defer f.Unlock()
	lowered := f.Mark.Lower(offset, metadata)
	if !lowered {
		return
	}

	f.Mark.Dirty = offset >= 0
	if offset < 0 && session.open {
		f.Mark.Moved = false
		s.member.Log.Warn("ResetOffset to a negative offset is not committed; call it in Setup",
			"partition", partition.Name(p))
	}
	s.member.Table.Rewind(p)
}

// truncated lowers the marked offset to the point where the log was truncated.
// It runs on the worker's goroutine.
func (s *Supervisor) truncated(_ context.Context, reset callbacks.Reset) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, next := s.feeds[reset.Partition], reset.Next
	if f == nil {
		return nil
	}

	f.handing.Lock()
	defer f.handing.Unlock()
	if w := s.member.Table.Worker(f.At); w != nil && !w.Repositioned() {
		f.position = partition.AtOffset(next)
	} else if f.position.From == callbacks.FromOffset && f.position.Offset > next {
		// A new ConsumeClaim call has just requested a seek to an offset that
		// the truncation removed.
		f.position = partition.AtOffset(next)
		_ = s.member.Table.Seek(f.At, f.position) // Seek fails only for a stopped worker
	}

	if f.first == none || f.first > next {
		f.first = next
	}
	f.truncatedFrom = max(f.truncatedFrom, f.offered.Load()+1)
	f.offered.Store(next - 1)

	f.Lock()
	defer f.Unlock()
	f.Mark.Truncate(next)
	return nil
}

// forget drops the partitions' state. If cause is not nil, it is reported as
// the reason why any marked offsets were not committed.
func (s *Supervisor) forget(feeds []*feed, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range feeds {
		f.gone.Store(true)
		s.noteUnsent(f, cause)
		delete(s.feeds, f.At)
	}
	s.changed.Notify()
}

// noteUnsent makes shutdown return an error if the partition's marked offset
// was not committed.
func (s *Supervisor) noteUnsent(f *feed, cause error) {
	if mark := f.Marked(); s.member.AutoCommit && cause != nil && mark.Dirty {
		s.member.Committer.Unsent(f.At, mark.Commit(), cause)
	}
}

func (s *Supervisor) commit(ctx context.Context, feeds []*feed) {
	var shared []*session.Feed
	for _, f := range feeds {
		shared = append(shared, f.Feed)
	}
	s.member.Commit(ctx, shared)
}

func (s *Supervisor) commitAll(ctx context.Context) {
	s.mu.Lock()
	feeds := slices.Collect(maps.Values(s.feeds))
	s.mu.Unlock()
	s.commit(ctx, feeds)
}

func (s *Supervisor) commitAtIntervals() {
	ctx := s.member.Shutdown.Handlers
	for wait.Sleep(ctx, s.member.CommitInterval) {
		s.commitAll(ctx)
	}
}
