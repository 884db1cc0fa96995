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
func (r *Supervisor) claimedLocked(s *groupSession, p strategy.TopicPartition) *feed {
	if f := r.feeds[p]; f != nil && f.session == s && r.session == s {
		return f
	}
	return nil
}

func (r *Supervisor) mark(s *groupSession, p strategy.TopicPartition, offset int64, metadata string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.claimedLocked(s, p)
	// After a log truncation, ignore the offset of a removed record, until that
	// offset has been delivered again.
	if f == nil || offset > f.offered.Load()+1 && offset <= f.truncatedFrom {
		return
	}

	f.Lock()
	raised := f.Mark.Raise(offset, metadata)
	f.Unlock()
	if raised {
		r.member.Problems.Clear(f.claim) // a newly marked offset shows that a failed ConsumeClaim has recovered
		f.timer.marked(offset)
	}
	if raised && f.offers.Load() > 0 { // a mark in Setup only sets the start
		r.member.Handled()
	}
}

// reset lowers a partition's marked offset. As after a seek, the next commit
// may lower the committed offset, and any queued commit is rejected.
func (r *Supervisor) reset(s *groupSession, p strategy.TopicPartition, offset int64, metadata string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.claimedLocked(s, p)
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
	if offset < 0 && s.open {
		f.Mark.Moved = false
		r.member.Log.Warn("ResetOffset to a negative offset is not committed; call it in Setup",
			"partition", partition.Name(p))
	}
	r.member.Table.Rewind(p)
}

// truncated lowers the marked offset to the point where the log was truncated.
// It runs on the worker's goroutine.
func (r *Supervisor) truncated(_ context.Context, reset callbacks.Reset) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, next := r.feeds[reset.Partition], reset.Next
	if f == nil {
		return nil
	}

	f.handing.Lock()
	defer f.handing.Unlock()
	if w := r.member.Table.Worker(f.At); w != nil && !w.Repositioned() {
		f.position = partition.AtOffset(next)
	} else if f.position.From == callbacks.FromOffset && f.position.Offset > next {
		// A new ConsumeClaim call has just requested a seek to an offset that
		// the truncation removed.
		f.position = partition.AtOffset(next)
		_ = r.member.Table.Seek(f.At, f.position) // Seek fails only for a stopped worker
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
func (r *Supervisor) forget(feeds []*feed, cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range feeds {
		f.gone.Store(true)
		r.noteUnsent(f, cause)
		delete(r.feeds, f.At)
	}
	r.changed.Notify()
}

// noteUnsent makes shutdown return an error if the partition's marked offset
// was not committed.
func (r *Supervisor) noteUnsent(f *feed, cause error) {
	if mark := f.Marked(); r.member.AutoCommit && cause != nil && mark.Dirty {
		r.member.Committer.Unsent(f.At, mark.Commit(), cause)
	}
}

func (r *Supervisor) commit(ctx context.Context, feeds []*feed) {
	var shared []*session.Feed
	for _, f := range feeds {
		shared = append(shared, f.Feed)
	}
	r.member.Commit(ctx, shared)
}

func (r *Supervisor) commitAll(ctx context.Context) {
	r.mu.Lock()
	feeds := slices.Collect(maps.Values(r.feeds))
	r.mu.Unlock()
	r.commit(ctx, feeds)
}

func (r *Supervisor) commitAtIntervals() {
	ctx := r.member.Shutdown.Handlers
	for wait.Sleep(ctx, r.member.CommitInterval) {
		r.commitAll(ctx)
	}
}
