package consumer

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/IBM/sarama"
)

// A copier makes deep copies of messages. A handler may modify its messages, so
// dispatchers keep a copy for retries and DeadLetter. Each copy reuses the
// memory of the previous copy.
//
// No failure policy makes the copy needless, because any handler may return
// NotBefore. With Workers, a record gets one new copy while it waits, and
// another for each attempt.
//
// Fetching the record again would make retries depend on the broker, which may
// have deleted it. Decompressing it again would work, but only for compressed
// batches without interceptors, where the copy is a small share of the cost.
type copier struct {
	pool     *sync.Pool // set by newCopier
	messages []Message
	data     []byte
	headers  []sarama.RecordHeader
	pointers []*sarama.RecordHeader
	lists    [][]*sarama.RecordHeader
}

// copiers pools the copy buffers, so that idle partitions hold no memory. Each
// power of two in the number of records has its own pool. Otherwise every small
// batch would in time hold the buffer of a large one.
var copiers [bits.UintSize]sync.Pool

// newCopier returns a pooled copier for the given number of records.
func newCopier(records int) *copier {
	pool := &copiers[bits.Len(uint(records))]
	if c, ok := pool.Get().(*copier); ok {
		return c
	}
	return &copier{pool: pool}
}

func (c *copier) release() { c.pool.Put(c) }

// copy returns deep copies of the messages, with a nil Place field. The copies
// are valid until the next call.
func (c *copier) copy(messages []Message) []Message {
	size := 0
	for i := range messages {
		size += messages[i].size()
	}

	// Reserve all bytes at once, so that the copies share one allocation.
	c.messages = append(c.messages[:0], messages...)
	c.data = slices.Grow(c.data[:0], size)
	c.headers = c.headers[:0]
	c.pointers = c.pointers[:0]
	c.lists = c.lists[:0]

	for i := range c.messages {
		c.copyFields(&c.messages[i])
	}
	return c.messages
}

// copyFields replaces a message's key, value and headers by copies, and clears
// its Place field.
func (c *copier) copyFields(msg *Message) {
	msg.Place = nil
	msg.Key = c.copyBytes(msg.Key)
	msg.Value = c.copyBytes(msg.Value)
	if msg.headers != nil {
		msg.headers = c.copyHeaders(*msg.headers)
	}
}

// detach makes m share no memory with any other message. It clears m's Place
// field.
func (m *Message) detach() {
	c := copier{data: make([]byte, 0, m.size())}
	c.copyFields(m)
}

// save stores a message's key, value and headers, so that restore can rebuild
// the message if the handler fails. It is cheaper than copy, because it writes
// fewer pointers and so avoids the garbage collector's write barriers.
func (c *copier) save(msg *Message) {
	// The key and the value lie back to back. restore finds them by their
	// lengths.
	size := len(msg.Key) + len(msg.Value)
	if size > cap(c.data) {
		c.data = slices.Grow(c.data[:0], size)
	}
	c.data = c.data[:size]
	if len(msg.Key) > 0 { // saves a call for records without a key
		copy(c.data, msg.Key)
	}
	copy(c.data[len(msg.Key):], msg.Value)

	if msg.headers != nil {
		c.headers = c.headers[:0]
		c.pointers = c.pointers[:0]
		c.lists = c.lists[:0]
		msg.headers = c.copyHeaders(*msg.headers)
	}
}

// restore rebuilds a message from the data stored by [copier.save]. The
// result's Place field is nil.
func (c *copier) restore(msg Message) []Message {
	// Limit each slice's capacity, so that an append cannot overwrite what
	// follows.
	keyLen, valueLen := len(msg.Key), len(msg.Value)
	if keyLen > 0 {
		msg.Key = c.data[:keyLen:keyLen]
	}
	if valueLen > 0 {
		msg.Value = c.data[keyLen : keyLen+valueLen : keyLen+valueLen]
	}

	msg.Place = nil
	return []Message{msg}
}

// copyBytes copies b into c.data. It keeps nil and empty apart, as Kafka does:
// a nil value is a tombstone.
func (c *copier) copyBytes(b []byte) []byte {
	if len(b) == 0 {
		if b == nil {
			return nil
		}
		return []byte{}
	}

	c.data = append(c.data, b...)
	return slices.Clip(c.data[len(c.data)-len(b):])
}

func (c *copier) copyHeaders(headers []*sarama.RecordHeader) *[]*sarama.RecordHeader {
	first := len(c.pointers)
	for _, h := range headers {
		if h != nil { // an interceptor may have added a nil header
			c.headers = append(c.headers, sarama.RecordHeader{Key: c.copyBytes(h.Key), Value: c.copyBytes(h.Value)})
			c.pointers = append(c.pointers, &c.headers[len(c.headers)-1])
		}
	}

	c.lists = append(c.lists, slices.Clip(c.pointers[first:]))
	return &c.lists[len(c.lists)-1]
}

// size returns the bytes of the key, the value and the headers.
func (m *Message) size() int {
	size := len(m.Key) + len(m.Value)
	for _, h := range m.Headers() {
		if h != nil {
			size += len(h.Key) + len(h.Value)
		}
	}
	return size
}

// clone returns new copies of the messages. The application may keep these
// copies.
func (s *sink) clone(original []Message) []Message {
	var c copier
	messages := c.copy(original)
	place := new(s.ownPlace())
	for i := range messages {
		messages[i].Place = place
	}
	return messages
}

// cloneForRetry is like clone, but first increments the messages' retry counts.
func (s *sink) cloneForRetry(original []Message) []Message {
	for i := range original {
		original[i].retries++
	}
	return s.clone(original)
}
