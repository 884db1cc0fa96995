package protocol

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/assignkit/assignkit/strategy"
)

// A reader decodes fields in sequence. After the first error it returns zero
// values, so callers check err only at the end.
type reader struct {
	format string
	data   []byte
	at     int
	err    *DecodeError
}

// result returns r.err, avoiding a typed nil.
func (r *reader) result() error {
	if r.err == nil {
		return nil
	}
	return r.err
}

// fail records the first error and skips the remaining data.
func (r *reader) fail(field string, at int, cause error) {
	if r.err == nil {
		r.err = &DecodeError{Format: r.format, Field: field, Offset: at, Err: cause}
		r.at = len(r.data)
	}
}

// within prefixes the error's field with a list name and index.
func (r *reader) within(list string, i int) {
	if r.err.Field == "" {
		r.err.Field = fmt.Sprintf("%s[%d]", list, i)
		return
	}
	r.err.Field = fmt.Sprintf("%s[%d].%s", list, i, r.err.Field)
}

func (r *reader) left() int { return len(r.data) - r.at }

func (r *reader) int8(field string) uint8 {
	if r.left() < 1 {
		r.fail(field, r.at, ErrTruncated)
		return 0
	}
	r.at++
	return r.data[r.at-1]
}

func (r *reader) int16(field string) int16 {
	if r.left() < 2 {
		r.fail(field, r.at, ErrTruncated)
		return 0
	}
	r.at += 2
	return int16(binary.BigEndian.Uint16(r.data[r.at-2:]))
}

func (r *reader) int32(field string) int32 {
	if r.left() < 4 {
		r.fail(field, r.at, ErrTruncated)
		return 0
	}
	r.at += 4
	return int32(binary.BigEndian.Uint32(r.data[r.at-4:]))
}

func (r *reader) int64(field string) int64 {
	if r.left() < 8 {
		r.fail(field, r.at, ErrTruncated)
		return 0
	}
	r.at += 8
	return int64(binary.BigEndian.Uint64(r.data[r.at-8:]))
}

// version reads a version number, and caps it at the newest supported version.
func (r *reader) version(newest int16) int16 {
	v := r.int16("version")
	if v < 0 {
		r.fail("version", r.at-2, ErrVersion)
	}
	return min(v, newest)
}

// count reads an array's length; a null array has length 0. The last argument
// is the minimum size of an entry. The entries must fit in the remaining data,
// so the result is safe to allocate.
func (r *reader) count(field string, least int) int {
	at := r.at
	n := int(r.int32(field))
	switch {
	case n == -1:
		return 0
	case n < 0:
		r.fail(field, at, ErrLength)
		return 0
	case n > r.left()/least:
		r.fail(field, at, ErrTruncated)
		return 0
	}
	return n
}

// bytes reads a byte array without copying it. It returns nil for null.
func (r *reader) bytes(field string) []byte {
	at := r.at
	return r.counted(field, at, int(r.int32(field)))
}

// text reads a string without copying it. It returns nil for null.
func (r *reader) text(field string) []byte {
	at := r.at
	return r.counted(field, at, int(r.int16(field)))
}

// counted reads n bytes, or null if n is -1. Errors point to the given offset.
func (r *reader) counted(field string, at, n int) []byte {
	switch {
	case r.err != nil || n == -1:
		return nil
	case n < 0:
		r.fail(field, at, ErrLength)
		return nil
	case n > r.left():
		r.fail(field, at, ErrTruncated)
		return nil
	}
	r.at += n
	return r.data[r.at-n : r.at : r.at]
}

// name reads a topic name and returns its number in p. The last two arguments
// are passed to [names.find].
func (r *reader) name(field string, p *pool, after, step int32) int32 {
	at := r.at
	raw := r.text(field)
	if raw == nil {
		r.fail(field, at, ErrLength) // a topic name must not be null; an earlier error takes precedence
		return after
	}
	n := p.names.find(raw, after, step)
	if n < 0 {
		r.fail(field, at, ErrText)
		return after
	}
	return n
}

// names reads an array of names, as their numbers in p.
func (r *reader) names(field string, p *pool) []int32 {
	numbers := make([]int32, r.count(field, 2))
	at := int32(-1)
	for i := range numbers {
		at = r.name("", p, at, 1)
		if r.err != nil {
			r.within(field, i)
			return nil
		}
		numbers[i] = at
	}
	return numbers
}

