package dropin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

func (s *Sessions) commitAtIntervals() {
	ctx := s.member.Shutdown.Handlers
	for wait.Sleep(ctx, s.member.CommitInterval) {
		s.mu.Lock()
		session := s.session
		s.mu.Unlock()
		if session != nil && !session.cleanedUp.Load() {
			s.commit(ctx, session.claimed(), never)
		}
	}
}

// commitOnRequest commits for the handler. Sarama makes one attempt. This
// method also rides out a move of the coordinator, unless commits are failing
// anyway, or it has taken as long as that attempt may.
func (s *Sessions) commitOnRequest(ctx context.Context, feeds []*feed) {
	if s.commitsFailing.Load() {
		s.commit(ctx, feeds, never)
		return
	}
	end := time.Now().Add(s.opts.Config.Net.ReadTimeout)
	s.commit(ctx, feeds, func(err error) bool {
		return time.Now().Before(end) && (isSilent(err) || errors.Is(err, sarama.ErrNetworkException))
	})
}

// commitFinally commits before partitions are released. As in Sarama, it
// repeats a failed attempt.
func (s *Sessions) commitFinally(ctx context.Context, feeds []*feed) {
	s.commit(ctx, feeds, func(err error) bool { return !errors.Is(err, callbacks.ErrNotOwned) })
}

// finalCommitTime limits a session's last commit. It allows for at least one
// request, however short the rebalance timeout is.
func (s *Sessions) finalCommitTime() time.Duration {
	return max(s.member.RevokeTimeout, s.opts.Config.Net.ReadTimeout)
}

func never(error) bool { return false }

// commit commits dirty marks, and retries up to Offsets.Retry.Max times for the
// errors that retriable accepts. It reports the last attempt's failures.
func (s *Sessions) commit(ctx context.Context, feeds []*feed, retriable func(error) bool) {
	failed := s.attempt(ctx, feeds)
	retries := s.opts.Config.Consumer.Offsets.Retry.Max
	for n := range retries {
		if !slices.ContainsFunc(slices.Collect(maps.Values(failed)), retriable) {
			break
		}
		waited := wait.Sleep(ctx, metadataBackoff(s.opts.Config, n, retries))
		if !waited {
			break
		}
		failed = s.attempt(ctx, feeds)
	}

	s.commitsFailing.Store(len(failed) > 0)
	if len(failed) > 0 {
		s.commitFailed.Store(true)
	}
	for _, p := range slices.SortedFunc(maps.Keys(failed), strategy.TopicPartition.Compare) {
		if err := failed[p]; !isSilent(err) { // the member has logged it
			s.opts.Send(partitionError(p, s.commitError(err)))
		}
	}
}

// attempt commits dirty marks once. If a seek has invalidated the request
// before it was sent, attempt makes a new one.
func (s *Sessions) attempt(ctx context.Context, feeds []*feed) commit.Failures {
	var dirty []*feed
	for _, f := range feeds {
		if f.marked().Dirty {
			dirty = append(dirty, f)
		}
	}

	failed := s.member.commitMarks(ctx, dirty)
	for slices.ContainsFunc(slices.Collect(maps.Values(failed)), isSeeked) {
		failed = s.member.commitMarks(ctx, dirty)
	}

	for _, f := range dirty {
		s.noteCommit(f, failed[f.at] == nil && ctx.Err() == nil)
	}
	return failed
}

func isSeeked(err error) bool { return errors.Is(err, partition.ErrSeeked) }

// commitMarks commits the feeds' dirty marks, and returns the partitions that
// failed. It reports those failures to the member's observer, except for
// [partition.ErrSeeked], which another commit mends. If ctx or the member ends
// first, the result is empty and the marks stay dirty.
func (m *Member) commitMarks(ctx context.Context, feeds []*feed) commit.Failures {
	offsets, epochs := m.dirtyMarks(feeds)
	if len(offsets) == 0 {
		return nil
	}

	err := m.Committer.CommitInEpochs(ctx, offsets, epochs)
	var failed commit.Failures
	if partial, ok := errors.AsType[*callbacks.CommitError](err); ok {
		failed = partial.Failed
	} else if err != nil {
		if ctx.Err() == nil {
			m.Log.Error("marks were not committed", "error", err)
		}
		return nil
	}

	for _, f := range feeds {
		if o, sent := offsets[f.at]; sent && failed[f.at] == nil {
			f.markClean(o)
		}
	}

	reported := maps.Clone(failed)
	maps.DeleteFunc(reported, func(_ strategy.TopicPartition, err error) bool { return isSeeked(err) })
	m.Committer.ReportFailures(reported)
	return failed
}

// dirtyMarks returns the offsets to commit. It reads each seek epoch under the
// feed's lock, so that a later ResetOffset invalidates the commit.
func (m *Member) dirtyMarks(feeds []*feed) (commit.Offsets, partition.Epochs) {
	offsets, epochs := commit.Offsets{}, partition.Epochs{}
	for _, f := range feeds {
		f.Lock()
		if f.mark.Dirty {
			offsets[f.at] = f.mark.Commit()
			epochs[f.at] = m.Table.Epoch(f.at)
		}
		f.Unlock()
	}
	return offsets, epochs
}

// markClean records a commit, unless the mark has changed since.
func (f *feed) markClean(o callbacks.Offset) {
	f.Lock()
	defer f.Unlock()
	if f.mark.Commit() == o {
		f.mark.Dirty = false
	}
}

// noteCommit records that the application has tried to commit a feed's mark.
func (s *Sessions) noteCommit(f *feed, stored bool) {
	f.Lock()
	defer f.Unlock()
	if f.mark.Offset >= 0 {
		s.evidence.Committed(f.at.Topic)
	}
	f.replaced = f.replaced || stored
	if stored && f.marker != nil { // after a truncation, the commit may be from before it
		f.truncatedAt = none
	}
}
