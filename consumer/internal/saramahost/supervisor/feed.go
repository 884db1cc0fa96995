package supervisor

import (
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// A feed holds a partition's state for as long as the member owns it. To change
// its Start, hold the f.handing mutex as well as its own lock.
type feed struct {
	*session.Feed

	// Supervisor.mu guards these fields.
	session       *groupSession // the latest session that claimed the partition, or nil
	claim         *claim        // the latest claim, or nil
	leaving       bool          // the partition is being released, and gets no new claim
	truncatedFrom int64         // the offset after the records that were offered before the last truncation

	attempt   atomic.Pointer[attempt] // the latest ConsumeClaim call, or nil
	attempted wait.Signal
	gone      atomic.Bool  // the member no longer owns the partition
	taken     atomic.Int64 // the last offset that ConsumeClaim received; initially the start offset
	offered   atomic.Int64 // the last offset that was offered on the messages channel
	offers    atomic.Int64 // number of records offered on the messages channel
	highWater atomic.Int64
	timer     claimTimer

	// handing is held while a record is being sent to ConsumeClaim. The send is
	// abandoned when that ConsumeClaim call ends.
	handing  sync.Mutex
	position callbacks.Start // position of the next record
	first    int64           // the offset that the start position resolved to, or -1
}

func newFeed(shared *session.Feed) *feed {
	f := &feed{Feed: shared, position: shared.Start, first: none, attempted: wait.NewSignal()}
	f.taken.Store(session.InitialOffset(shared.Start))
	return f
}

// moveToMark seeks to the marked offset, and returns the InitialOffset for the
// next ConsumeClaim call. Prefetched records are kept if every delivered record
// was marked.
func (f *feed) moveToMark(m *Member) int64 {
	f.handing.Lock()
	defer f.handing.Unlock()
	f.Lock()
	defer f.Unlock()
	f.timer.drop()
	if f.Mark.Moved && f.Mark.Offset < 0 { // Sarama uses Offsets.Initial for a negative offset
		f.Start = m.Start
		f.first = none
		f.Mark.Moved = false
	}

	to, initial := f.Start, session.InitialOffset(f.Start)
	if f.Mark.Moved {
		to, initial = partition.AtOffset(f.Mark.Offset), f.Mark.Offset
	} else if f.first != none { // looking up the start position again could give a later offset
		to = partition.AtOffset(f.first)
	}

	if to != f.position {
		f.position = to
		_ = m.Table.Seek(f.At, to) // Seek fails only for a stopped worker, which delivers nothing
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
