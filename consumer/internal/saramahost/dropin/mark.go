package dropin

import (
	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
)

// initialOffset converts a start position to a Sarama initial offset.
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
	Moved    bool // reading resumes at this offset instead of the feed's start
	Dirty    bool // the mark is not committed yet
}

// markAt returns the mark of a partition that begins at a start position.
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
