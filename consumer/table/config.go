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

// Config configures a [Table]. Brokers, Topic, Key and Value are required.
type Config[K comparable, V any] struct {
	Brokers    []string // bootstrap brokers, as host:port
	Topic      string   // the topic to read; required
	Partitions []int32  // the partitions to read; nil means all, including partitions added later

	// Key and Value decode a record. Value is not called for tombstones. Both
	// run concurrently, on one goroutine per partition.
	//
	// They must not modify the bytes. They should copy any bytes that they
	// keep, as [String] and [JSON] do, because a retained slice keeps other
	// records in memory. Return [ErrSkip] to ignore a record. If Value returns
	// ErrSkip, the key is also removed from the table.
	Key   func([]byte) (K, error)
	Value func([]byte) (V, error) // decodes a record's value, under the same rules as Key
	// OnDecodeError is called for a record that has no key or cannot be
	// decoded. Return nil to skip the record and keep the key's previous value,
	// or an error to stop Run. It runs concurrently, like Key and Value. If
	// OnDecodeError is nil, Run returns a [*DecodeError].
	OnDecodeError func(*DecodeError) error

	// ReadUncommitted applies the records of open and aborted transactions too.
	// By default, the table has only committed values.
	ReadUncommitted bool

	// MaxKeys limits the number of keys. Run returns [ErrFull] if a record
	// would exceed it. Zero means no limit.
	MaxKeys int

	// OnChange, if set, is called after each change is applied to the table.
	// This includes the initial load and keys removed because the topic was
	// deleted. It runs on the partition's goroutine, in offset order, and
	// blocks that partition until it returns. It may call the table's methods.
	OnChange func(Change[K, V])

	TopicInterval   time.Duration     // how often to refresh topic metadata; default 10 s
	PartitionBuffer int64             // prefetch limit per partition, in bytes; default 4 MiB
	Buffer          int64             // prefetch limit for all partitions; see [consumer.Config.Buffer]
	Observer        consumer.Observer // receives the reader's events; may be nil
	Logger          *slog.Logger      // default slog.Default()
	// Sarama holds the connection and fetch settings, as for a
	// [consumer.Reader]. It may be nil.
	Sarama *sarama.Config
}

// A Change describes the insertion, update or deletion of one key.
type Change[K comparable, V any] struct {
	Key      K
	Old, New V    // the key's values before and after the change; zero if absent
	Had, Has bool // whether the key exists before and after the change
	// Partition and Offset identify the record that caused the change. Offset
	// is -1 if the topic was deleted.
	Partition int32
	Offset    int64
}

var (
	// ErrSkip can be returned by [Config.Key] or [Config.Value] to leave a
	// record out of the table.
	ErrSkip = errors.New("table: record skipped")
	// ErrFull is returned by Run when the table would exceed [Config.MaxKeys].
	ErrFull = errors.New("table: more keys than MaxKeys allows")
	// ErrAmbiguous is wrapped by Run's error if a key's newest records are in
	// two partitions, have the same timestamp, and differ.
	ErrAmbiguous = errors.New("table: a key has different records with the same timestamp")
	// ErrNoKey is the cause in a [DecodeError] for a record without a key.
	ErrNoKey = errors.New("the record has no key")
	// ErrNotReady is wrapped by errors from [Table.Ready] and [Table.Wait]
	// while the table is loading or cannot read the topic.
	ErrNotReady = errors.New("table: not ready")
)

// A DecodeError reports a record that has no key, or for which [Config.Key] or
// [Config.Value] failed or panicked.
type DecodeError struct {
	Partition strategy.TopicPartition
	Offset    int64
	Part      string // "key" or "value"
	Err       error  // the decoder's error, a [*strategy.PanicError] or [ErrNoKey]
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("table: decoding the %s of %s-%d at offset %d failed: %v", e.Part, e.Partition.Topic,
		e.Partition.Partition, e.Offset, e.Err)
}

// Unwrap returns the cause.
func (e *DecodeError) Unwrap() error { return e.Err }

// String decodes bytes as a string.
func String(b []byte) (string, error) { return string(b), nil }

// JSON decodes bytes with [json.Unmarshal].
func JSON[V any](b []byte) (v V, err error) {
	err = json.Unmarshal(b, &v)
	return v, err
}

func (c *Config[K, V]) validate() error {
	var errs []error
	if c.Key == nil {
		errs = append(errs, errors.New("table: Config.Key is nil; set a key decoder, such as table.String"))
	}
	if c.Value == nil {
		errs = append(errs, errors.New("table: Config.Value is nil; set a value decoder, such as table.JSON"))
	}
	if c.MaxKeys < 0 {
		errs = append(errs, fmt.Errorf("table: MaxKeys is %d; it cannot be negative", c.MaxKeys))
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return errors.Join(errs...)
}

// reader returns the configuration of the table's reader.
func (c *Config[K, V]) reader(t *Table[K, V]) consumer.ReaderConfig {
	return consumer.ReaderConfig{
		Brokers: c.Brokers, Ranges: []consumer.Range{{Topic: c.Topic, Partitions: c.Partitions}}, WaitMissing: true,
		OnCaughtUp: t.caughtUp, OnDeleted: t.deleted, ReadUncommitted: c.ReadUncommitted,
		TopicInterval: c.TopicInterval, PartitionBuffer: c.PartitionBuffer, Buffer: c.Buffer,
		Observer: c.Observer, Logger: c.Logger, Sarama: c.Sarama,
	}
}
