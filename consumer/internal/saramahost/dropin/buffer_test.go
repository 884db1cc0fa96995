package dropin

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/parttest"
)

func (b *buffer) offerAt(offset int64) bool {
	return b.offer(&sarama.ConsumerMessage{Offset: offset}, offset)
}

// found returns an offset, or -1 if ok is false.
func found(offset int64, ok bool) int64 {
	if !ok {
		return none
	}
	return offset
}

// The offsets have gaps, and the ring wraps around several times.
func TestBufferTracksOffsets(t *testing.T) {
	j := &parttest.Journal{T: t}
	b := newBuffer(2)
	j.Equal(found(b.last()), none)
	j.Equal(found(b.next()), none)
	b.offerAt(0)
	for offset := int64(0); offset < 300; offset += 10 {
		j.Equal(b.offerAt(offset+10), true)
		j.Equal(b.offerAt(offset+20), false)
		j.Equal((<-b.messages).Offset, offset)
		j.Equal(found(b.last()), offset)
		j.Equal(found(b.next()), offset+10)
		j.Equal(b.covers(offset, b.received()), false)
		j.Equal(b.covers(offset+1, b.received()), true)
	}
}

func TestRemovedRecordsAreNotReceived(t *testing.T) {
	j := &parttest.Journal{T: t}
	for _, remove := range []func(*buffer){(*buffer).close, func(b *buffer) { b.takeBack(2) }} {
		b := newBuffer(4)
		for offset := range int64(3) {
			b.offerAt(offset)
		}
		<-b.messages
		b.takeBack(3) // the handler has received since the count
		j.Equal(len(b.messages), 2)
		remove(b)
		j.Equal(b.empty(), true)
		j.Equal(b.received(), 1)
		j.Equal(found(b.last()), 0)
		j.Equal(found(b.next()), 1)
	}
}

func TestAnAbandonedSendDoesNotCount(t *testing.T) {
	j := &parttest.Journal{T: t}
	b := newBuffer(0)
	stop := make(chan struct{})
	close(stop)
	j.Equal(b.offerAt(5), false)
	j.Equal(b.await(&sarama.ConsumerMessage{}, stop), false)
	j.Equal(b.received(), 0)
}
