package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/strategy"
)

// ReaderConfig configures a [Reader]. Brokers and Ranges are required. Every other
// field has a default, which its zero value selects. [NewReader] copies the
// struct; do not change its slices, maps or interfaces afterwards.
type ReaderConfig struct {
	Brokers []string // bootstrap addresses, host:port
	Ranges  []Range  // the ranges to read; no two may share a partition

	// WaitMissing says what to do about topics and partitions that do not
	// exist. If false, Run ends with a [*RangeError]. If true, the reader
	// reports them and waits for them. It then also reads a recreated topic
	// again from its beginning. Deleting a topic whose range has an end always
	// ends Run.
	WaitMissing bool

	// Group is a group id under which the reader commits and fetches offsets,
	// without joining the group. Kafka allows such commits only while the group
	// has no members; see [ErrGroupHasMembers]. If Group is empty, the reader
	// does not commit.
	Group string
	// Commits says whether the reader or the application commits. It applies
	// only if Group is set.
	Commits CommitMode
	// CommitInterval is the time between automatic commits. The default is 1 s.
	CommitInterval time.Duration

	// OutOfRange says where to resume when the offset to read is not in the
	// log. With any value, the reader reports an [OffsetOutOfRange] event. If a
	// log is truncated before the end of a range, Run ends instead.
	//
	// By default, Run ends with [ErrRange] if records of a range are deleted
	// before they are read, as by retention. Only a range that begins at the
	// earliest record or a committed offset goes on with the records that are
	// left. [OutOfRangeEarliest] makes every range do so.
	OutOfRange OutOfRange
	// ReadUncommitted works like [Config.ReadUncommitted].
	ReadUncommitted bool

	// Batch says when RunBatches delivers a batch. A range that has reached its
	// end offset does not wait for more records.
	Batch BatchLimits

	// Failure says what happens when a handler returns an error.
	Failure FailurePolicy

	// OnCaughtUp is called when the reader has handled all records that a
	// partition had when reading began. OnCaughtUp is not called if the range
	// ends earlier. It runs on the partition's goroutine, and may be nil.
	OnCaughtUp func(at strategy.TopicPartition)
	// OnDeleted is called on a partition's goroutine when its topic was deleted
	// or recreated. The records handled so far belong to the old topic. Reading
	// then starts over, and OnCaughtUp is called again. OnDeleted may be nil.
	// After a move to another cluster, Run's goroutine calls it for every
	// partition; see [ErrClusterChanged].
	OnDeleted func(at strategy.TopicPartition)

	// StuckAfter is how long a handler call may take before it is reported as
	// stuck. The default is 5 min.
	StuckAfter time.Duration
	// StalledAfter works like [Config.StalledAfter]. The default is 30 s.
	StalledAfter time.Duration
	// CloseTimeout limits the total time for shutdown, including handlers and
	// the last commit. The default is 30 s.
	CloseTimeout time.Duration
	// TopicInterval is the time between metadata refreshes. The default is 10
	// s.
	TopicInterval time.Duration

	PartitionBuffer int64 // bytes prefetched for one partition; the default is 4 MiB
	Buffer          int64 // bytes prefetched for all partitions together; see [Config.Buffer] for the default

	Observer Observer     // receives events; may be nil
	Logger   *slog.Logger // the default is slog.Default()

	// Sarama has the settings for connections and for fetching.
	// Consumer.Fetch.Default is how many bytes of a partition one fetch asks
	// for. The reader copies the settings. [SaramaError] lists which fields are
	// used and which are rejected. In Consumer.Group, only ResetInvalidOffsets
	// applies. If the field is nil, Sarama's defaults apply, with the newest
	// Kafka version.
	Sarama *sarama.Config
}

// validate sets defaults and reports every invalid field. It returns the settings
// that a reader shares with a group member.
func (c *ReaderConfig) validate() (*Config, error) {
	c.Brokers = trimBrokers(c.Brokers)
	errs := checkBrokers("ReaderConfig", c.Brokers)

	if len(c.Ranges) == 0 {
		errs = append(errs, fmt.Errorf("consumer: %w: there is none; set ReaderConfig.Ranges", ErrRange))
	}
	for i := range c.Ranges {
		errs = append(errs, c.Ranges[i].check())
	}
	errs = append(errs, checkOverlap(c.Ranges))

	// The shared settings get the same checks and defaults as a member's.
	base := &Config{
		Brokers: c.Brokers, Group: c.Group, Commits: c.Commits, CommitInterval: c.CommitInterval,
		OutOfRange: c.OutOfRange, ReadUncommitted: c.ReadUncommitted, Failure: c.Failure, Batch: c.Batch,
		StuckAfter: c.StuckAfter, StalledAfter: c.StalledAfter, CloseTimeout: c.CloseTimeout,
		TopicInterval: c.TopicInterval, PartitionBuffer: c.PartitionBuffer, Buffer: c.Buffer,
		Observer: c.Observer, Logger: cmp.Or(c.Logger, slog.Default()), Sarama: withoutGroup(c.Sarama),
	}
	errs = append(errs, base.checkModes()...)
	errs = append(errs, base.checkBuffers(), base.fromSarama(), base.Failure.check(), base.Batch.check())
	errs = append(errs, base.checkDurations(false)...)
	base.chooseBuffer(process.MemoryLimit())

	// Copy the ranges, so that the reader does not share them with the caller.
	c.Ranges = slices.Clone(c.Ranges)
	for i := range c.Ranges {
		c.Ranges[i].Partitions = slices.Clone(c.Ranges[i].Partitions)
	}
	return base, errors.Join(errs...)
}

// withoutGroup returns a copy of s with default values for the group membership
// settings.
func withoutGroup(s *sarama.Config) *sarama.Config {
	if s == nil {
		return nil
	}

	own := *s
	reset := own.Consumer.Group.ResetInvalidOffsets
	own.Consumer.Group = sarama.NewConfig().Consumer.Group
	own.Consumer.Group.ResetInvalidOffsets = reset
	return &own
}
