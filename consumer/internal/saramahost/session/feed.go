package session

import (
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// A Feed holds a partition's marked offset for as long as the member owns it.
// Code that holds the feed's lock may call the partition table.
type Feed struct {
	At strategy.TopicPartition

	sync.Mutex // guards the fields below
	Mark       Mark
	Start      callbacks.Start // the position to read from if no offset is marked
}

// NewFeed returns the feed of an assigned partition. The parameter set is the
// start that the application's OnAssign chose, if any.
func (m *Member) NewFeed(p strategy.TopicPartition, a *callbacks.Assignment, set callbacks.Start) *Feed {
	committed, ok := a.Committed[p]
	from := m.Table.ChooseStart(p, set, committed.Offset, ok)
	f := &Feed{At: p, Start: from.Start, Mark: MarkAt(from.Start)}
	if from.Resumed {
		f.Mark.Metadata = committed.Metadata
	}
	return f
}

// Marked returns the feed's mark. It takes the lock.
func (f *Feed) Marked() Mark {
	f.Lock()
	defer f.Unlock()
	return f.Mark
}

// InitialOffset converts a start position to a Sarama initial offset.
func InitialOffset(s callbacks.Start) int64 {
	switch s.From {
	case callbacks.FromOffset:
		return s.Offset
	case callbacks.FromLatest:
		return sarama.OffsetNewest
	case callbacks.FromCommitted, callbacks.FromEarliest, callbacks.FromTimestamp:
	}
	return sarama.OffsetOldest
}

// A Mark is a partition's marked offset, at which consumption resumes.
type Mark struct {
	Offset   int64 // negative if no offset is marked
	Metadata string
	Moved    bool // reading resumes at this offset instead of the feed's start
	Dirty    bool // the mark is not committed yet
}

// MarkAt returns the mark of a partition that begins at a start position.
func MarkAt(start callbacks.Start) Mark {
	return Mark{Offset: max(partition.NoOffset, InitialOffset(start))}
}

// Raise applies MarkOffset, and reports whether the mark has changed.
func (m *Mark) Raise(offset int64, metadata string) bool {
	if offset <= m.Offset {
		return false
	}
	*m = Mark{Offset: offset, Metadata: metadata, Moved: true, Dirty: true}
	return true
}

// Lower applies ResetOffset, and reports whether the mark has changed.
func (m *Mark) Lower(offset int64, metadata string) bool {
	if offset > m.Offset {
		return false
	}
	*m = Mark{Offset: offset, Metadata: metadata, Moved: true, Dirty: true}
	return true
}

// Truncate lowers a mark that lies beyond the point where the log was
// truncated, and reports whether it did.
func (m *Mark) Truncate(next int64) bool {
	if m.Offset <= next {
		return false
	}
	return m.Lower(next, m.Metadata)
}

// Commit returns the offset to commit for the mark.
func (m *Mark) Commit() callbacks.Offset {
	return callbacks.Offset{Offset: m.Offset, Metadata: m.Metadata}
}
