package dropin

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"
)

// A buffer is a claim's channel, with the offsets of the records in it. The
// handler receives from the channel directly. One goroutine sends.
type buffer struct {
	messages chan *sarama.ConsumerMessage
	// offsets is a ring, indexed by the number of records sent before. It also
	// holds the last record received, and the record that is being sent.
	offsets []atomic.Int64
	sent    atomic.Int64
	removed atomic.Int64 // the number of records that were taken back

	mu     sync.Mutex // held while records are taken back, and to close the channel
	closed bool
}

func newBuffer(size int) *buffer {
	return &buffer{
		messages: make(chan *sarama.ConsumerMessage, size),
		offsets:  make([]atomic.Int64, 1<<bits.Len(uint(size+2))),
	}
}

func (b *buffer) slot(n int64) *atomic.Int64 { return &b.offsets[n&int64(len(b.offsets)-1)] }

// offer sends a record if there is room.
func (b *buffer) offer(m *sarama.ConsumerMessage, offset int64) bool {
	b.slot(b.sent.Load()).Store(offset)
	select {
	case b.messages <- m:
		b.sent.Add(1)
		return true
	default:
		return false
	}
}

// await sends the record that was last passed to offer. It returns false if the
// channel named stop is closed first.
func (b *buffer) await(m *sarama.ConsumerMessage, stop <-chan struct{}) bool {
	select {
	case b.messages <- m:
		b.sent.Add(1)
		return true
	case <-stop:
		return false
	}
}

// received returns how many records the handler has received. While a send is
// under way, the result may be one too low.
func (b *buffer) received() int64 {
	for {
		sent := b.sent.Load()
		waiting := int64(len(b.messages))
		if sent == b.sent.Load() {
			return max(0, sent-waiting-b.removed.Load())
		}
	}
}

// covers reports whether a marked offset is past the first n records.
func (b *buffer) covers(marked, n int64) bool { return n == 0 || marked > b.slot(n-1).Load() }

// last returns the offset of the last record that the handler has received.
func (b *buffer) last() (offset int64, ok bool) {
	n := b.received()
	return b.slot(n - 1).Load(), n > 0
}

// next returns the offset of the first record that was sent but not received,
// even if it was taken back or dropped.
func (b *buffer) next() (offset int64, ok bool) {
	return b.slot(b.received()).Load(), len(b.messages) > 0 || b.removed.Load() > 0
}

// empty is like len(b.messages) == 0, but waits for takeBack.
func (b *buffer) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.messages) == 0
}

// takeBack empties the channel if it still has n records. Call it after the
// last send, while the handler does not receive. If the handler has received
// all the same, the records are put back so that it misses none.
func (b *buffer) takeBack(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed || len(b.messages) != n {
		return
	}

	taken := b.drain()
	if len(taken) == n {
		b.removed.Add(int64(n))
		return
	}
	for _, m := range taken {
		b.messages <- m
	}
}

func (b *buffer) drain() (taken []*sarama.ConsumerMessage) {
	for {
		select {
		case m := <-b.messages:
			taken = append(taken, m)
		default:
			return taken
		}
	}
}

// close drops the remaining records, and closes the channel. Call it once,
// after the last send.
func (b *buffer) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	dropped := b.drain()
	b.removed.Add(int64(len(dropped)))
	b.closed = true
	close(b.messages)
}
