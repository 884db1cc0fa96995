// Package produce encodes the record batches of Produce requests, and reads the
// responses. Transactions and dead letters share it.
package produce

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// Where the fields of a record batch end. The length and the checksum each
// cover what follows them.
const (
	lengthEnd   = 12
	checksumEnd = 21
	// HeaderSize is the size of a record batch without its records.
	HeaderSize = 61
)

// transactional is the attribute of a transaction's record batch.
const transactional = 1 << 4

// An Origin identifies a transaction's record batch, so that the broker writes
// it only once.
type Origin struct {
	ProducerID int64
	Epoch      int16
	Sequence   int32 // of the first record
}

// NoOrigin marks a batch outside any transaction.
var NoOrigin = Origin{ProducerID: -1, Epoch: -1, Sequence: -1}

// An Encoder collects the record batches of one request after another, and
// reuses its memory. It is not safe for concurrent use.
type Encoder struct {
	codec sarama.CompressionCodec
	level int

	topics  []kmsg.ProduceRequestTopic
	batches []byte           // holds the batches of topics
	open    kmsg.RecordBatch // the batch that Add fills

	scratch    []byte
	compressor compressor // nil until it is needed
}

// NewEncoder returns an encoder that compresses as Sarama does with the same
// codec and level.
func NewEncoder(codec sarama.CompressionCodec, level int) *Encoder {
	return &Encoder{codec: codec, level: level}
}

// Reset begins a request. It invalidates the earlier results of Topics.
func (e *Encoder) Reset() {
	e.topics, e.batches = nil, e.batches[:0]
}

// Add adds a record to the open batch. It overwrites the record's other fields
// than the key, the value and the headers.
func (e *Encoder) Add(record *kmsg.Record, unixMilli int64) {
	b := &e.open
	if b.NumRecords == 0 {
		b.FirstTimestamp, b.MaxTimestamp = unixMilli, unixMilli
		// Sarama would misread the whole batch if its base were before 1970. A
		// delta may be negative, and -1 stands for no timestamp.
		if unixMilli < -1 {
			b.FirstTimestamp = 0
		}
	}
	record.Length = 0
	record.OffsetDelta, record.TimestampDelta64 = b.NumRecords, unixMilli-b.FirstTimestamp
	b.NumRecords++
	b.MaxTimestamp = max(b.MaxTimestamp, unixMilli)

	e.scratch = record.AppendTo(e.scratch[:0])
	fields := e.scratch[1:] // without the length, which is still 0
	b.Records = binary.AppendVarint(b.Records, int64(len(fields)))
	b.Records = append(b.Records, fields...)
}

// EndBatch adds the open batch to the request, and opens another. A request may
// have one batch for each partition, and those of a topic must be adjacent.
func (e *Encoder) EndBatch(to strategy.TopicPartition, from Origin) error {
	b := e.open
	e.open = kmsg.RecordBatch{Records: b.Records[:0]}

	b.Magic, b.PartitionLeaderEpoch = 2, -1
	b.LastOffsetDelta, b.Attributes = b.NumRecords-1, int16(e.codec)
	b.ProducerID, b.ProducerEpoch = from.ProducerID, from.Epoch
	b.FirstSequence = from.Sequence
	if from != NoOrigin {
		b.Attributes |= transactional
	}
	var err error
	b.Records, err = e.compress(b.Records)
	if err != nil {
		return err
	}
	b.Length = int32(HeaderSize + len(b.Records) - lengthEnd)

	start := len(e.batches)
	e.batches = b.AppendTo(e.batches)
	encoded := e.batches[start:]
	checksum := crc32.Checksum(encoded[checksumEnd:], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(encoded[checksumEnd-4:], checksum)

	if n := len(e.topics); n == 0 || e.topics[n-1].Topic != to.Topic {
		e.topics = append(e.topics, kmsg.ProduceRequestTopic{Topic: to.Topic})
	}
	topic := &e.topics[len(e.topics)-1]
	topic.Partitions = append(topic.Partitions,
		kmsg.ProduceRequestTopicPartition{Partition: to.Partition, Records: encoded})
	return nil
}

// Topics returns the request's batches.
func (e *Encoder) Topics() []kmsg.ProduceRequestTopic { return e.topics }