// partitions reads an array of topics with their partitions. Like the encoder,
// it drops topics without partitions.
func (r *reader) partitions(field string, shared *pool) []strategy.TopicPartitions {
	start := r.at
	entries := r.count(field, 6) // an entry has at least a name's length and a count
	if entries == 0 {
		return nil
	}

	// The number of partitions is not known yet, so borrow space for as many as
	// the remaining bytes can hold. Only the used part is consumed.
	list := shared.entries(entries)
	numbers := shared.numbers(r.left() / 4)
	kept := 0 // in list
	used := 0 // in numbers

	// The distance between the last two topics' numbers predicts the next
	// topic. A correct guess saves looking its name up.
	topic := int32(-1)
	step := int32(1)
	for i := range entries {
		next, count := r.entry(shared, topic, step)
		if r.err != nil {
			r.within(field, i)
			return nil
		}
		step = next - topic
		topic = next
		if count == 0 {
			continue
		}

		from := used
		raw := r.data[r.at : r.at+4*count]
		for ; len(raw) >= 4; raw = raw[4:] {
			numbers[used] = int32(binary.BigEndian.Uint32(raw))
			used++
		}
		r.at += 4 * count
		list[kept] = strategy.TopicPartitions{Topic: shared.names.list[topic], Partitions: numbers[from:used:used]}
		kept++
	}

	shared.consume(kept, used)
	if kept == 0 {
		return nil
	}
	list = list[:kept:kept]

	// An unchanged assignment can reuse these bytes, unless they include an
	// empty topic, which the encoder would drop.
	shared.partitions = list
	shared.raw = nil
	if kept == entries {
		shared.raw = r.data[start:r.at:r.at]
	}
	return list
}

// entry reads an entry's topic and partition count. A large group has a million
// entries, so valid ones take a fast path. The slow path reports errors.
func (r *reader) entry(p *pool, after, step int32) (topic int32, count int) {
	data := r.data[r.at:]
	if len(data) >= 6 {
		n := int(binary.BigEndian.Uint16(data))
		if n <= math.MaxInt16 && n <= len(data)-6 {
			name, head := data[2:2+n], 2+n+4
			count := int(int32(binary.BigEndian.Uint32(data[2+n:])))
			if count >= 0 && count <= (len(data)-head)/4 {
				guess := int(after) + int(step)
				if guess < 0 || guess >= len(p.names.list) || !p.names.is(int32(guess), name) {
					guess = int(p.names.find(name, after, 1))
				}
				if guess >= 0 {
					r.at += head
					return int32(guess), count
				}
			}
		}
	}

	topic = r.name("topic", p, after, step)
	return topic, r.count("partitions", 4)
}

// rack reads a nullable rack name. It returns "" for null.
func (r *reader) rack(field string, p *pool) string {
	at := r.at
	raw := r.text(field)
	if len(raw) == 0 {
		return ""
	}
	if !utf8.Valid(raw) {
		r.fail(field, at, ErrText)
		return ""
	}
	return p.rack(raw)
}

// Causes of a [DecodeError].
var (
	// ErrTruncated means that a field extends past the end of the data.
	ErrTruncated = errors.New("unexpected end of data")
	// ErrLength means that a length is invalid for its field.
	ErrLength = errors.New("the length is negative")
	// ErrVersion means that the version is negative.
	ErrVersion = errors.New("the version is negative")
	// ErrText means that a name is not UTF-8.
	ErrText = errors.New("the text is not UTF-8")
	// ErrOrder means that tags or label keys are unsorted or repeated.
	ErrOrder = errors.New("out of order")
)

var (
	// ErrLimit means that a value exceeds its format's limits. Encoders and
	// [DecodeUserData] return it.
	ErrLimit = errors.New("limit exceeded")
	// ErrNoMetadata marks a member that joined without metadata. Such a member
	// subscribes to nothing.
	ErrNoMetadata = errors.New("the member sent no metadata")
)

// A DecodeError gives the position and cause of malformed data.
type DecodeError struct {
	Format string // "subscription", "assignment", "sticky user data" or "user data"
	Field  string // such as "topics[3]"
	Offset int    // position of the field, in bytes
	Err    error  // ErrTruncated, ErrLength, ErrVersion, ErrText, ErrOrder or ErrLimit
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("%s: %s at byte %d: %v", e.Format, e.Field, e.Offset, e.Err)
}

// Unwrap returns e.Err.
func (e *DecodeError) Unwrap() error { return e.Err }
