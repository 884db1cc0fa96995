package pipe

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// MaxMessage is the maximum size of a message's body, in bytes.
const MaxMessage = 256 << 20

// Read returns the body of the next message. It returns [io.EOF] only if the
// input ends between messages.
func Read(in io.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > MaxMessage {
		return nil, fmt.Errorf("the input does not start a message: as a size it exceeds %d MiB", MaxMessage>>20)
	}
	body := make([]byte, size)
	_, err := io.ReadFull(in, body)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return body, err
}

// A reader keeps its first error, and returns zero values from then on.
type reader struct {
	data   []byte
	offset int
	topics int               // number of topics, the upper bound for topic indexes
	racks  map[string]string // interned rack names, which repeat for every partition
	err    error

	// The previous member's subscription, decoded and raw. It is cached because
	// most members have the same subscription.
	subscribed    []int32
	subscribedRaw []byte
}

func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("at byte %d: %s", r.offset, fmt.Sprintf(format, args...))
	}
}

func (r *reader) fixed(n int) []byte {
	if n > len(r.data)-r.offset {
		r.fail("the message ends too early")
	}
	if r.err != nil {
		return make([]byte, n)
	}
	r.offset += n
	return r.data[r.offset-n : r.offset : r.offset]
}

func (r *reader) int32() int32 { return int32(binary.BigEndian.Uint32(r.fixed(4))) }

// count checks that the remaining data can hold n elements of at least size
// bytes each.
func (r *reader) count(n int32, size int) int {
	if n < 0 || int(n) > (len(r.data)-r.offset)/size {
		r.fail("length %d does not fit the remaining %d bytes", n, len(r.data)-r.offset)
		return 0
	}
	return int(n)
}

func (r *reader) bytes() []byte {
	n := r.int32()
	if n == -1 {
		return nil
	}
	return r.fixed(r.count(n, 1))
}

func (r *reader) string() string { return string(r.bytes()) }

func (r *reader) bool() bool { return r.fixed(1)[0] != 0 }

func (r *reader) rack() string {
	b := r.bytes()
	rack, ok := r.racks[string(b)]
	if !ok {
		if r.racks == nil {
			r.racks = map[string]string{}
		}
		rack = string(b)
		r.racks[rack] = rack
	}
	return rack
}

func (r *reader) topic() int32 {
	i := r.int32()
	if i < 0 || int(i) >= r.topics {
		r.fail("topic index %d, but there are %d topics", i, r.topics)
	}
	return i
}

func (r *reader) subscription() []int32 {
	start := r.offset
	if len(r.subscribed) > 0 && bytes.HasPrefix(r.data[start:], r.subscribedRaw) {
		r.offset += len(r.subscribedRaw)
		return r.subscribed
	}
	r.subscribed = r.list(4, r.topic)
	r.subscribedRaw = r.data[start:r.offset]
	return r.subscribed
}

func (r *reader) partitions() Partitions {
	return Partitions{Topic: r.topic(), Numbers: r.list(4, r.int32)}
}

// list reads a list whose elements take at least size bytes each. It
// returns nil for an empty list.
func (r *reader) list[T any](size int, element func() T) []T {
	n := r.count(r.int32(), size)
	if n == 0 {
		return nil
	}
	list := make([]T, n)
	for i := 0; i < n && r.err == nil; i++ {
		list[i] = element()
	}
	return list
}

type writer struct{ data []byte }

// newWriter returns a writer with four bytes reserved for the message's size.
func newWriter() *writer { return &writer{data: make([]byte, 4)} }

func (w *writer) message() []byte {
	binary.BigEndian.PutUint32(w.data, uint32(len(w.data)-4))
	return w.data
}

func (w *writer) int8(n int8)   { w.data = append(w.data, byte(n)) }
func (w *writer) int32(n int32) { w.data = binary.BigEndian.AppendUint32(w.data, uint32(n)) }

func (w *writer) bool(set bool) {
	if set {
		w.int8(1)
	} else {
		w.int8(0)
	}
}

func (w *writer) string(s string) {
	w.int32(int32(len(s)))
	w.data = append(w.data, s...)
}

func (w *writer) nullable(s string) {
	if s == "" {
		w.int32(-1)
		return
	}
	w.string(s)
}

func (w *writer) bytes(b []byte) {
	if b == nil {
		w.int32(-1)
		return
	}
	w.string(string(b))
}

func (w *writer) partitions(p Partitions) {
	w.int32(p.Topic)
	w.list(p.Numbers, w.int32)
}

func (w *writer) list[T any](list []T, element func(T)) {
	w.int32(int32(len(list)))
	for i := range list {
		element(list[i])
	}
}
