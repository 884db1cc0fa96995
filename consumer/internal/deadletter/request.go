package deadletter

import (
	"compress/gzip"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/produce"
)

// replicationTimeout is how long the leader waits for its in-sync replicas.
const replicationTimeout = 10 * time.Second

// produceRequest returns a request with one record batch for each partition. The
// records get the current time.
func produceRequest(writes []write) (*kmsg.ProduceRequest, error) {
	codec := sarama.CompressionNone
	if writes[0].compressed {
		codec = sarama.CompressionGZIP
	}
	encoder := produce.NewEncoder(codec, gzip.BestCompression)

	writes = slices.Clone(writes)
	slices.SortStableFunc(writes, func(a, b write) int { return a.to.Compare(b.to) })
	now := time.Now().UnixMilli()
	for i, w := range writes {
		encoder.Add(&w.record, now)
		if i+1 < len(writes) && writes[i+1].to == w.to {
			continue
		}
		if err := encoder.EndBatch(w.to, produce.NoOrigin); err != nil {
			return nil, err
		}
	}
	return &kmsg.ProduceRequest{
		Acks: int16(sarama.WaitForAll), TimeoutMillis: int32(replicationTimeout.Milliseconds()),
		Topics: encoder.Topics(),
	}, nil
}

// sizeOf returns roughly the bytes of an encoded record.
func sizeOf(record *kmsg.Record) int {
	size := len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}
