package fetch_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// A script replaces the broker's fetch responses for the topic "orders".
type script struct {
	cluster  *embedded.Cluster
	mu       sync.Mutex
	asked    int
	answer   func(node int32, request *kmsg.FetchRequest, p kmsg.FetchRequestTopicPartition, to *kmsg.FetchResponseTopicPartition) // gives records, or an error
	throttle int32
}

func scripted(t *testing.T, brokers int, partitions int32) *script {
	s := &script{cluster: cluster(t, brokers, embedded.Topic{Name: "orders", Partitions: partitions})}
	s.cluster.Fake().ControlKey(int16(kmsg.Fetch), s.control)
	return s
}

func (s *script) control(r kmsg.Request) (kmsg.Response, error, bool) {
	s.cluster.Fake().KeepControl()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	request := r.(*kmsg.FetchRequest)
	resp := request.ResponseKind().(*kmsg.FetchResponse)
	resp.ThrottleMillis = s.throttle
	quiet := true
	for _, topic := range request.Topics {
		rt := kmsg.NewFetchResponseTopic()
		rt.Topic, rt.TopicID = topic.Topic, topic.TopicID
		for _, p := range topic.Partitions {
			rp := kmsg.NewFetchResponseTopicPartition()
			rp.Partition = p.Partition
			// The log ends beyond every test's offsets, so a partition lags
			// unless the script says otherwise.
			rp.HighWatermark = 1000
			rp.LastStableOffset = 1000
			rp.LogStartOffset = 0
			rp.RecordBatches = []byte{}
			s.answer(s.cluster.Fake().CurrentNode(), request, p, &rp)
			quiet = quiet && len(rp.RecordBatches) == 0 && rp.ErrorCode == 0 && rp.PreferredReadReplica < 0
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	if quiet {
		time.Sleep(time.Millisecond) // imitate a long poll
	}
	return resp, nil, true
}

func (s *script) requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

// serve responds to each fetch with the batch at the requested offset, or with
// no records after the last batch.
func (s *script) serve(batches ...batch) {
	s.answer = func(_ int32, _ *kmsg.FetchRequest, p kmsg.FetchRequestTopicPartition, to *kmsg.FetchResponseTopicPartition) {
		serve(batches, p, to)
	}
}

func serve(batches []batch, p kmsg.FetchRequestTopicPartition, to *kmsg.FetchResponseTopicPartition) {
	to.HighWatermark = batches[len(batches)-1].last + 1
	to.LastStableOffset = to.HighWatermark
	for _, b := range batches {
		if b.last < p.FetchOffset {
			continue
		}
		if len(to.RecordBatches) > 0 && len(to.RecordBatches)+len(b.bytes) > int(p.PartitionMaxBytes) {
			return
		}
		to.RecordBatches = append(to.RecordBatches, b.bytes...)
		to.AbortedTransactions = append(to.AbortedTransactions, b.aborted...)
	}
}

// A batch is an encoded record batch.
type batch struct {
	bytes   []byte
	last    int64
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
}

// Bits of a record batch's attributes.
const (
	logAppend = 0x08
	inTxn     = 0x10
	control   = 0x20
)

// records encodes a format 2 batch that spans first to last, with records only
// at the given offsets.
func records(first, last int64, attributes int16, producer int64, at ...int64) batch {
	b := kmsg.RecordBatch{
		FirstOffset: first, PartitionLeaderEpoch: 7, Magic: 2, Attributes: attributes, LastOffsetDelta: int32(last - first), FirstTimestamp: 1_000_000,
		MaxTimestamp: 2_000_000, ProducerID: producer, ProducerEpoch: 0, FirstSequence: 0, NumRecords: int32(len(at)),
	}
	for _, offset := range at {
		r := kmsg.Record{TimestampDelta64: 5, OffsetDelta: int32(offset - first), Key: []byte("key"), Value: []byte("value"), Headers: []kmsg.Header{{Key: "h", Value: []byte("v")}}}
		if attributes&control != 0 {
			// The marker is a commit for odd producer ids, and an abort for
			// even ids.
			r.Key = []byte{0, 0, 0, byte(producer & 1)}
			r.Value = make([]byte, 6)
			r.Headers = nil
		}
		// The length excludes its own field, which is one byte while it is 0.
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	return seal(b)
}

// seal encodes a batch with its length and checksum. The length is at byte 8,
// and counts the bytes after the first 12.
func seal(b kmsg.RecordBatch) batch {
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	sum(raw)
	return batch{bytes: raw, last: b.FirstOffset + int64(b.LastOffsetDelta)}
}

// sum writes the checksum of a batch into it. The checksum is at byte 17, and
// covers everything from byte 21 on.
func sum(raw []byte) {
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
}

// claiming returns a copy of the batch that declares the given record count.
// The count is at byte 57.
func (b batch) claiming(records uint32) batch {
	b.bytes = bytes.Clone(b.bytes)
	binary.BigEndian.PutUint32(b.bytes[57:], records)
	sum(b.bytes)
	return b
}

// damaged returns a copy of the batch with its last byte changed.
func (b batch) damaged() batch {
	b.bytes = bytes.Clone(b.bytes)
	b.bytes[len(b.bytes)-1] ^= 1
	return b
}

// message encodes a legacy message of format 0 or 1.
func message(magic int8, attributes int8, offset int64, value []byte) []byte {
	raw := binary.BigEndian.AppendUint64(nil, uint64(offset))
	body := []byte{byte(magic), byte(attributes)}
	if magic == 1 {
		body = binary.BigEndian.AppendUint64(body, 1_000_000+uint64(offset))
	}
	body = binary.BigEndian.AppendUint32(body, 1)
	body = append(body, 'k')
	body = binary.BigEndian.AppendUint32(body, uint32(len(value)))
	body = append(body, value...)
	raw = binary.BigEndian.AppendUint32(raw, uint32(len(body)+4))
	raw = binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(body))
	return append(raw, body...)
}

// wrapped encodes a compressed wrapper message. In format 1, inner offsets
// start at 0.
func wrapped(magic int8, attributes int8, first, last int64) []byte {
	var inner bytes.Buffer
	z := gzip.NewWriter(&inner)
	for o := first; o <= last; o++ {
		at := o
		if magic == 1 {
			at = o - first
		}
		z.Write(message(magic, 0, at, []byte("value")))
	}
	z.Close()
	return message(magic, attributes|1, last, inner.Bytes())
}

// readTo reads up to the given end offset. It returns the records and the
// offset after the last batch.
func readTo(t *testing.T, p *fetch.Partition, end int64) (got []fetch.Record, behind int64) {
	t.Helper()
	for behind < end {
		b := next(t, p)
		for b.Len() > 0 {
			got = append(got, read(b))
		}
		if b.Next <= behind {
			t.Fatalf("a batch that leads from %d to %d", behind, b.Next)
		}
		behind = b.Next
	}
	return got, behind
}

// read returns the next record of a batch.
func read(b *fetch.Batch) (r fetch.Record) {
	b.Read(&r)
	return r
}
