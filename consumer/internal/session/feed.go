package session

import (
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A feed holds a partition's state for as long as the member owns it.
type feed struct {
	at strategy.TopicPartition

	// Run.mu guards these fields.
	mark mark
	// start is the position to read from if no offset is marked. To change it,
	// hold the f.handing mutex as well as Run.mu.
	start     callbacks.Start
	committed int64    // the committed offset when the start position was chosen, or -1
	session   *session // the latest session that claimed the partition, or nil
	claim     *claim   // the latest claim, or nil
	leaving   bool     // the partition is being released, and gets no new claim
	used      bool     // a session started by Run.Consume has claimed the partition

	attempt   atomic.Pointer[attempt] // the latest ConsumeClaim call, or nil
	attempted wait.Signal
	gone      atomic.Bool  // the member no longer owns the partition
	taken     atomic.Int64 // the last offset that ConsumeClaim received; initially the start offset
	offered   atomic.Int64 // the last offset that was offered on the messages channel
	offers    atomic.Int64 // number of records offered on the messages channel
	highWater atomic.Int64
	timer     claimTimer

	// The handing mutex is held while a record is being sent to ConsumeClaim.
	// The send is abandoned when that ConsumeClaim call ends.
	handing  sync.Mutex
	position callbacks.Start // position of the next record
	first    int64           // the offset that the start position resolved to, or -1
}

func newFeed(p strategy.TopicPartition, from partition.Start, metadata string) *feed {
	f := &feed{at: p, start: from.Start, position: from.Start, first: none, attempted: wait.NewSignal()}
	if f.mark.offset = none; from.From == callbacks.FromOffset {
		f.mark.offset = from.Offset // ignore attempts to mark an offset below the start offset
	}
	if from.Resumed {
		f.mark.metadata = metadata
	}
	f.taken.Store(initialOffset(from.Start))
	return f
}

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

// moveToMarkLocked seeks to the marked offset, and returns the InitialOffset
// for the next ConsumeClaim call. Prefetched records are kept if every
// delivered record was marked.
func (f *feed) moveToMarkLocked(m *Member) int64 {
	f.handing.Lock()
	defer f.handing.Unlock()
	f.timer.drop()
	if f.mark.moved && f.mark.offset < 0 { // Sarama uses Offsets.Initial for a negative offset
		f.start, f.first, f.committed, f.mark.moved = m.Start, none, none, false
	}
	to, initial := f.start, initialOffset(f.start)
	if f.mark.moved {
		to, initial = partition.AtOffset(f.mark.offset), f.mark.offset
	} else if f.first != none { // looking up the start position again could give a later offset
		to = partition.AtOffset(f.first)
	}
	if to != f.position {
		f.position = to
		_ = m.Table.Seek(f.at, to) // Seek fails only for a stopped worker, which delivers nothing
	}
	return initial
}

// lastTaken returns the last offset that a finished ConsumeClaim call received.
// It takes the lock, because ConsumeClaim may return before the worker has
// recorded that offset.
func (f *feed) lastTaken() int64 {
	f.handing.Lock()
	defer f.handing.Unlock()
	return f.taken.Load()
}
