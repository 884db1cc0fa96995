package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// The defaults of [Config.PartitionBuffer] and [Config.Buffer].
const (
	DefaultPartitionBuffer = 4 << 20
	DefaultBuffer          = 256 << 20
)

// Config configures a [Fetcher]. Zero values select the defaults. Negative
// values are invalid.
type Config struct {
	Sarama  *sarama.Config // settings for connections to brokers
	Brokers *conn.Directory
	// Metadata is the consumer's metadata cache, which the fetcher watches for
	// changes. If it is nil, the fetcher creates its own.
	Metadata *metadata.Cache
	// TopicID returns the id of the topic to read, or zero if it is unknown.
	// Open calls TopicID, and the opened partition never reads a topic with
	// another id. TopicID may be nil.
	TopicID func(topic string) [16]byte

	Rack          string // client.rack, for fetching from the closest replica
	ReadCommitted bool   // isolation.level=read_committed

	MinBytes       int32         // fetch.min.bytes; default 1
	MaxBytes       int32         // fetch.max.bytes; default 50 MiB
	PartitionBytes int32         // max.partition.fetch.bytes; default 1 MiB
	MaxWait        time.Duration // fetch.max.wait.ms; default 500 ms

	// PartitionBuffer limits the bytes of one partition that are prefetched or
	// being handled. The limit may be exceeded by one record batch. The default
	// is 4 MiB.
	PartitionBuffer int64
	// Buffer limits the total bytes of all partitions. The limit may be
	// exceeded by one record batch per partition. The default is 256 MiB.
	Buffer int64
	// Reuse makes records valid only until their batch's space is freed, unless
	// [Batch.Keep] is called.
	Reuse bool

	Refresh        time.Duration // metadata refresh interval; default 10 s
	ReplicaRefresh time.Duration // metadata refresh interval for topics read from a follower; at most Refresh
	Timeout        time.Duration // initial request timeout, on top of MaxWait; default 5 s

	Backoff    time.Duration // first retry delay, which then doubles; default 100 ms
	MaxBackoff time.Duration // longest retry delay; default 1 s

	OutOfRange OutOfRange
	// Report receives partition and broker events in order, on one of the
	// fetcher's goroutines. Events queue in memory while Report blocks. Report
	// may be nil.
	Report func(Report)
	Logger *slog.Logger // the default is slog.Default()
}

// OutOfRange says where to resume when an offset is not in the log.
type OutOfRange uint8

// Values of [OutOfRange].
const (
	Earliest OutOfRange = iota
	Latest
	Nearest // Earliest for an offset before the log, and otherwise Latest
	Fail
)

// validate fills in the defaults, and makes the limits consistent.
func (c *Config) validate() error {
	if c.Sarama == nil || c.Brokers == nil {
		return errors.New("fetch: Sarama and Brokers are required")
	}
	if c.OutOfRange > Fail {
		return fmt.Errorf("fetch: invalid OutOfRange value %d", c.OutOfRange)
	}

	err := errors.Join(
		orDefault("MinBytes", &c.MinBytes, 1),
		orDefault("MaxBytes", &c.MaxBytes, 50<<20),
		orDefault("PartitionBytes", &c.PartitionBytes, 1<<20),
		orDefault("MaxWait", &c.MaxWait, 500*time.Millisecond),
		orDefault("PartitionBuffer", &c.PartitionBuffer, DefaultPartitionBuffer),
		orDefault("Buffer", &c.Buffer, DefaultBuffer),
		orDefault("Refresh", &c.Refresh, 10*time.Second),
		orDefault("Timeout", &c.Timeout, 5*time.Second),
		orDefault("Backoff", &c.Backoff, 100*time.Millisecond),
		orDefault("MaxBackoff", &c.MaxBackoff, time.Second),
	)

	c.MaxWait = max(c.MaxWait, time.Millisecond) // brokers count in milliseconds

	// Leave 10% of the maximum response size for fields other than records.
	c.MaxBytes = min(c.MaxBytes, sarama.MaxResponseSize/10*9)

	// Limit each fetch to half of the partition's buffer, so that fetching
	// continues while the application handles the other half.
	c.PartitionBytes = int32(min(int64(c.PartitionBytes), max(1, c.PartitionBuffer/2)))

	c.ReplicaRefresh = min(cmp.Or(c.ReplicaRefresh, c.Refresh), c.Refresh)
	c.MaxBackoff = max(c.MaxBackoff, c.Backoff)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return err
}

func orDefault[N int32 | int64 | time.Duration](name string, n *N, zero N) error {
	if *n < 0 {
		return fmt.Errorf("fetch: invalid %s %v; it cannot be negative", name, *n)
	}
	*n = cmp.Or(*n, zero)
	return nil
}
