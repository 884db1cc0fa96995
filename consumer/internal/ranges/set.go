// Package ranges reads ranges of partitions without a group: it finds each
// range's offsets, reads it to its end, and follows topics that grow or are
// recreated.
package ranges

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const none = partition.NoOffset

// Range mirrors consumer.Range.
type Range struct {
	Topic      string
	Partitions []int32 // nil means all partitions of the topic
	From       callbacks.Start
	End        End
}

// End mirrors consumer.End.
type End struct {
	Kind   EndKind
	Offset int64
	Time   time.Time
}

// EndKind mirrors consumer.To.
type EndKind int

// Values of [EndKind].
const (
	Never EndKind = iota
	Now
	AtTime
	AtOffset
	LastStable
)

// Options configure a [Set].
type Options struct {
	Ranges        []Range
	WaitMissing   bool
	ManualCommits bool
	OutOfRange    fetch.OutOfRange
	StalledAfter  time.Duration
	// FailIfDeleted overrides OutOfRange for deleted records, unless their range
	// begins at the earliest record or a committed offset.
	FailIfDeleted bool

	// Handlers and Reading are the parents of each partition's contexts.
	Handlers, Reading context.Context

	Sarama    *sarama.Config
	Fetcher   *fetch.Fetcher
	Client    *groupclient.Client // nil if no consumer group is configured
	Topics    *topics.Cache
	Positions *partition.Positions
	Log       *slog.Logger

	NewDispatcher func(*partition.Partition) partition.Dispatcher
	// CaughtUp and Deleted run the application's callbacks on the partition's
	// goroutine. They return false if that goroutine must stop.
	CaughtUp, Deleted func(*partition.Partition) bool

	// Fail makes Run return an error. RangeError and ReadError construct the
	// consumer package's error types.
	Fail       func(error)
	RangeError func(topic string, partition int32, err error) error
	ReadError  func(p strategy.TopicPartition, err error) error

	Events
}

// Events are the notifications that a [Set] sends. They must not block.
type Events struct {
	topics.Events
	Trouble         func(strategy.TopicPartition, error) // reports a transient error; nil clears it
	StartOutOfRange func(fetch.OutOfRangeReport)
	Ended           func(p strategy.TopicPartition, next int64)
}

// A Set reads the partitions of a reader's ranges. It is safe for concurrent
// use.
type Set struct {
	opts     Options
	commits  *commit.Standalone // set by Start; nil if no consumer group is configured
	finder   *finder
	resumer  *finder // a separate finder for committed offsets, so that other lookups do not wait for the coordinator
	complete chan struct{}
	working  sync.WaitGroup

	// Only the topic watcher's goroutine uses these fields.
	expanded []bool         // for each range, whether its partitions were added
	lacking  map[string]int // per topic, the number of consecutive metadata responses that lacked requested partitions

	mu         sync.Mutex
	readers    map[strategy.TopicPartition]*reader
	unfinished int // number of partition readers that are still running
	unexpanded int // number of whole-topic ranges whose partitions are not known yet
	started    bool
}

// New returns a set that reads nothing yet. The caller must register the set as
// the listener of a [topics.Static] watcher.
func New(opts Options) *Set {
	s := &Set{
		opts: opts, complete: make(chan struct{}), expanded: make([]bool, len(opts.Ranges)),
		lacking: map[string]int{}, readers: map[strategy.TopicPartition]*reader{},
	}
	s.finder, s.resumer = newFinder(&s.opts), newFinder(&s.opts)

	for i := range opts.Ranges {
		r := &opts.Ranges[i]
		if r.Partitions == nil {
			s.unexpanded++
		}
		for _, p := range r.Partitions {
			s.add(strategy.TopicPartition{Topic: r.Topic, Partition: p}, r, false)
		}
	}
	return s
}

// FindOffsets looks up the offsets of ranges until ctx ends.
func (s *Set) FindOffsets(ctx context.Context) {
	var resuming sync.WaitGroup
	resuming.Go(func() { s.resumer.run(ctx) })
	s.finder.run(ctx)
	resuming.Wait()
}

// find queues a lookup of a partition's offsets. Lookups that need the
// coordinator use a separate queue.
func (s *Set) find(inc *incarnation) {
	if inc.needsCommitted() {
		s.resumer.want(inc)
	} else {
		s.finder.want(inc)
	}
}

// Start starts to read the ranges. Pass a nil committer if no consumer group is
// configured.
func (s *Set) Start(commits *commit.Standalone) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started, s.commits = true, commits
	for _, r := range s.readers {
		s.launch(r)
	}
}

// Started reports whether Start was called.
func (s *Set) Started() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.started
}

// Stop stops delivery. Records in flight may finish.
func (s *Set) Stop() {
	for _, r := range s.list() {
		r.Stop()
	}
}

// Complete is closed when all ranges have been read to their ends.
func (s *Set) Complete() <-chan struct{} { return s.complete }

// Done returns a channel that is closed when all handlers have returned.
func (s *Set) Done() <-chan struct{} { return wait.Done(&s.working) }

