package fetch

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch/records"
)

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

const (
	chunkOverhead = 256 // a chunk's memory use in bytes, excluding its records

	// A Batch ends once it has this many records. Decompressed records take
	// extra memory, so fewer are decoded at a time.
	maxRecords, maxDecompressed = 4096, 400
)

// A chunk is one partition's record batches from one response, still
// compressed. Once it is queued, only the partition's reader uses it.
type chunk struct {
	raw              []byte   // whole batches with valid checksums
	buffer           []byte   // the memory of raw, for reuse
	size             int64    // bytes that the chunk counts towards the buffer limits
	next             Position // position after the decoded records
	highWatermark    int64
	rewind, diverged bool // values for [Batch.Rewind] and [Batch.Diverged]

	// aborted lists the aborted transactions that decoding has not reached yet,
	// sorted by first offset.
	aborted  []kmsg.FetchResponseTopicPartitionAbortedTransaction
	aborting map[int64]bool // producers in an aborted transaction
}

// An outline says where a chunk's batches end, and has their epochs and times.
type outline struct {
	end    Position
	epochs []epochStart
	times  timeline
}

// A recordSet is the record batches of one partition in a response.
type recordSet struct {
	raw     []byte
	valid   int   // bytes of whole batches with valid checksums
	count   int64 // number of records in the valid batches
	corrupt error // why the next batch is invalid, or nil
}

// checkRecords verifies the batches' checksums. It runs while the records are
// still in the CPU cache.
func checkRecords(raw []byte) recordSet {
	for set := (recordSet{raw: raw}); ; {
		b, err := records.Split(raw[set.valid:])
		if b == nil {
			set.corrupt = err
			return set
		}
		set.valid += len(b)
		set.count += int64(b.Count())
	}
}

// newChunk builds a chunk from a response's valid batches, starting at the
// requested offset. It returns nil if there are no such batches. It also sets
// a.outline, by which [Partition.advance] moves the fetch position without
// decoding. The caller need not hold the fetcher's mutex.
func newChunk(a *partitionRequest, readCommitted bool) *chunk {
	r := a.response
	raw := a.set.raw[:a.set.valid]
	start := Position{a.offset, unknown}
	epochs, times := a.outline.epochs[:0], a.outline.times[:0]
	end := start
	// Only the headers are read. A batch may begin before the requested offset,
	// and one that ends before it must not move the position back.
	for rest := raw; len(rest) > 0; rest = rest[records.Size(rest):] {
		if b := records.Batch(rest); b.LastOffset() >= end.Offset {
			epochs = appendEpoch(epochs, epochStart{b.LeaderEpoch(), end.Offset})
			times = times.add(mark{offset: end.Offset, millis: b.FirstTimestamp()})
			end = Position{b.LastOffset() + 1, b.LeaderEpoch()}
		}
	}

	if end.Offset == start.Offset {
		return nil
	}

	a.outline = outline{end, epochs, times}
	// The whole buffer stays in memory, so its capacity counts.
	c := &chunk{
		raw: raw, buffer: raw, size: int64(cap(raw)) + chunkOverhead, next: start, highWatermark: r.HighWatermark,
	}

	// The broker sends aborted records too, with a list by which the client
	// drops them.
	if readCommitted && len(r.AbortedTransactions) > 0 {
		c.aborted, c.aborting = r.AbortedTransactions, map[int64]bool{}
		slices.SortFunc(c.aborted, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
			return cmp.Compare(a.FirstOffset, b.FirstOffset)
		})
	}
	return c
}

// decode turns the next record batches into a Batch. It decodes at least one
// record batch, and continues while it has allocated fewer than budget bytes.
// If a record batch is corrupt, decode first returns the preceding records, and
// fails on the next call. It needs no mutex.
func (c *chunk) decode(budget int64, pool *records.Pool) (*Batch, error) {
	out := &Batch{HighWatermark: c.highWatermark, Rewind: c.rewind, Diverged: c.diverged}
	for from := c.next.Offset; len(c.raw) > 0; {
		b := records.Batch(c.raw[:records.Size(c.raw)])
		// A Batch has one leader epoch, which its commits carry. The limits
		// apply only once it has made progress, so that a record batch of any
		// size gets through. Only decompression adds to out.Bytes.
		begun := c.next.Offset > from
		if begun && (b.LeaderEpoch() != c.next.Epoch || out.left >= maxRecords ||
			out.Bytes > 0 && (out.Bytes >= budget || out.left >= maxDecompressed)) {
			break
		}
		if err := c.add(out, b, pool); err != nil && begun {
			break
		} else if err != nil {
			return nil, err
		}
		c.raw = c.raw[len(b):]
	}

	// With Config.Reuse there is a pool, which gets out.buffers back after
	// their use. Records point into the chunk's buffer, so only its last Batch
	// may list that one.
	if pool != nil && len(c.raw) == 0 {
		out.buffers = append(out.buffers, c.buffer)
	}
	out.Next, out.LeaderEpoch = c.next.Offset, c.next.Epoch
	return out, nil
}

// add appends the records of b to out, except for transaction markers and
// aborted records.
func (c *chunk) add(out *Batch, b records.Batch, pool *records.Pool) error {
	last := b.LastOffset()
	// The batch ends before the requested offset.
	if last < c.next.Offset {
		return nil
	}

	// A producer's transactional records count as aborted from the listed first
	// offset up to its abort marker.
	for len(c.aborted) > 0 && c.aborted[0].FirstOffset <= last {
		c.aborting[c.aborted[0].ProducerID] = true
		c.aborted = c.aborted[1:]
	}

	producer, transactional := b.Producer()
	// Decode records that are not aborted, and markers that may end an aborted
	// transaction.
	if aborted := transactional && c.aborting[producer]; b.Control() == aborted {
		part, allocated, err := b.Decode(pool)
		if err != nil {
			return err
		}
		if pool != nil && allocated > 0 {
			out.buffers = append(out.buffers, part.Buffer())
		}
		if aborted {
			c.aborting[producer] = !isAbort(&part)
		} else {
			part.Skip(c.next.Offset)
			if part.Len() > 0 {
				out.add(part)
				out.Bytes += int64(allocated)
			}
		}
	}

	// Advance by the header. Compaction may have removed the batch's last
	// records, but its offsets stay used.
	c.next = Position{last + 1, b.LeaderEpoch()}
	return nil
}

// isAbort reports whether a control batch holds an abort marker. The marker's
// key consists of a version and a type, and type 0 means abort.
func isAbort(control *records.Records) bool {
	var marker Record
	if control.Len() > 0 {
		control.Next(&marker)
	}
	return len(marker.Key) >= 4 && binary.BigEndian.Uint16(marker.Key[2:]) == 0
}
