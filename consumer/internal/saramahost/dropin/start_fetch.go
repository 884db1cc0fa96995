package dropin

import (
	"context"

	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// refreshMarks replaces an earlier session's marks with the committed offsets,
// because Sarama starts each session there. The two can differ if the
// application commits in a transaction, or leaves marks uncommitted. It returns
// the coordinator's refusal, if any.
func (s *groupSession) refreshMarks(ctx context.Context) error {
	stale := s.staleFeeds()
	for len(stale) > 0 {
		offsets, err := s.parent.member.Table.FetchOffsets(ctx, stale, partition.PendingInterval)
		switch {
		case wait.Closed(ctx.Done()):
			return nil
		case err != nil:
			return err
		case len(offsets.Pending) == 0:
			return s.adopt(stale, offsets)
		}
	}
	return nil
}

// staleFeeds returns the partitions whose committed offsets must be fetched.
// From then on, that holds for all of the session's partitions.
func (s *groupSession) staleFeeds() (stale []strategy.TopicPartition) {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	for _, f := range s.claimed() {
		if f.stale {
			stale = append(stale, f.at)
		}
		f.stale = true
	}
	return stale
}

func (s *groupSession) adopt(parts []strategy.TopicPartition, offsets partition.Offsets) error {
	parent := s.parent
	parent.mu.Lock()
	defer parent.mu.Unlock()
	for _, p := range parts {
		if err := offsets.Refused[p]; err != nil {
			return err
		}
		if _, ok := offsets.Committed[p]; ok {
			parent.evidence.Committed(p.Topic)
		}
		if f := s.feed(p.Topic, p.Partition); f != nil {
			f.adopt(offsets)
		}
	}
	return nil
}

// adopt sets the mark to the committed offset.
func (f *feed) adopt(offsets partition.Offsets) {
	f.Lock()
	defer f.Unlock()
	o, ok := offsets.Committed[f.at]
	metadata := finished.Application(o.Metadata)
	outdated := ok && f.predatesTruncationLocked(o.Offset)

	if outdated {
		f.mark = markedOffset{Offset: f.truncatedAt, Metadata: metadata, Moved: true, Dirty: true}
		return
	}
	if ok && (f.replaced || o.Offset != f.committed) { // a transaction commits unseen
		f.mark = markedOffset{Offset: o.Offset, Metadata: metadata, Moved: true}
		return
	}

	if !ok && f.committed != none {
		f.startOverLocked()
	}
	if stored, ok := offsets.Starts[f.at]; ok {
		f.start = stored.Start
	}
	f.mark = markedOffset{Offset: max(none, f.initial), Metadata: metadata}
}
