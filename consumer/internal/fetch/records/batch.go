// Package records decodes Kafka's record batches and the message sets that came
// before them. It works in three steps, so that a consumer can buffer batches
// compressed: [Split] finds a batch, [Batch.Decode] decompresses it, and
// [Records.Next] decodes one record.
package records

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/IBM/sarama"
)

var (
	// ErrCorrupt is the error of a batch that cannot be decoded.
	ErrCorrupt = errors.New("the records are corrupt")
	// ErrTooLarge is the error of a batch that exceeds a size limit.
	ErrTooLarge = errors.New("record batch too large")
)

// A Batch is an encoded record batch. In formats 0 and 1 it is a single
// message, which may wrap a compressed set of messages.
type Batch []byte

// Byte positions of a record batch's header fields. Older formats have the
// magic byte at the same place.
const (
	lengthAt     = 8
	epochAt      = 12
	magicAt      = 16
	crcAt        = 17
	attributesAt = 21
	lastDeltaAt  = 23
	firstTimeAt  = 27
	maxTimeAt    = 35
	producerAt   = 43
	countAt      = 57
	recordsAt    = 61
)

// Bits of a batch's attributes.
const (
	codecBits        = 0x07
	appendTimeBit    = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
	deleteHorizonBit = 0x40 // the first timestamp says when tombstones are removed
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func int32At(b []byte, at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func int64At(b []byte, at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }

// SizePrefix is how many bytes of a batch [Size] needs.
const SizePrefix = epochAt

// Size returns the size that the first batch in raw declares, or 0 if raw is
// too short to tell.
func Size(raw []byte) int64 {
	if len(raw) < epochAt {
		return 0
	}
	return epochAt + int64(int32At(raw, lengthAt))
}

// Split returns the first batch in raw, after checking its checksum. It returns
// nil if the batch is incomplete, as the last one of a response often is.
func Split(raw []byte) (Batch, error) {
	size := Size(raw)
	if len(raw) < epochAt || size > int64(len(raw)) {
		return nil, nil
	}
	if size <= magicAt {
		return nil, fmt.Errorf("%w: batch size %d", ErrCorrupt, size)
	}

	b := Batch(raw[:size:size])
	switch magic := b[magicAt]; {
	case magic > 2:
		return nil, fmt.Errorf("%w: unknown message format %d", ErrCorrupt, magic)
	case size < [...]int64{minMessage, minMessage + 8, recordsAt}[magic]:
		return nil, fmt.Errorf("%w: batch size %d", ErrCorrupt, size)
	case magic == 2 && crc32.Checksum(b[attributesAt:], castagnoli) != uint32(int32At(b, crcAt)),
		magic < 2 && crc32.ChecksumIEEE(b[magicAt:]) != uint32(int32At(b, epochAt)):
		return nil, fmt.Errorf("%w: wrong checksum", ErrCorrupt)
	}
	return b, nil
}

func (b Batch) legacy() bool { return b[magicAt] < 2 }

func (b Batch) has(bit byte) bool { return !b.legacy() && b[attributesAt+1]&bit != 0 }

// LastOffset returns the batch's last offset. Compaction may have removed the
// record at that offset.
func (b Batch) LastOffset() int64 {
	if b.legacy() {
		return int64At(b, 0)
	}
	return int64At(b, 0) + int64(int32At(b, lastDeltaAt))
}

// LeaderEpoch returns the epoch of the leader that wrote the batch, or -1.
func (b Batch) LeaderEpoch() int32 {
	if b.legacy() {
		return -1
	}
	return int32At(b, epochAt)
}

// FirstTimestamp returns the timestamp of the batch's first record, or -1.
// After compaction, and for a compressed message set, it may be that of a later
// one.
func (b Batch) FirstTimestamp() int64 {
	switch {
	case b[magicAt] == 0:
		return -1
	case b.legacy():
		return int64At(b, magicAt+2)
	case b.has(appendTimeBit | deleteHorizonBit):
		return int64At(b, maxTimeAt)
	}
	return int64At(b, firstTimeAt)
}

// Count returns how many records the batch declares. A message of format 0 or 1
// counts as one, even if it wraps a compressed message set.
func (b Batch) Count() int {
	if b.legacy() {
		return 1
	}
	return max(0, int(int32At(b, countAt)))
}

// Control reports whether the batch holds a transaction marker.
func (b Batch) Control() bool { return b.has(controlBit) }

// Producer returns the producer's id, if the batch is part of a transaction.
func (b Batch) Producer() (id int64, transactional bool) {
	if !b.has(transactionalBit) {
		return -1, false
	}
	return int64At(b, producerAt), true
}

// Decode decompresses the batch and checks its records. It also returns the
// number of bytes allocated. If that is 0, the records share the batch's
// memory. Otherwise they have a buffer of the pool, which may be nil.
func (b Batch) Decode(pool *Pool) (r Records, allocated int, err error) {
	if b.legacy() {
		r, err = b.convert()
		return r, cap(r.raw), err
	}

	r = Records{
		raw: b[recordsAt:], left: int(int32At(b, countAt)), offset: int64At(b, 0),
		time: int64At(b, firstTimeAt), appended: b.has(appendTimeBit),
	}
	if r.appended {
		r.time = int64At(b, maxTimeAt)
	}

	if codec := sarama.CompressionCodec(b[attributesAt+1] & codecBits); codec != sarama.CompressionNone && r.left != 0 {
		r.raw, err = decompress(codec, r.raw, pool)
		if err != nil {
			return Records{}, 0, err
		}
		allocated = cap(r.raw)
	}

	if r.left != 0 && !r.right() {
		return Records{}, 0, fmt.Errorf("%w: the batch does not hold the %d records that it declares", ErrCorrupt,
			r.left)
	}
	return r, allocated, nil
}
