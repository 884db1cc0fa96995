package deadletter

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// replicationTimeout is how long the leader waits for its in-sync replicas.
const replicationTimeout = 10 * time.Second

// produceRequest returns a request with one record batch for each partition.
func produceRequest(writes []write) *kmsg.ProduceRequest {
	var order []strategy.TopicPartition
	records := map[strategy.TopicPartition][]kmsg.Record{}
	for _, w := range writes {
		if records[w.to] == nil {
			order = append(order, w.to)
		}
		records[w.to] = append(records[w.to], w.record)
	}
	slices.SortFunc(order, strategy.TopicPartition.Compare)

	request := kmsg.NewPtrProduceRequest()
	request.Acks = int16(sarama.WaitForAll)
	request.TimeoutMillis = int32(replicationTimeout.Milliseconds())
	for i, to := range order {
		if i == 0 || order[i-1].Topic != to.Topic {
			request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: to.Topic})
		}
		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{
			Partition: to.Partition, Records: encodeBatch(records[to], writes[0].compressed),
		})
	}
	return request
}

// Where the fields of a record batch end. The length and the checksum each
// cover what follows them.
const (
	lengthEnd   = 12
	checksumEnd = 21
)

// encodeBatch returns a record batch with the current time.
func encodeBatch(records []kmsg.Record, compressed bool) []byte {
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, PartitionLeaderEpoch: -1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		FirstTimestamp: now, MaxTimestamp: now,
		NumRecords: int32(len(records)), LastOffsetDelta: int32(len(records) - 1),
	}
	for i, record := range records {
		record.OffsetDelta = int32(i)
		fields := record.AppendTo(nil)[1:] // without the length, which is still 0
		batch.Records = binary.AppendVarint(batch.Records, int64(len(fields)))
		batch.Records = append(batch.Records, fields...)
	}
	if compressed {
		batch.Attributes = int16(sarama.CompressionGZIP)
		batch.Records = compress(batch.Records)
	}

	encoded := batch.AppendTo(nil)
	checksum := crc32.Checksum(encoded[checksumEnd:], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(encoded[lengthEnd-4:], uint32(len(encoded)-lengthEnd))
	binary.BigEndian.PutUint32(encoded[checksumEnd-4:], checksum)
	return encoded
}

func compress(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(data) // a buffer accepts every write
	_ = w.Close()
	return out.Bytes()
}

// sizeOf returns roughly the bytes of an encoded record.
func sizeOf(record *kmsg.Record) int {
	size := len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// resultFor returns nil if the response acknowledges a partition's batch.
func resultFor(response *kmsg.ProduceResponse, to strategy.TopicPartition) error {
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if topic.Topic != to.Topic || p.Partition != to.Partition {
				continue
			}
			if p.ErrorCode != 0 {
				return sarama.KError(p.ErrorCode)
			}
			return nil
		}
	}
	return errors.New("the broker's response lacks the partition")
}
