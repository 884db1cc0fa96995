package dropin

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/meter"
)

// sampleInterval is how often the buffer of a handler that marks late is read.
const sampleInterval = 2 * time.Millisecond

// A timer estimates the time per record in ConsumeClaim, which has no
// per-record calls. The handler counts as busy from a send until it has marked
// all that was sent. A record is finished when it is marked, or when the
// handler has received the next one.
//
// If the handler does not mark each record before it receives the next, the
// time of its last record may be unknown. The timer does nothing if load is not
// measured.
type timer struct {
	buffer *buffer
	on     atomic.Bool

	mu      sync.Mutex
	watch   *meter.Stopwatch
	busy    bool
	sent    int64 // the number of records that were sent or are being sent
	counted int64 // the number of records that are finished or dropped
	mark    int64 // the last marked offset
	marks   meter.Marks
	sampler *time.Timer // set while a sample is due
	backlog bool        // a sample has seen waiting records since the handler became busy
}

// sending notes that a record is about to be sent.
func (t *timer) sending(watch *meter.Stopwatch) {
	if watch == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.watch = watch
	t.on.Store(true)

	t.observeLocked(t.buffer.received())
	t.sent = t.buffer.sent.Load() + 1
	if !t.busy {
		t.busy = true
		t.backlog = false
		t.watch.Start()
	}
	t.scheduleLocked()
}

// marked notes that the handler has marked an offset.
func (t *timer) marked(offset, received int64) {
	if !t.on.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()

	t.observeLocked(received)
	t.mark = offset
	switch sent := t.buffer.sent.Load(); {
	case !t.busy:
	case t.sent-received <= 1 && t.buffer.covers(offset, t.sent) && t.sent <= sent+1:
		t.watch.Stop(int(t.sent - t.counted))
		t.counted = t.sent
		t.busy = false
	case t.buffer.covers(offset, received):
		t.countLocked(received)
	}
	t.scheduleLocked()

	if !t.buffer.covers(offset, received) {
		return
	}
	regular := t.marks.Marked(received)
	if regular {
		t.watch.StopDropped()
	}
}

// observeLocked counts the records before the last one that was received.
func (t *timer) observeLocked(received int64) {
	if received-1 > t.counted && !t.buffer.covers(t.mark, received-1) {
		unwatched := t.sampler == nil && !t.marks.Late() && t.mark > 0
		t.marks.Omitted()
		if unwatched && t.busy { // the handler may have been idle since the record that it did not mark
			t.watch.Drop(int(received - 1 - t.counted))
			t.counted = received - 1
			t.watch.Start()
		}
	}
	t.countLocked(received - 1)
}

func (t *timer) countLocked(finished int64) {
	n := finished - t.counted
	if n <= 0 || !t.busy {
		return
	}
	t.counted = finished
	if n == 1 {
		t.watch.Lap()
	} else {
		t.watch.Stop(int(n))
	}
	t.watch.Start()
}

// scheduleLocked keeps sampling a busy handler, unless its marks tell enough.
func (t *timer) scheduleLocked() {
	if t.busy && t.sampler == nil && (t.marks.Late() || t.mark == 0) {
		t.sampler = time.AfterFunc(sampleInterval, t.sample)
	}
}

func (t *timer) sample() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sampler = nil
	if !t.busy {
		return
	}

	received := t.buffer.received()
	idle := received == t.sent
	if idle && !t.backlog && received-1 > t.counted { // the records took an unknown part of one interval
		t.watch.Drop(0)
		t.watch.Start()
		t.watch.Stop(int(received - 1 - t.counted))
		t.marks.Omitted()
		t.dropLocked()
		return
	}

	t.observeLocked(received)
	t.backlog = true
	switch {
	case !idle:
		t.scheduleLocked()
	case t.marks.Late():
		t.dropLocked()
	}
}

func (t *timer) dropLocked() {
	t.watch.Drop(int(t.sent - t.counted))
	t.counted = t.sent
	t.busy = false
}

// stop discards the timing of the record in flight. Call it when ConsumeClaim
// has returned.
func (t *timer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counted = t.sent
	t.dropLocked()
}
