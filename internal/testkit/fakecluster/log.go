package fakecluster

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// BatchRecords is the number of records in a full batch.
const BatchRecords = 5

// A RecordID identifies a record in the whole cluster. An offset is not unique,
// because a truncated log reuses offsets.
type RecordID int

// idDigits is how many trailing digits of a record's value hold the record's
// id.
const idDigits = 18

// ID returns the id of the record with this value, or 0 if it has none.
func ID(value []byte) RecordID {
	padding := max(0, len(value)-idDigits) // skip the leading zeros, which Atoi parses slowly
	if bytes.Count(value[:padding], []byte("0")) != padding {
		return 0
	}
	id, _ := strconv.Atoi(string(value[padding:]))
	return RecordID(id)
}

// A Log is a partition's records and leader epochs, including those that
// retention has deleted. A copy is a snapshot: elements of its slices are never
// overwritten.
type Log struct {
	Records []RecordID // record ids, indexed by offset

	batches []batch
	epochs  []epochStart // ascending by epoch and offset; the last is the current epoch
}

type batch struct {
	first, end int64
	timestamp  int64
	epoch      int32
	encoded    []byte
}

type epochStart struct {
	epoch  int32
	offset int64
}

// End returns the offset of the next record to be written.
func (l Log) End() int64 { return int64(len(l.Records)) }

// Resume returns the offset at which a client that follows KIP-320 resumes.
// This is the committed offset, or the point of divergence if the log was
// truncated below that offset.
func (l Log) Resume(o Offset) int64 {
	if _, end := l.epochEnd(o.Epoch); end >= 0 {
		return min(o.Offset, end)
	}
	return o.Offset
}

func (l Log) epoch() int32 { return l.epochs[len(l.epochs)-1].epoch }

// epochEnd returns the log's highest epoch that is at most requested, and the
// offset at which that epoch ends. If all epochs are higher, it returns the
// requested epoch and the log's start. Both results are -1 if requested is
// negative or above the current epoch.
func (l Log) epochEnd(requested int32) (epoch int32, end int64) {
	if requested == l.epoch() {
		return requested, l.End()
	}
	next := slices.IndexFunc(l.epochs, func(e epochStart) bool { return e.epoch > requested })
	switch {
	case requested < 0 || next < 0:
		return -1, -1
	case next == 0:
		return requested, l.epochs[0].offset
	}
	return l.epochs[next-1].epoch, l.epochs[next].offset
}

// beginEpoch starts a leader epoch at the log's end. It drops earlier epochs
// that have no records.
func (l *Log) beginEpoch(epoch int32) {
	kept := slices.DeleteFunc(slices.Clone(l.epochs), func(e epochStart) bool { return e.offset >= l.End() })
	l.epochs = slices.Concat(kept, []epochStart{{epoch, l.End()}})
}

// from returns the batch that contains an offset, and all later ones.
func (l Log) from(offset int64) []batch {
	return l.batches[sort.Search(len(l.batches), func(i int) bool { return l.batches[i].end > offset }):]
}

// prefix returns the log without the batches that reach past an offset.
func (l Log) prefix(end int64) Log {
	lost := l.from(end)
	end = l.End()
	if len(lost) > 0 {
		end = lost[0].first
	}
	l.Records, l.batches = slices.Clip(l.Records[:end]), slices.Clip(l.batches[:len(l.batches)-len(lost)])
	return l
}

// read returns up to limit bytes of the batches between two offsets. Like
// Kafka, it cuts the last batch short. A first batch that exceeds the limit is
// returned whole if atLeastOne is set, and otherwise not at all.
func (l Log) read(offset, end int64, limit int, atLeastOne bool) []byte {
	var parts [][]byte
	room := limit
	for _, b := range l.from(offset) {
		if b.end > end {
			break
		}
		if len(b.encoded) > room {
			if len(parts) > 0 {
				parts = append(parts, b.encoded[:room])
			} else if atLeastOne {
				return b.encoded
			}
			break
		}
		parts, room = append(parts, b.encoded), room-len(b.encoded)
	}
	return bytes.Join(parts, nil)
}

// Byte positions of the header fields in an encoded record batch.
const (
	lengthAt   = 8
	checksumAt = 17
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Attributes of a batch.
const (
	zstdCodec     = 4
	transactional = 0x10
	control       = 0x20
)

func (l *Log) appendRecords(at strategy.TopicPartition, ids []RecordID, o Options) {
	const overhead = 32 // upper bound on a record's size, excluding its value
	records := make([]byte, 0, len(ids)*(o.RecordBytes+overhead))
	value := bytes.Repeat([]byte("0"), o.RecordBytes)
	for i, id := range ids { // the ids ascend, so each overwrites all digits of the previous id
		digits := strconv.Itoa(int(id))
		copy(value[len(value)-len(digits):], digits)
		record := kmsg.Record{Value: value}
		if o.Record != nil {
			record = o.Record(at, l.End()+int64(i))
		}
		record.OffsetDelta = int32(i)
		records = appendRecord(records, record)
	}
	header := kmsg.RecordBatch{ProducerID: -1, ProducerEpoch: -1, Records: records}
	if o.Zstd != nil {
		header.Attributes, header.Records = zstdCodec, o.Zstd.EncodeAll(records, nil)
	}
	l.appendBatch(header, ids)
}

// appendMarker appends the marker of a committed transaction. The marker's
// RecordID is 0.
func (l *Log) appendMarker() {
	marker := appendRecord(nil, kmsg.Record{Key: []byte{0, 0, 0, 1}, Value: make([]byte, 6)})
	l.appendBatch(kmsg.RecordBatch{Attributes: transactional | control, ProducerID: 1, Records: marker}, []RecordID{0})
}

func appendRecord(b []byte, r kmsg.Record) []byte {
	r.Length = int32(len(r.AppendTo(b)) - len(b) - 1) // a length of 0 takes one byte
	return r.AppendTo(b)
}

// appendBatch fills in the rest of a batch's header and appends the batch. The
// caller sets the attributes, producer and records.
func (l *Log) appendBatch(b kmsg.RecordBatch, ids []RecordID) {
	now := time.Now().UnixMilli()
	b.FirstOffset = l.End()
	b.PartitionLeaderEpoch = l.epoch()
	b.Magic = 2
	b.FirstSequence = -1
	b.LastOffsetDelta = int32(len(ids) - 1)
	b.NumRecords = int32(len(ids))
	b.FirstTimestamp = now
	b.MaxTimestamp = now
	encoded := b.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[lengthAt:], uint32(len(encoded)-lengthAt-4))
	binary.BigEndian.PutUint32(encoded[checksumAt:], crc32.Checksum(encoded[checksumAt+4:], castagnoli))
	l.Records = append(l.Records, ids...)
	l.batches = append(l.batches, batch{b.FirstOffset, l.End(), now, l.epoch(), encoded})
}
