package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstFetchWithIDs is the first version of Fetch that names topics by id.
const firstFetchWithIDs = 13

var errMalformed = errors.New("malformed response: a length exceeds its size")

// A body reads the part of a response that follows the header. After an error,
// its methods read nothing.
type body struct {
	fields []byte // the bytes for kmsg to decode; excludes the records of a fetch response
	size   int

	from     *bufio.Reader
	left     int
	flexible bool
	err      error
}

// read reads the response to a request.
func (c *Conn) read(request kmsg.Request, timeout time.Duration) *body {
	defer c.setProgress(time.Time{})

	var head [8]byte
	socket := deadlineReader{c, timeout}
	_, err := io.ReadFull(socket, head[:])
	size, correlation := int32(binary.BigEndian.Uint32(head[:])), int32(binary.BigEndian.Uint32(head[4:]))
	switch {
	case err != nil:
		return &body{err: err}
	case correlation != c.correlation || size < 4:
		const format = "malformed response: size %d, correlation id %d instead of %d"
		return &body{err: fmt.Errorf(format, size, correlation, c.correlation)}
	case size > sarama.MaxResponseSize:
		return &body{err: fmt.Errorf("%w: %d bytes", ErrTooLarge, size)}
	}

	b := &body{size: int(size - 4), left: int(size - 4), from: &c.buffered, flexible: request.IsFlexible()}
	b.from.Reset(io.LimitReader(socket, int64(b.size)))
	if request.Key() != kmsg.ApiVersions.Int16() { // the ApiVersions header never has tags
		b.tags()
		b.fields = nil
	}

	if request.Key() == kmsg.Fetch.Int16() {
		b.fetchTopics(request.GetVersion(), c.NewBuffer, func(records []byte) {
			c.meters.fetchSize.Update(int64(len(records)))
			c.OnRecords(records)
		})
	}
	b.take(b.left)
	return b
}

// fetchTopics reads a fetch response of version 3 or later up to the end of its
// topics.
func (b *body) fetchTopics(version int16, newBuffer func(int) []byte, onRecords func([]byte)) {
	// since returns a field's size, or 0 if this version does not have it yet.
	since := func(first int16, size int) int {
		if version < first {
			return 0
		}
		return size
	}

	b.take(4 + since(7, 2+4)) // throttle time, error code, session id
	b.array(func() {
		if version >= firstFetchWithIDs {
			b.take(16) // topic id
		} else {
			nameSize := b.length(2)
			b.take(nameSize)
		}

		b.array(func() {
			b.take(4 + 2 + 8 + since(4, 8) + since(5, 8)) // partition, error code, three offsets
			if version >= 4 {
				b.array(func() { b.take(8 + 8) }) // aborted transactions
			}
			b.take(since(11, 4)) // preferred replica

			// The records get a buffer of their own, so that a slow partition
			// does not keep the whole response in memory.
			lengthAt := len(b.fields)
			size := b.length(4)
			var records []byte
			if newBuffer != nil {
				records = newBuffer(min(size, b.left))
			}
			records = b.appendTo(records, size)
			if b.err == nil {
				onRecords(records)
			}

			// Replace their length, so that kmsg decodes a partition without
			// records.
			b.fields = b.fields[:lengthAt]
			if b.flexible {
				b.fields = append(b.fields, 0) // null
			} else {
				b.fields = append(b.fields, 0, 0, 0, 0)
			}
		})
	})
}

func (b *body) appendTo(to []byte, n int) []byte {
	if b.err == nil && n > b.left {
		b.err = errMalformed
	}
	if b.err != nil {
		return to
	}

	at := len(to)
	to = slices.Grow(to, n)[:at+n]
	_, b.err = io.ReadFull(b.from, to[at:])
	b.left -= n
	return to
}

// take reads n bytes into b.fields, and reports whether it succeeded.
func (b *body) take(n int) bool {
	b.fields = b.appendTo(b.fields, n)
	return b.err == nil
}

func (b *body) uvarint() int {
	at := len(b.fields)
	for b.take(1) && b.fields[len(b.fields)-1] >= 0x80 && len(b.fields)-at < binary.MaxVarintLen32 {
	}
	n, _ := binary.Uvarint(b.fields[at:]) // kmsg reports an invalid varint later
	return int(min(n, uint64(b.size)+2))
}

// length reads the length of a string or an array, and returns 0 for null. In
// non-flexible versions, the length takes width bytes.
func (b *body) length(width int) int {
	switch at := len(b.fields); {
	case b.flexible:
		return max(0, b.uvarint()-1)
	case !b.take(width):
		return 0
	case width == 2:
		return max(0, int(int16(binary.BigEndian.Uint16(b.fields[at:]))))
	default:
		return max(0, int(int32(binary.BigEndian.Uint32(b.fields[at:]))))
	}
}

func (b *body) array(element func()) {
	for n := b.length(4); n > 0 && b.err == nil; n-- {
		element()
		b.tags()
	}
}

func (b *body) tags() {
	if !b.flexible {
		return
	}
	for n := b.uvarint(); n > 0 && b.err == nil; n-- {
		b.uvarint() // the tag
		b.take(b.uvarint())
	}
}

// A deadlineReader renews the deadline on each read, so that a slow connection
// does not time out while data still arrives.
type deadlineReader struct {
	conn    *Conn
	timeout time.Duration
}

func (r deadlineReader) Read(b []byte) (int, error) {
	// SetReadDeadline fails only on a closed connection, and then Read fails
	// too.
	_ = r.conn.socket.SetReadDeadline(time.Now().Add(r.timeout))
	n, err := r.conn.socket.Read(b)
	if n > 0 {
		r.conn.setProgress(time.Now())
	}
	return n, err
}
