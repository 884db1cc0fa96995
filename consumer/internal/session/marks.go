package session

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A mark is a partition's marked offset, at which consumption resumes.
type mark struct {
	offset    int64 // negative if no offset is marked
	metadata  string
	moved     bool // reading resumes at this offset instead of the partition's start position
	dirty     bool // the mark is not committed yet
	truncated bool // the log was truncated
}

// claimedLocked returns a partition's state, or nil if the session may not mark
// offsets for that partition.
func (r *Run) claimedLocked(s *session, p strategy.TopicPartition) *feed {
	if f := r.feeds[p]; f != nil && f.session == s && r.session == s {
		return f
	}
	return nil
}

func (r *Run) mark(s *session, p strategy.TopicPartition, offset int64, metadata string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.claimedLocked(s, p)
	// After a log truncation, ignore an offset beyond the records delivered
	// since the truncation. Such an offset refers to a record that no longer
	// exists.
	if f == nil || offset <= f.mark.offset || f.mark.truncated && offset > f.offered.Load()+1 {
		return
	}
	m := &f.mark
	m.offset, m.metadata, m.moved, m.dirty = offset, metadata, true, true
	r.member.Problems.Clear(f.claim) // a newly marked offset shows that a failed ConsumeClaim has recovered
	f.timer.marked(offset)
}

// reset lowers a partition's marked offset. As after a seek, the next commit
// may lower the committed offset, and any queued commit is rejected.
func (r *Run) reset(s *session, p strategy.TopicPartition, offset int64, metadata string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.claimedLocked(s, p)
	if f == nil || offset > f.mark.offset {
		return
	}
	m := &f.mark
	m.offset, m.metadata, m.moved, m.dirty = offset, metadata, true, offset >= 0
	if offset < 0 && s.open {
		m.moved = false
		r.member.Log.Warn("ResetOffset to a negative offset is not committed; call it in Setup",
			"partition", partition.Name(p))
	}
	r.member.Table.Rewind(p)
}

// truncated lowers the marked offset to the point where the log was truncated.
// It runs on the worker's goroutine.
func (r *Run) truncated(_ context.Context, reset callbacks.Reset) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, next := r.feeds[reset.Partition], reset.Next
	if f == nil {
		return nil
	}
	f.handing.Lock()
	defer f.handing.Unlock()
	if w := r.member.Table.Worker(f.at); w != nil && !w.Repositioned() {
		f.position = partition.AtOffset(next)
	} else if f.position.From == callbacks.FromOffset && f.position.Offset > next {
		// A new ConsumeClaim call has just requested a seek to an offset that
		// the truncation removed.
		f.position = partition.AtOffset(next)
		_ = r.member.Table.Seek(f.at, f.position) // Seek fails only for a stopped worker
	}
	if f.first == none || f.first > next {
		f.first = next
	}
	f.offered.Store(next - 1)
	m := &f.mark
	if m.truncated = true; m.offset > next {
		m.offset, m.moved, m.dirty = next, true, true
	}
	return nil
}

// adoptCommitted replaces marked offsets with the committed offsets. It keeps a
// marked offset that is still waiting for an automatic commit.
func (r *Run) adoptCommitted(s *session, parts []strategy.TopicPartition, offsets partition.Offsets) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range parts {
		f := r.claimedLocked(s, p)
		if f == nil || offsets.Refused[p] != nil || f.mark.dirty && r.member.AutoCommit {
			continue
		}
		m := &f.mark
		o, ok := offsets.Committed[p]
		switch {
		case !ok || f.committed == o.Offset: // nothing was committed since the start position was chosen
			m.offset, m.moved = max(none, initialOffset(f.start)), false
		case o.Offset != m.offset:
			m.offset, m.moved, m.truncated = o.Offset, true, false
		}
		m.metadata, m.dirty = finished.Application(o.Metadata), false
	}
}

func (r *Run) markOf(f *feed) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return f.mark.offset
}

// forget drops the partitions' state. If cause is not nil, it is reported as
// the reason why any marked offsets were not committed.
func (r *Run) forget(feeds []*feed, cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range feeds {
		f.gone.Store(true)
		r.noteUnsentLocked(f, cause)
		delete(r.feeds, f.at)
	}
	r.changed.Notify()
}

// noteUnsentLocked makes shutdown return an error if the partition's marked
// offset was not committed.
func (r *Run) noteUnsentLocked(f *feed, cause error) {
	if r.member.AutoCommit && cause != nil && f.mark.dirty {
		r.member.Committer.Unsent(f.at, callbacks.Offset{Offset: f.mark.offset, Metadata: f.mark.metadata}, cause)
	}
}

// commit commits the marked offsets of the given partitions, or of all
// partitions if feeds is nil. It reports any failures.
func (r *Run) commit(ctx context.Context, feeds []*feed) {
	m := &r.member
	r.mu.Lock()
	if feeds == nil {
		feeds = slices.Collect(maps.Values(r.feeds))
	}
	offsets := commit.Offsets{}
	for _, f := range feeds {
		if f.mark.dirty {
			offsets[f.at] = callbacks.Offset{Offset: f.mark.offset, Metadata: f.mark.metadata}
		}
	}
	epochs := m.Table.Epochs(offsets)
	r.mu.Unlock()
	if len(offsets) == 0 {
		return
	}
	err := m.Committer.CommitInEpochs(ctx, offsets, epochs)
	failed := commit.Failures{}
	if partial, ok := errors.AsType[*callbacks.CommitError](err); ok {
		maps.Copy(failed, partial.Failed)
	} else if err != nil {
		if ctx.Err() == nil {
			m.Log.Error("marks were not committed", "error", err)
		}
		return
	}
	r.mu.Lock()
	for _, f := range feeds {
		o, sent := offsets[f.at]
		if sent && failed[f.at] == nil && f.mark.offset == o.Offset && f.mark.metadata == o.Metadata {
			f.mark.dirty = false
		}
	}
	r.mu.Unlock()
	maps.DeleteFunc(failed, func(_ strategy.TopicPartition, err error) bool {
		return errors.Is(err, partition.ErrSeeked) // a later commit sends the marked offset
	})
	m.Committer.ReportFailures(failed)
}

func (r *Run) commitAtIntervals() {
	for ctx := r.member.Shutdown.Handlers; wait.Sleep(ctx, r.member.CommitInterval); {
		r.commit(ctx, nil)
	}
}
