package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// ReaderConfig says what a [Reader] reads and how. Brokers and Ranges are needed; everything else has a default, which is that of the zero
// value. It is copied by [NewReader]; what its slices, maps and interfaces refer to must not be changed afterwards.
type ReaderConfig struct {
	Brokers []string // addresses to begin with, host:port
	Ranges  []Range  // no partition is in two of them

	// WaitMissing says what to do about topics and partitions that do not exist: false ends Run with a [*RangeError]; true waits for them, and
	// reports that. A topic that is deleted while it is read is waited for as well, and read from its beginning when it is there again, if its
	// range has no end. One with an end cannot come to it any more: that ends Run in any case.
	WaitMissing bool

	// Group is a name under which offsets are committed to Kafka, and found again, without being a member of that group. Coordinators allow that
	// while the group has no members: see [ErrGroupHasMembers]. "": none are.
	Group          string
	Commits        CommitMode    // who commits, if there is a Group
	CommitInterval time.Duration // between automatic commits. 0: 1 s

	// OutOfRange says where to resume when the offset to read is not in the log.
	// It is always reported. If a log is truncated before the end of a range, Run
	// ends instead.
	OutOfRange OutOfRange

	Failure FailurePolicy // of a handler

	// OnCaughtUp is called when all is handled that a partition had when its reading began, on its goroutine, unless the range ends before that.
	// May be nil.
	OnCaughtUp func(at strategy.TopicPartition)
	// OnDeleted is called on a partition's goroutine when its topic was deleted, or made anew, while it was read: what was handled is of a topic
	// that is not there any more. What comes next begins from the start, and is followed by another OnCaughtUp. May be nil.
	OnDeleted func(at strategy.TopicPartition)

	StuckAfter    time.Duration // how long a handler may work on one call before it is reported as stuck. 0: 5 min
	StalledAfter  time.Duration // as in [Config]. 0: 30 s
	CloseTimeout  time.Duration // bounds the end: handlers and the last commit. 0: 30 s
	TopicInterval time.Duration // between two looks for new, deleted and grown topics. 0: 10 s

	PartitionBuffer int64 // bytes of records of one partition read ahead. 0: 4 MiB
	Buffer          int64 // of all partitions together. 0: 256 MiB

	Observer Observer     // is told what happens; may be nil
	Logger   *slog.Logger // nil: slog.Default()

	// Sarama has the connections' settings and those of fetching: Consumer.Fetch.Default is how many bytes of a partition are asked for at a
	// time. It is copied; what is honoured and refused, [SaramaError] says. Of Consumer.Group only ResetInvalidOffsets is looked at. Nil: Sarama's
	// defaults, with the newest version.
	Sarama *sarama.Config
}

// validate fills defaults in, and reports all that is wrong. What a reader has in common with a member is returned as a member's configuration.
func (c *ReaderConfig) validate() (*Config, error) {
	var errs []error
	if len(c.Brokers) == 0 {
		errs = append(errs, errors.New("consumer: no brokers; set ReaderConfig.Brokers to their addresses, host:port"))
	}
	for _, b := range c.Brokers {
		if _, _, err := net.SplitHostPort(b); err != nil {
			errs = append(errs, fmt.Errorf("consumer: Brokers: %q is no address; host:port is wanted, as in localhost:9092", b))
		}
	}
	if len(c.Ranges) == 0 {
		errs = append(errs, fmt.Errorf("consumer: %w: there is none; set ReaderConfig.Ranges", ErrRange))
	}
	for i := range c.Ranges {
		errs = append(errs, c.Ranges[i].check())
	}
	errs = append(errs, overlap(c.Ranges))
	if c.Commits > CommitManual {
		errs = append(errs, fmt.Errorf("consumer: Commits is %d, which is no CommitMode", c.Commits))
	}
	if c.OutOfRange > OutOfRangeFail {
		errs = append(errs, fmt.Errorf("consumer: OutOfRange is %d, which is no such way", c.OutOfRange))
	}
	if c.PartitionBuffer < 0 || c.Buffer < 0 {
		errs = append(errs, errors.New("consumer: PartitionBuffer and Buffer are numbers of bytes, not negative"))
	}
	base := &Config{
		Brokers: c.Brokers, Group: c.Group, Commits: c.Commits, CommitInterval: c.CommitInterval, OutOfRange: c.OutOfRange, Failure: c.Failure,
		StuckAfter: c.StuckAfter, StalledAfter: c.StalledAfter, CloseTimeout: c.CloseTimeout, TopicInterval: c.TopicInterval,
		PartitionBuffer: c.PartitionBuffer, Buffer: c.Buffer, Observer: c.Observer, Logger: cmp.Or(c.Logger, slog.Default()), Sarama: withoutGroup(c.Sarama),
	}
	errs = append(errs, base.fromSarama(), base.Failure.check())
	for _, d := range []struct {
		name        string
		value       *time.Duration
		zero, least time.Duration
	}{
		{"CommitInterval", &base.CommitInterval, time.Second, time.Millisecond},
		{"StuckAfter", &base.StuckAfter, 5 * time.Minute, time.Millisecond},
		{"StalledAfter", &base.StalledAfter, 30 * time.Second, time.Millisecond},
		{"CloseTimeout", &base.CloseTimeout, 30 * time.Second, time.Millisecond},
		{"TopicInterval", &base.TopicInterval, 10 * time.Second, 10 * time.Millisecond},
		{"Failure.Backoff", &base.Failure.Backoff, 100 * time.Millisecond, time.Microsecond},
		{"Failure.MaxBackoff", &base.Failure.MaxBackoff, 10 * time.Second, time.Microsecond},
	} {
		*d.value = cmp.Or(*d.value, d.zero)
		if *d.value < d.least {
			errs = append(errs, fmt.Errorf("consumer: %s is %v; the least is %v", d.name, *d.value, d.least))
		}
	}
	if wait := base.saramaConfig().Consumer.MaxWaitTime; base.StalledAfter <= wait {
		errs = append(errs, fmt.Errorf("consumer: StalledAfter is %v; it has to be longer than the %v that a broker may wait for records", base.StalledAfter, wait))
	}
	c.Ranges = slices.Clone(c.Ranges)
	for i := range c.Ranges {
		c.Ranges[i].Partitions = slices.Clone(c.Ranges[i].Partitions)
	}
	return base, errors.Join(errs...)
}

// withoutGroup is a configuration without what is about membership, which a reader has none of.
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
