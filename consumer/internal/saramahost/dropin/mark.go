package dropin

import (
	"context"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// initialOffset converts a start offset to a Sarama initial offset.
func initialOffset(s callbacks.Start) int64 {
	switch s.From {
	case callbacks.FromOffset:
		return s.Offset
	case callbacks.FromLatest:
		return sarama.OffsetNewest
	case callbacks.FromCommitted, callbacks.FromEarliest, callbacks.FromTimestamp:
	}
	return sarama.OffsetOldest
}

// A markedOffset, or mark, is where a partition's consumption resumes.
type markedOffset struct {
	Offset   int64 // negative if no offset is marked
	Metadata string
	Moved    bool // reading resumes at this offset instead of the feed's start offset
	Dirty    bool // the mark is not committed yet
}

// markAt returns the mark of a partition that begins at a start offset.
func markAt(start callbacks.Start) markedOffset {
	return markedOffset{Offset: max(none, initialOffset(start))}
}

// Raise applies MarkOffset, and reports whether the mark has changed.
func (m *markedOffset) Raise(offset int64, metadata string) bool {
	if offset <= m.Offset {
		return false
	}
	*m = markedOffset{Offset: offset, Metadata: metadata, Moved: true, Dirty: true}
	return true
}

// Lower applies ResetOffset, and reports whether the mark has changed.
func (m *markedOffset) Lower(offset int64, metadata string) bool {
	if offset > m.Offset {
		return false
	}
	*m = markedOffset{Offset: offset, Metadata: metadata, Moved: true, Dirty: true}
	return true
}

// Truncate lowers a mark that lies beyond the point where the log was
// truncated, and reports whether it did.
func (m *markedOffset) Truncate(next int64) bool {
	if m.Offset <= next {
		return false
	}
	return m.Lower(next, m.Metadata)
}

// Commit returns the offset to commit for the mark.
func (m *markedOffset) Commit() callbacks.Offset {
	return callbacks.Offset{Offset: m.Offset, Metadata: m.Metadata}
}

// An undo remembers a partition's mark as it was when the handler received its
// last record. If the handler then panics, the later marks may come from
// deferred calls, and cover records that were not processed.
//
// A receive from a channel cannot be observed, and the count of received
// records may be one too low. When in doubt, an undo keeps the older mark.
type undo struct {
	mark     markedOffset
	received int64 // the count of received records when mark was taken
	latest   int64 // the count at the latest mark
	used     bool  // there has been a mark
	// inRun is true if the next mark may follow without another receive, as
	// when a handler marks each record of a batch.
	inRun bool
}

// note is called for each mark, with the previous one. The parameter caughtUp
// is true if the new mark covers all received records.
func (u *undo) note(previous markedOffset, received int64, caughtUp bool) {
	first := !u.used || received != u.latest && !u.continues(received)
	u.used = true
	u.latest = received
	if first {
		u.mark = previous
		u.received = received
	}
	u.inRun = !first || !caughtUp
}

// continues reports whether the handler may still be marking the same batch.
func (u *undo) continues(received int64) bool { return u.inRun && received <= u.received+1 }

// undoMarks makes the record that panicked come again. The claim's last record
// must have been sent.
func (c *claim) undoMarks() {
	f := c.feed
	last, received := c.buffer.last()
	f.Lock()
	to := f.mark
	inBatch := c.undo.continues(c.buffer.received()) && c.undo.mark.Offset < to.Offset
	if received && (to.Offset > last || inBatch) {
		to = c.undo.mark
		if to.Offset < 0 || to.Offset > last {
			to = markedOffset{Offset: c.began, Moved: true}
		}
	}
	f.Unlock()
	f.restore(to)
}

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
