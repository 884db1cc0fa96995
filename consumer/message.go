package consumer

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/strategy"
)

// A Handler processes one record. It runs on the goroutine of the record's
// partition, in offset order. Returning nil marks the record as processed. The
// [FailurePolicy] decides what happens after an error or a panic. With
// [Config.Workers], calls for one partition run concurrently; see [Parallel].
//
// The context ends when the partition is lost, when a revocation exceeds
// RevokeTimeout, or when Run's context ends. If the handler then returns an
// error, the error does not count as a failure. The record only counts as not
// processed.
type Handler func(ctx context.Context, m *Message) error

// A BatchHandler processes records of one partition; see [BatchLimits]. If
// it returns nil, all of the records count as processed. If it returns an
// error, none do. Return a [*RecordError] to name the record that failed. In
// other respects, a BatchHandler behaves like a [Handler].
type BatchHandler func(ctx context.Context, b *Batch) error

// A Message is a record. You may keep it after the handler returns. Only messages
// from a consumer or from [MessageOf] have a [Place].
type Message struct {
	*Place
	Offset     int64
	Key, Value []byte // nil if absent; do not change them

	timestamp int64                   // in milliseconds since 1970
	headers   *[]*sarama.RecordHeader // nil if there are none, which is what most have
}

// A Place is the topic and partition of a message.
type Place struct {
	Topic     string
	Partition int32
	lease     lease
}

// Timestamp returns the record's create time or log append time, depending on the
// topic's configuration.
func (m *Message) Timestamp() time.Time { return time.UnixMilli(m.timestamp) }

// Headers returns the record's headers, in their order. They must not be changed.
func (m *Message) Headers() []*sarama.RecordHeader {
	if m.headers == nil {
		return nil
	}
	return *m.headers
}

// Sarama returns a new copy of the message in Sarama's type.
func (m *Message) Sarama() *sarama.ConsumerMessage {
	return &sarama.ConsumerMessage{
		Topic: m.Topic, Partition: m.Partition, Offset: m.Offset, Key: m.Key, Value: m.Value, Headers: m.Headers(), Timestamp: m.Timestamp(),
	}
}

// MessageOf converts a Sarama message, for tests of handlers. Committing the
// result fails with [ErrNotRunning].
func MessageOf(m *sarama.ConsumerMessage) *Message {
	headers := m.Headers
	return &Message{
		Place: &Place{Topic: m.Topic, Partition: m.Partition}, Offset: m.Offset, Key: m.Key, Value: m.Value,
		timestamp: m.Timestamp.UnixMilli(), headers: &headers,
	}
}

// At returns the message's partition.
func (m *Message) At() strategy.TopicPartition {
	return strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}
}

// Offsets returns the message's offset and the offset after it. If you store
// offsets yourself, store next once the message is processed. With
// [Config.Workers] both are -1, as storing next would skip unfinished records.
func (m *Message) Offsets() (first, next int64) {
	if m.hasWorkers() {
		return none, none
	}
	return m.Offset, m.Offset + 1
}

// Commit commits the offset after this message, and waits for the response. See
// [Consumer.Commit]. It fails with [Config.Workers], as earlier records may be
// unfinished.
func (m *Message) Commit(ctx context.Context) error {
	if m.Place == nil || m.lease.sink == nil {
		return ErrNotRunning
	}
	if m.hasWorkers() {
		return errCommitWithWorkers
	}
	return m.lease.sink.commit(ctx, commit.Offsets{m.At(): {Offset: m.Offset + 1}}, m.lease.epoch)
}

// A Batch holds records of one partition, in offset order. You may keep it after
// the handler returns.
type Batch struct {
	Topic     string
	Partition int32
	Messages  []Message // never empty
}

// At returns the batch's partition.
func (b *Batch) At() strategy.TopicPartition {
	return strategy.TopicPartition{Topic: b.Topic, Partition: b.Partition}
}

// Offsets returns the first message's offset and the offset after the last
// message. If you store offsets yourself, store next once the batch is
// processed.
func (b *Batch) Offsets() (first, next int64) {
	return b.Messages[0].Offset, b.Messages[len(b.Messages)-1].Offset + 1
}

// Commit commits the offset after this batch, and waits for the response. See
// [Consumer.Commit].
func (b *Batch) Commit(ctx context.Context) error {
	return b.Messages[len(b.Messages)-1].Commit(ctx)
}
