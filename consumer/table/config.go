package table

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// Config says which topic is kept, and how. Brokers, Topic, Key and Value are needed.
type Config[K comparable, V any] struct {
	Brokers    []string // addresses to begin with, host:port
	Topic      string   // required
	Partitions []int32  // nil: all, also those that are added later

	// Key and Value decode records: the value only of those that have one. They are called on the goroutines of partitions, concurrently. What is in
	// the bytes must not be changed, and keeping them keeps other records in memory, so copy what is kept: [String] and [JSON] do. [ErrSkip] says that
	// a record is not wanted; its key, if that is known, is not in the table then.
	Key   func([]byte) (K, error)
	Value func([]byte) (V, error) // see Key
	// OnDecodeError is asked what to do about a record that cannot be decoded, or has no key: nil passes it over, so that its key keeps the value
	// that it had; an error ends Run. It is called as Key and Value are. Nil: Run ends with a [*DecodeError].
	OnDecodeError func(*DecodeError) error

	// MaxKeys bounds how many keys there may be: one more ends Run with [ErrFull]. 0: any number.
	MaxKeys int

	// OnChange is told of each change, on the goroutine of the record's partition, in the order of its records, when the table has it already: of
	// those too that are made while the topic is read for the first time, and of the keys that go with a topic that is deleted. Reading of that
	// partition waits for it. It may use the table. May be nil.
	OnChange func(Change[K, V])

	TopicInterval   time.Duration     // between two looks for new, deleted and grown topics. 0: 10 s
	PartitionBuffer int64             // bytes of records of one partition read ahead. 0: 4 MiB
	Buffer          int64             // of all partitions together. 0: 256 MiB
	Observer        consumer.Observer // is told what happens; may be nil
	Logger          *slog.Logger      // nil: slog.Default()
	// Sarama has the connections' settings and those of fetching, as for a [consumer.Reader]. Where transactions write the topic,
	// Consumer.IsolationLevel should be [sarama.ReadCommitted]. May be nil.
	Sarama *sarama.Config
}

// A Change is what a record has changed.
type Change[K comparable, V any] struct {
	Key      K
	Old, New V    // zero if there was, or is, none
	Had, Has bool // there was a value; there is one
	// Partition and Offset are the record's; Offset is -1 if the topic was deleted.
	Partition int32
	Offset    int64
}

var (
	// ErrSkip is returned by Key and Value for a record that is not wanted.
	ErrSkip = errors.New("table: the record is not wanted")
	// ErrFull ends Run when there are more keys than MaxKeys.
	ErrFull = errors.New("table: more keys than MaxKeys allows")
	// ErrNoKey is in a [DecodeError] of a record without a key.
	ErrNoKey = errors.New("the record has no key")
	// ErrNotReady is what [Table.Ready] returns, and is in what [Table.Wait] does, while the topic is not read to the end that it had.
	ErrNotReady = errors.New("table: not ready")
)

// A DecodeError is about a record that Key or Value could not decode, or panicked at.
type DecodeError struct {
	Partition strategy.TopicPartition
	Offset    int64
	Part      string // key or value
	Err       error  // what it returned, a [*strategy.PanicError], or [ErrNoKey]
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("table: the %s of %s-%d at offset %d cannot be decoded: %v", e.Part, e.Partition.Topic, e.Partition.Partition, e.Offset, e.Err)
}

// Unwrap returns the cause.
func (e *DecodeError) Unwrap() error { return e.Err }

// String decodes text.
func String(b []byte) (string, error) { return string(b), nil }

// JSON decodes a value of JSON, as [json.Unmarshal] does.
func JSON[V any](b []byte) (v V, err error) {
	err = json.Unmarshal(b, &v)
	return v, err
}

func (c *Config[K, V]) validate() error {
	var errs []error
	if c.Key == nil {
		errs = append(errs, errors.New("table: Config.Key is nil: what decodes keys, such as table.String"))
	}
	if c.Value == nil {
		errs = append(errs, errors.New("table: Config.Value is nil: what decodes values, such as table.JSON"))
	}
	if c.MaxKeys < 0 {
		errs = append(errs, fmt.Errorf("table: MaxKeys is %d; it cannot be negative", c.MaxKeys))
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return errors.Join(errs...)
}

// reader says how the topic is read.
func (c *Config[K, V]) reader(t *Table[K, V]) consumer.ReaderConfig {
	return consumer.ReaderConfig{
		Brokers: c.Brokers, Ranges: []consumer.Range{{Topic: c.Topic, Partitions: c.Partitions}}, WaitMissing: true,
		OnCaughtUp: t.caughtUp, OnDeleted: t.deleted,
		TopicInterval: c.TopicInterval, PartitionBuffer: c.PartitionBuffer, Buffer: c.Buffer,
		Observer: c.Observer, Logger: c.Logger, Sarama: c.Sarama,
	}
}
