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

// Config says how to read. What is 0 is the default; nothing may be negative.
type Config struct {
	Sarama  *sarama.Config // how to connect
	Brokers *conn.Directory
	// Metadata is the consumer's cache, which the fetcher watches. Nil: one of its own.
	Metadata *metadata.Cache
	// TopicID returns the id of the topic to read, or zero if it is unknown.
	// Open calls it. A partition never reads a topic with another id. May be nil.
	TopicID func(topic string) [16]byte

	Rack          string // where to read from a closer replica, if brokers choose one
	ReadCommitted bool   // leaves records of aborted transactions out, and waits for the end of open ones

	MinBytes       int32         // that a broker waits for. 1
	MaxBytes       int32         // of an answer. 50 MiB
	PartitionBytes int32         // of one partition in an answer; a batch of records that is larger comes alone. 1 MiB
	MaxWait        time.Duration // that a broker waits for MinBytes. 500 ms

	// PartitionBuffer bounds the bytes of one partition that are prefetched or
	// handed out, give or take one record batch. 4 MiB.
	PartitionBuffer int64
	// Buffer bounds those of all partitions, give or take one record batch for
	// each. 256 MiB.
	Buffer int64

	Refresh        time.Duration // between metadata refreshes. 10 s
	ReplicaRefresh time.Duration // the same, for topics that are read from a follower. At most Refresh
	Timeout        time.Duration // of silence beyond MaxWait, before a connection is first replaced. 5 s

	Backoff    time.Duration // after an error, doubled each time. 100 ms
	MaxBackoff time.Duration // 1 s

	OutOfRange OutOfRange
	// Report is told of what happens to partitions and brokers, one report at a time, in order, on a goroutine of the fetcher. While it
	// does not return, further reports wait in memory. Nil if nobody wants to know.
	Report func(Report)
	Logger *slog.Logger // nil: slog.Default()
}

// OutOfRange says where to go on when an offset is not in the log.
type OutOfRange uint8

// The ways there are.
const (
	Earliest OutOfRange = iota
	Latest
	Fail
)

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
		orDefault("PartitionBuffer", &c.PartitionBuffer, 4<<20),
		orDefault("Buffer", &c.Buffer, 256<<20),
		orDefault("Refresh", &c.Refresh, 10*time.Second),
		orDefault("Timeout", &c.Timeout, 5*time.Second),
		orDefault("Backoff", &c.Backoff, 100*time.Millisecond),
		orDefault("MaxBackoff", &c.MaxBackoff, time.Second),
	)
	c.MaxWait = max(c.MaxWait, time.Millisecond) // which is how brokers count
	// The rest of a response needs room too.
	c.MaxBytes = min(c.MaxBytes, sarama.MaxResponseSize/10*9)
	// Half a buffer can be fetched while the other half is handled.
	c.PartitionBytes = int32(min(int64(c.PartitionBytes), max(1, c.PartitionBuffer/2)))
	c.ReplicaRefresh = min(cmp.Or(c.ReplicaRefresh, c.Refresh), c.Refresh)
	c.MaxBackoff = max(c.MaxBackoff, c.Backoff)
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return err
}

func orDefault[N int32 | int64 | time.Duration](name string, n *N, zero N) error {
	if *n < 0 {
		return fmt.Errorf("fetch: invalid %s %v; it cannot be negative", name, *n)
	}
	if *n == 0 {
		*n = zero
	}
	return nil
}
