package dropin

import (
	"context"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// truncated lowers the marked offset to the point where the log was truncated.
// If records were sent, it ends the session and ignores their further marks,
// because those records no longer exist. It runs on the worker's goroutine.
func (s *Sessions) truncated(_ context.Context, reset callbacks.Reset) error {
	feed := s.feedOf(reset.Partition)
	if feed == nil {
		return nil
	}

	feed.sending.Lock()
	defer feed.sending.Unlock()
	feed.Lock()
	defer feed.Unlock()
	if w := s.member.Table.Worker(feed.at); w == nil || w.Repositioned() {
		return nil // the new fetch detects the truncation again, if it matters there
	}

	feed.position = partition.AtOffset(reset.Next)
	feed.publishPosition()
	if feed.began != none {
		feed.began = min(feed.began, reset.Next)
		feed.stopped = min(feed.stopped, reset.Next)
	}

	claim := feed.reader.Load()
	sent := claim != nil && claim.buffer.sent.Load() > 0
	wasDirty := feed.mark.Dirty
	feed.mark.Truncate(reset.Next)
	if !sent && !reset.Diverged {
		// The claim began beyond the log's end. As in Sarama, that alone
		// commits nothing.
		feed.mark.Dirty = wasDirty
		return nil
	}

	// The committed offset may lie in the truncated part. Until the next
	// commit, sessions start at truncatedAt instead.
	feed.truncatedAt = reset.Next
	feed.outdated = none
	if sent {
		feed.marker = nil
		claim.fail(sarama.ErrOffsetOutOfRange)
	}
	return nil
}

// predatesTruncationLocked notes a fetched offset, and reports whether it lies
// in the truncated part of the log. Once the offset changes, a transaction may
// have committed it, so the truncation is forgotten.
func (f *feed) predatesTruncationLocked(committed int64) bool {
	if f.outdated == none {
		f.outdated = committed
	}
	if committed != f.outdated {
		f.truncatedAt = none
	}
	return f.truncatedAt != none && committed > f.truncatedAt
}