// Incomplete reports whether any bounded range was not read to its end.
func (s *Set) Incomplete() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.readers {
		if r.end.Kind != Never && !r.done.Load() {
			return true
		}
	}
	return s.unexpanded > 0 &&
		slices.ContainsFunc(s.opts.Ranges, func(r Range) bool { return r.Partitions == nil && r.End.Kind != Never })
}

// CaughtUp reports whether every record that existed when its partition's
// reading began has been handled.
func (s *Set) CaughtUp() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.readers {
		if !r.current().caughtUp.Load() && !r.done.Load() {
			return false
		}
	}
	return s.unexpanded == 0 && s.started
}

// All returns the partitions, sorted.
func (s *Set) All() (list []*partition.Partition) {
	for _, r := range s.list() {
		list = append(list, &r.Partition)
	}
	return list
}

// Get returns a partition, or nil if the set does not read that partition.
func (s *Set) Get(p strategy.TopicPartition) *partition.Partition {
	if r := s.reader(p); r != nil {
		return &r.Partition
	}
	return nil
}

// Progress returns the state of each partition, sorted.
func (s *Set) Progress() (list []Progress) {
	for _, r := range s.list() {
		list = append(list, r.progress())
	}
	return list
}

// Problems returns an error for each partition that cannot be read.
func (s *Set) Problems() (errs []error) {
	for _, r := range s.list() {
		inc := r.current()
		if since := inc.wanted.Load(); since != nil && !inc.isResolved() && time.Since(*since) > s.opts.StalledAfter {
			errs = append(errs, fmt.Errorf("consumer: the start offset of %s is still unknown", partition.Name(r.At)))
		}
		// A log whose end was compacted away has nothing left to read, and an
		// open transaction is no fault of the reader.
		p := r.progress()
		harmless := errors.Is(p.Err, fetch.ErrNoRecords) || errors.Is(p.Err, partition.ErrOpenTransaction)
		if p.Err != nil && !p.Done && !harmless {
			errs = append(errs, partition.Unreadable(r.At, p.Err))
		}
	}
	return errs
}

// CheckCompaction wakes the reader of each partition whose remaining records
// were compacted away. Call it periodically.
func (s *Set) CheckCompaction() {
	for _, r := range s.list() {
		r.checkCompaction()
	}
}

// Report handles a report from the fetcher. It returns false if the application
// need not see the report.
func (s *Set) Report(report fetch.Report) (news bool) {
	switch r := report.(type) {
	case fetch.Trouble:
		if errors.Is(r.Err, fetch.ErrUnauthorized) && s.reader(r.Partition) != nil {
			// Unlike a group member, a reader does not wait for an ACL to be
			// granted.
			s.opts.failRange(r.Partition, topics.ErrUnauthorized)
		}
		// Hide ErrNoRecords: either it is transient, or the remaining records
		// were compacted away.
		return !errors.Is(r.Err, fetch.ErrNoRecords)
	case fetch.OutOfRangeReport:
		if reader := s.reader(r.Partition); reader != nil && r.Wanted > r.End {
			reader.noteTruncation(r.Wanted, r.End, fmt.Errorf(
				"%w: the log was cut off before the end of the range, and is now from %d to %d",
				fetch.ErrOutOfRange, r.Start, r.End))
		}
		s.opts.Topics.RefreshSoon() // the real cause may be that the topic was recreated
	case fetch.Truncated:
		if reader := s.reader(r.Partition); reader != nil {
			reader.noteTruncation(r.Wanted, r.Diverged,
				fmt.Errorf("%w to offset %d, before the end of the range", fetch.ErrTruncated, r.Diverged))
		}
		s.opts.Topics.RefreshSoon()
	}
	return true
}

func (o *Options) failRange(p strategy.TopicPartition, err error) {
	o.Fail(o.RangeError(p.Topic, p.Partition, err))
}

// deletedError returns the error for a range that has lost records.
func (o *Options) deletedError(p strategy.TopicPartition, cause *fetch.DeletedError) error {
	return o.RangeError(p.Topic, p.Partition, fmt.Errorf(
		"%w: %w; to read the records that are left, set ReaderConfig.OutOfRange to OutOfRangeEarliest",
		ErrInvalid, cause))
}

// add starts to read a partition, unless it is already being read. A partition
// that was created after reading began is read from its beginning.
func (s *Set) add(p strategy.TopicPartition, of *Range, added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers[p] != nil {
		return
	}

	from := of.From
	if added || from.From == callbacks.FromCommitted && s.opts.Client == nil {
		from = callbacks.Start{From: callbacks.FromEarliest}
	}

	r := newReader(s, p, from, of.End)
	s.readers[p] = r
	s.unfinished++
	if s.started {
		s.launch(r)
	}
}

func (s *Set) launch(r *reader) {
	s.working.Go(func() {
		r.run()
		if s.commits != nil {
			s.commits.Forget(r.At)
		}

		s.mu.Lock()
		defer s.mu.Unlock()
		s.unfinished--
		if s.unfinished == 0 && s.unexpanded == 0 && r.done.Load() {
			close(s.complete)
		}
	})
	s.find(r.current())
}

func (s *Set) reader(p strategy.TopicPartition) *reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readers[p]
}

func (s *Set) list() []*reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.readers), func(a, b *reader) int { return a.At.Compare(b.At) })
}
