package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A Handler processes one record. It runs on the goroutine of the record's
// partition, in offset order. If it returns nil, the record counts as
// processed. The [FailurePolicy] decides what happens after an error or a
// panic. With [Config.Workers], calls for one partition run concurrently; see
// [Parallel].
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

// A Message is a record. You may keep it after the handler returns, unless
// [Config.ReuseMessages] is set. Only messages from a consumer or from [MessageOf]
// have a [Place].
//
// Changing a message does not change what is committed. Retries and
// [FailurePolicy.DeadLetter] receive the unchanged record. So does Poll when it
// redelivers a record after GiveBack.
type Message struct {
	*Place
	Offset     int64
	Key, Value []byte // nil if absent

	offset    int64                   // the original offset, in case the application changes Offset
	retries   int                     // number of earlier deliveries
	timestamp int64                   // in milliseconds since 1970
	headers   *[]*sarama.RecordHeader // nil if the record has no headers
}

// A Place is the topic and partition of a message. Several messages may point
// to the same Place.
type Place struct {
	Topic     string
	Partition int32
	lease     lease
}

// Timestamp returns the record's create time or log append time, depending on the
// topic's configuration.
func (m *Message) Timestamp() time.Time { return time.UnixMilli(m.timestamp) }

// Headers returns the record's headers, in their order.
func (m *Message) Headers() []*sarama.RecordHeader {
	if m.headers == nil {
		return nil
	}
	return *m.headers
}

// Clone returns a copy that shares no memory with m, and so stays valid with
// [Config.ReuseMessages]. Its methods, such as Commit, work as those of m do.
func (m *Message) Clone() *Message {
	clone := new(*m)
	clone.detach()
	if m.Place != nil {
		clone.Place = new(*m.Place)
		clone.lease.reused = m.expired() // it is then too late for a copy
	}
	return clone
}

// Sarama converts the message to Sarama's type. The result shares its key,
// value and headers.
func (m *Message) Sarama() *sarama.ConsumerMessage {
	return &sarama.ConsumerMessage{
		Topic: m.Topic, Partition: m.Partition, Offset: m.Offset, Key: m.Key, Value: m.Value,
		Headers: m.Headers(), Timestamp: m.Timestamp(),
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
	if m.leased() {
		return m.lease.sink.At
	}
	return strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}
}

// Attempt returns the number of this delivery of the record, from 1. Calls that
// returned [NotBefore] count too. The count starts again when the partition moves
// or is read again.
func (m *Message) Attempt() int { return m.retries + 1 }

// leased reports whether the message comes from a consumer or a reader.
func (m *Message) leased() bool { return m.Place != nil && m.lease.sink != nil }

// Offsets returns the message's offset and the offset after it. If you store
// offsets yourself, store the second result once the message is processed. With
// [Config.Workers] both results are -1, because storing the offset would skip
// earlier unfinished records.
func (m *Message) Offsets() (first, next int64) {
	if m.hasWorkers() {
		return none, none
	}
	if m.leased() {
		return m.offset, m.offset + 1
	}
	return m.Offset, m.Offset + 1
}

// Commit commits the offset after this message, and waits for the response. See
// [Consumer.Commit]. It fails with [Config.Workers], as earlier records may be
// unfinished. With [Config.ReuseMessages], it fails once the handler has
// returned, unless the message is a clone.
func (m *Message) Commit(ctx context.Context) error {
	if !m.leased() {
		return ErrNotRunning
	}
	if m.expired() {
		return errExpired
	}
	if m.hasWorkers() {
		return errCommitWithWorkers
	}
	return m.lease.commit(ctx, m.offset+1)
}

// A Batch holds records of one partition, in offset order. You may keep it after
// the handler returns, unless [Config.ReuseMessages] is set.
//
// You may sort, filter or replace Messages: the methods still describe the
// batch as it was delivered. On a copy of a batch, or a batch that you build
// yourself, the methods describe the current Messages.
//
// The messages of one batch share their Topic and Partition.
type Batch struct {
	Topic     string
	Partition int32
	Messages  []Message // never empty when delivered

	delivered   *Batch // points to the original batch, so that a copy can be detected
	lease       lease
	first, next int64
}

func newBatch(messages []Message) *Batch {
	first := &messages[0]
	batch := &Batch{
		Topic: first.Topic, Partition: first.Partition, Messages: messages,
		lease: first.lease, first: first.offset, next: messages[len(messages)-1].offset + 1,
	}
	batch.delivered = batch
	return batch
}

// At returns the batch's partition.
func (b *Batch) At() strategy.TopicPartition {
	if b.delivered == b {
		return b.lease.sink.At
	}
	return strategy.TopicPartition{Topic: b.Topic, Partition: b.Partition}
}

// Offsets returns the batch's lowest offset, and its highest offset plus one.
// If you store offsets yourself, store the second result once the batch is
// processed.
func (b *Batch) Offsets() (first, next int64) {
	if b.delivered == b {
		return b.first, b.next
	}

	// The application has built or copied this batch, so its messages may be in
	// any order.
	lowest, highest := slices.MinFunc(b.Messages, compareOffsets), slices.MaxFunc(b.Messages, compareOffsets)
	first, _ = lowest.Offsets()
	_, next = highest.Offsets()
	return first, next
}

// Commit commits the offset after this batch, and waits for the response. See
// [Consumer.Commit].
func (b *Batch) Commit(ctx context.Context) error {
	if b.delivered == b {
		return b.lease.commit(ctx, b.next)
	}

	highest := slices.MaxFunc(b.Messages, compareOffsets)
	return highest.Commit(ctx)
}

func compareOffsets(a, b Message) int { return cmp.Compare(a.Offset, b.Offset) }
