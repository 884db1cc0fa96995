package consumer

import (
	"errors"
	"math/bits"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

var errReuseNeedsRun = errors.New("consumer: Config.ReuseMessages works only with Run and RunBatches, " +
	"not with Poll or SaramaHandler")

// A slab is the memory of the messages that one Dispatch delivers, with
// [Config.ReuseMessages]. Its methods do nothing if it is nil.
type slab struct {
	pool     *sync.Pool
	messages []Message
	// fields has the bytes of each record as it was fetched, for [slab.expire].
	// The application may put its own memory into a message.
	fields [][][]byte
	kept   bool
}

// slabs has a pool for each power of two, so that a partition with few records does
// not hold the slab of many.
var slabs [bits.UintSize]sync.Pool

// readReusing is like [sink.read], but takes the messages from a slab if the
// configuration allows it.
func (s *sink) readReusing(fetched *fetch.Batch, n int) ([]Message, *slab) {
	if !s.cfg.ReuseMessages {
		return s.read(fetched, n), nil
	}

	class := bits.Len(uint(n))
	memory, ok := slabs[class].Get().(*slab)
	if !ok {
		memory = &slab{pool: &slabs[class]}
	}
	memory.messages = s.readInto(slices.Grow(memory.messages, n)[:n], fetched)

	if raceEnabled {
		memory.keep() // a message that is kept must stay overwritten
		for i := range memory.messages {
			memory.fields = append(memory.fields, fieldsOf(&memory.messages[i]))
		}
	}
	return slices.Clip(memory.messages), memory
}

func fieldsOf(m *Message) [][]byte {
	fields := [][]byte{m.Key, m.Value}
	for _, h := range m.Headers() {
		fields = append(fields, h.Key, h.Value)
	}
	return fields
}

// expiredText overwrites a record under the race detector. Whoever finds it in a
// test can search for it.
const expiredText = "<kept after its handler returned; see consumer.Config.ReuseMessages>"

// expire overwrites the messages from index i to below j under the race detector,
// so that a handler that keeps one fails in its first test.
func (s *slab) expire(i, j int) {
	if !raceEnabled || s == nil {
		return
	}

	for ; i < j; i++ {
		for _, field := range s.fields[i] {
			for at := range field {
				field[at] = expiredText[at%len(expiredText)]
			}
		}
		s.messages[i] = Message{
			Place:  &Place{Topic: expiredText, Partition: -1},
			Offset: none, Key: s.fields[i][0], Value: s.fields[i][1],
		}
	}
}

// keep leaves the slab to the garbage collector.
func (s *slab) keep() {
	if s != nil {
		s.kept = true
	}
}

// release makes the slab available again, once its handler calls have returned.
func (s *slab) release() {
	if s == nil || s.kept {
		return
	}

	// An idle slab must not keep records alive.
	clear(s.messages)
	s.messages = s.messages[:0]
	s.pool.Put(s)
}
