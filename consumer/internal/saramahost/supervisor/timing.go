package supervisor

import (
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/consumer/internal/meter"
)

// A claimTimer estimates the time per record in ConsumeClaim, which has no
// per-record calls. A record counts as finished when the handler receives the
// next record. The last available record counts as finished when its offset is
// marked. If it may never be marked, its time is unknown. The timer does
// nothing if load is not measured.
type claimTimer struct {
	on          atomic.Bool // true if the timer has a stopwatch
	mu          sync.Mutex
	watch       *meter.Stopwatch
	taken, mark int64 // offsets after the last records that the handler received and marked
	received    int64 // the number of records
	pending     bool  // the last record that the handler received is not counted yet
	idle        bool  // no record is waiting for the handler
	marks       meter.Marks
}

func (t *claimTimer) begin(watch *meter.Stopwatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.watch = watch
	t.on.Store(watch != nil)
}

// drop discards the timing of the record in flight. Call it when ConsumeClaim
// has returned.
func (t *claimTimer) drop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.watch.Drop(0)
	t.pending = false
	t.taken = 0
}

// took notes that the handler has received the record at the given offset.
func (t *claimTimer) took(offset int64) {
	if !t.on.Load() {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mark < t.taken {
		t.marks.Omitted()
	}
	if t.pending && t.idle && t.marks.Late() {
		t.watch.Drop(1)
	} else if t.pending {
		t.watch.Lap()
	}

	t.taken = offset + 1
	t.received++
	t.pending = true
	t.idle = false
	t.watch.Start()
}

// marked notes that the handler has marked offset.
func (t *claimTimer) marked(offset int64) {
	if !t.on.Load() {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.mark = offset
	if t.idle {
		t.stopLocked()
	}

	if offset < t.taken {
		return
	}
	regular := t.marks.Marked(t.received)
	if regular {
		t.watch.StopDropped()
	}
}

// idling notes that no record will be sent to the handler for a while.
func (t *claimTimer) idling() {
	if !t.on.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.idle = true
	t.stopLocked()
}

func (t *claimTimer) stopLocked() {
	switch {
	case !t.pending:
	case t.mark >= t.taken:
		t.watch.Stop(1)
		t.pending = false
	case t.marks.Late():
		t.watch.Drop(1)
		t.pending = false
	}
}
