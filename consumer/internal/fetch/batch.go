package fetch

import "github.com/assignkit/assignkit/consumer/internal/fetch/records"

// A Batch holds records of one partition and one leader epoch. It is empty if
// its offsets hold only transaction markers, aborted records or compaction
// gaps. The fetcher also uses an empty batch to report the partition's
// position. It does so after resolving a start offset, after an offset reset,
// and if the first fetch finds no records. A Batch is not safe for concurrent
// use.
type Batch struct {
	Next          int64 // the offset after the batch
	LeaderEpoch   int32 // the leader epoch of the record before Next; -1 if unknown
	HighWatermark int64
	Bytes         int64 // buffer space that is freed by the next call of Partition.Next
	// Rewind marks an empty batch at which the position goes back to Next,
	// because the log has become shorter.
	Rewind bool
	// Diverged means that the leader's log differs from the records already
	// read, starting at offset Next.
	Diverged bool

	// A part is the records of one Kafka record batch. No part is empty unless
	// the Batch is, and left is the sum of their lengths.
	part  records.Records // has the next record
	later []records.Records
	left  int

	// These are set only with Config.Reuse.
	buffers [][]byte // those that no later batch needs
	lender  *Partition
}

// A Record is a decoded Kafka record. Callers must not modify it. They may keep
// it, unless [Config.Reuse] is set.
type Record = records.Record

// Len returns how many records are left in the batch.
func (b *Batch) Len() int { return b.left }

// Read sets r to the next record. The batch must not be empty.
func (b *Batch) Read(r *Record) {
	b.left--
	b.part.Next(r)
	if b.part.Len() == 0 {
		b.shift()
	}
}

// BlockTimestamp returns the timestamp of the next record's outer message, or
// -1 if its format has none. The batch must not be empty.
func (b *Batch) BlockTimestamp() int64 { return b.part.BlockTimestamp() }

// add appends the records of a part.
func (b *Batch) add(part records.Records) {
	switch {
	case part.Len() == 0:
	case b.left == 0:
		b.part = part
	default:
		b.later = append(b.later, part)
	}
	b.left += part.Len()
}

// shift goes on to the next part, and lets go of the finished one.
func (b *Batch) shift() {
	b.part = records.Records{}
	if len(b.later) > 0 {
		b.part = b.later[0]
		b.later[0], b.later = records.Records{}, b.later[1:]
	}
}

// Drop drops all records that are left.
func (b *Batch) Drop() {
	b.part = records.Records{}
	b.later, b.left = nil, 0
}

// Skip drops the records below an offset. Offsets ascend, so it stops at the
// first part that keeps a record.
func (b *Batch) Skip(before int64) {
	for b.left > 0 {
		part := &b.part
		n := part.Len()
		part.Skip(before)
		b.left -= n - part.Len()
		if part.Len() > 0 {
			return
		}
		b.shift()
	}
}
