package supervisor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/strategy"
)

// resumeAtCommits moves the partitions that an earlier session has read without
// a mark to their committed offsets. The handler may commit in transactions,
// which the member does not see, and must not get those records again.
func (s *groupSession) resumeAtCommits() error {
	ctx := s.Context()
	for feeds := s.unmarkedFeeds(); len(feeds) > 0; {
		parts := slices.SortedFunc(maps.Keys(feeds), strategy.TopicPartition.Compare)
		offsets, err := s.parent.member.Table.FetchOffsets(ctx, parts, partition.PendingInterval)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the session gets no records, and the next one fetches again
		}
		if err != nil {
			return fmt.Errorf("fetching committed offsets: %w", err)
		}

		for _, p := range parts {
			if err := offsets.Refused[p]; err != nil {
				return fmt.Errorf("fetching the committed offset of %s: %w", partition.Name(p), err)
			}
			if o, ok := offsets.Committed[p]; ok {
				feeds[p].resumeAt(o.Offset, finished.Application(o.Metadata))
			}
			if offsets.Pending[p] == nil {
				delete(feeds, p)
			}
		}
	}
	return nil
}

// unmarkedFeeds returns the session's partitions that have delivered records,
// but have no mark.
func (s *groupSession) unmarkedFeeds() map[strategy.TopicPartition]*feed {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	feeds := map[strategy.TopicPartition]*feed{}
	for p, f := range s.parent.feeds {
		if f.session == s && f.offers.Load() > 0 && !f.Marked().Moved {
			feeds[p] = f
		}
	}
	return feeds
}

// resumeAt makes a commit the start, if it follows a delivered record. It never
// passes the position, which a log truncation may have lowered.
func (f *feed) resumeAt(committed int64, metadata string) {
	f.handing.Lock()
	defer f.handing.Unlock()
	f.Lock()
	defer f.Unlock()
	next := min(committed, session.InitialOffset(f.position))
	if f.Mark.Moved || f.first == none || next <= f.first {
		return
	}

	f.Start, f.first = partition.AtOffset(next), next
	f.Mark = session.Mark{Offset: next, Metadata: metadata}
}
