package records

import (
	"github.com/IBM/sarama"
)

// smallRecord is the average record size below which it is faster to preload a
// batch into the CPU cache.
const smallRecord = 512

// Records iterates over a batch's unread records. It is not safe for concurrent
// use.
type Records struct {
	raw      []byte // the encoded records, which are already validated
	left     int
	offset   int64 // base for the records' offset deltas
	time     int64 // base for the timestamp deltas, or the log append time
	appended bool  // r.time holds the log append time
	hasBlock bool  // the records are of format 1
	block    int64 // the timestamp of their outer message
}

// A Record is a decoded Kafka record. Callers may keep it, but must not modify
// it. A Record shares memory with its partition's other records from the same
// response, so keeping it prevents their garbage collection.
type Record struct {
	Key, Value []byte // nil if the record has none
	Headers    []*sarama.RecordHeader
	Offset     int64
	Timestamp  int64 // in milliseconds since 1970; -1 if there is none
}

// The method named right reports whether the record count and all lengths are
// valid. [Records.Next] relies on this check and does none of its own.
func (r *Records) right() bool {
	rest := r.raw
	if len(rest) < r.left*smallRecord {
		preload(rest)
	}

	for range r.left {
		length, at := varint(rest, 0)
		if at < 0 || length < 0 || length > int64(len(rest)-at) || at > 1 && rest[at-1] == 0 {
			return false
		}
		end := at + int(length)
		if !rightRecord(rest[at:end]) {
			return false
		}
		rest = rest[end:]
	}
	return r.left >= 0 && len(rest) == 0
}

func rightRecord(raw []byte) bool {
	_, at := varint(raw, 1) // skip the unused attributes byte
	_, at = varint(raw, at)
	key, at := varint(raw, at)
	at = skip(raw, at, key)
	value, at := varint(raw, at)
	at = skip(raw, at, value)
	headers, at := varint(raw, at)

	if at < 0 || headers > int64(len(raw)-at) {
		return false
	}

	for range 2 * max(0, headers) { // a key and a value each
		size, start := varint(raw, at)
		at = skip(raw, start, size)
	}
	return at == len(raw)
}

// skip returns the index after a field of n bytes that starts at raw[at]. It is
// negative if the field is malformed, or if at is negative. The caller decodes
// n, so that both steps are inlined.
func skip(raw []byte, at int, n int64) int {
	switch {
	case at < 0 || n == -1:
		return at
	case n < 0 || n > int64(len(raw)-at):
		return -1
	}
	return at + int(n)
}

// varint decodes the varint at raw[at], and returns it with the index of the
// next byte. That index is negative if the varint is invalid or the start index
// is negative. The function is small enough to be inlined.
func varint(raw []byte, at int) (int64, int) {
	var v uint64
	for shift := uint(0); uint(at) < uint(len(raw)) && shift < 64; shift += 7 {
		b := raw[at]
		at++
		v |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return int64(v>>1) ^ -int64(v&1), at
		}
	}
	return 0, -1
}

// Buffer returns the records' memory. Call it before any is read or skipped.
func (r *Records) Buffer() []byte { return r.raw }

// Len returns the number of unread records.
func (r *Records) Len() int { return r.left }

// BlockTimestamp returns the timestamp of the outer message of format 1, or -1.
func (r *Records) BlockTimestamp() int64 {
	if !r.hasBlock {
		return -1
	}
	return r.block
}

// Next decodes the next record into record. Len must be positive.
func (r *Records) Next(record *Record) {
	length, at := varint(r.raw, 0)
	end := at + int(length)
	raw := r.raw[at:end:end]
	r.raw = r.raw[end:]
	r.left--

	sooner, at := varint(raw, 1)
	nearer, at := varint(raw, at)
	record.Offset, record.Timestamp = r.offset+nearer, r.time
	if !r.appended {
		record.Timestamp += sooner
	}

	size, at := varint(raw, at)
	record.Key, at = field(raw, at, size)
	size, at = varint(raw, at)
	record.Value, at = field(raw, at, size)

	record.Headers = nil
	if headers, at := varint(raw, at); headers > 0 {
		record.Headers = headersOf(raw[at:], int(headers))
	}
}

// Skip drops the leading records whose offsets are below the given offset.
func (r *Records) Skip(before int64) {
	for ; r.left > 0; r.left-- {
		length, start := varint(r.raw, 0)
		_, at := varint(r.raw, start+1) // the timestamp
		delta, _ := varint(r.raw, at)
		if r.offset+delta >= before {
			return
		}
		r.raw = r.raw[start+int(length):]
	}
}

func headersOf(raw []byte, n int) []*sarama.RecordHeader {
	headers, all := make([]*sarama.RecordHeader, n), make([]sarama.RecordHeader, n)
	at := 0
	for i := range headers {
		size, start := varint(raw, at)
		all[i].Key, at = field(raw, start, size)
		size, start = varint(raw, at)
		all[i].Value, at = field(raw, start, size)
		headers[i] = &all[i]
	}
	return headers
}

// field returns the field of n bytes that starts at raw[at], and the index
// after it. A negative n stands for nil.
func field(raw []byte, at int, n int64) ([]byte, int) {
	if n < 0 {
		return nil, at
	}
	end := at + int(n)
	return raw[at:end:end], end
}

// preload brings raw into the CPU cache by reading one byte of each cache line.
// The CPU runs these loads in parallel, whereas parsing record by record would
// wait for each cache miss.
//
//go:noinline
func preload(raw []byte) (sum byte) {
	for i := 0; i < len(raw); i += 64 {
		sum += raw[i]
	}
	return sum
}
