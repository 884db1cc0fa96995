package consumer

import (
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// Stats is a snapshot of the state of a [Consumer] or a [Reader].
type Stats struct {
	Group      string
	Topics     []string // subscribed or matched topics, sorted; do not change the slice
	Member     string   // the member id; "" while there is none
	Generation int32    // the generation of the last applied assignment; -1 if none
	// State is "down", "discovering", "revoking", "joining", "assigning",
	// "syncing", "stable", "rediscovering", "leaving" or "ended". It is "down"
	// before Run, and "ended" after Run. The state of a [Reader] is "down",
	// "reading" or "ended".
	State string

	Revision string // [Config.Revision]
	// Deploy says in words for whom the member waits in a rolling deploy, such as
	// "waits for a successor". It is "" at other times.
	Deploy string
	// TrialFailed says that the revision has handed its partitions back, and that
	// the member has not proven itself since.
	TrialFailed bool

	Owned      []strategy.TopicPartitions // the owned partitions, as returned by [Consumer.Owned]
	Partitions []PartitionStats           // the owned partitions that are being read, sorted
	Load       *LoadStats                 // nil unless the member measures its load
	Policy     *PolicyStats               // nil unless the group's assignor is a rules file or a plugin
	// Unread lists the member's other partitions, sorted. They wait for a callback, as
	// for an OnAssign that is slow or is retried, or for their committed offsets.
	Unread []strategy.TopicPartition
	// FailingSignals lists the signals whose latest measurement has failed, fully
	// or partly, sorted. Only the leader measures.
	FailingSignals []string
}

// PolicyStats says which version of a rules file or plugin a member has. The
// versions of an assignor and its fallbacks are separated by commas.
type PolicyStats struct {
	// Version is the first 12 digits of the file's SHA-256. For a plugin, its own
	// version and "@" come first.
	Version string
	// Decided is the version that computed or confirmed the group's assignment. It
	// is "" unless the member leads, and while a fallback's assignment is in effect.
	Decided string
	// Err says what is wrong with the latest policy: the member has refused or
	// rejected it, or it fails or leaves partitions unread on the leader.
	Err error
}

// PartitionStats is a snapshot of one partition's progress.
type PartitionStats struct {
	Partition strategy.TopicPartition
	// Position is the offset after the last processed record. It skips any
	// following offsets that hold no records. It is -1 while the start offset
	// is unknown.
	Position int64
	// Committed is the group's last known committed offset, or -1 if none is
	// known.
	Committed int64
	// End is the offset after the last readable record, as of the latest fetch. It
	// is -1 before the first fetch.
	End      int64
	Answered time.Time // Answered is the time of the last successful fetch, or zero.
	Buffered int64     // roughly the bytes prefetched or in flight
	// Err says why the partition makes no progress at present. It is an error
	// of reading, such as [ErrOpenTransaction], or else a [*HandlerError] while
	// a failed record is retried. With package saramagroup, the latter is a
	// *sarama.ConsumerError.
	Err error
	// Pending counts the records that were read for [Config.Workers] and are not
	// finished: waiting, in a handler, or deferred. It is 0 without Workers.
	// With Workers, Position is the offset of the first of these records.
	Pending int
	// Oldest is the timestamp of the record at Position, to about a second or a
	// tenth of its age. The producer's clock has set it, unless the topic uses
	// LogAppendTime. It is zero if no record waits, or if that record is not
	// fetched yet or has no timestamp.
	Oldest time.Time
	// Paused says that [Consumer.Pause] or [Consumer.PauseAll] holds the records
	// back, or those methods of a saramagroup.
	Paused bool
}

// Lag returns End minus Position, but never less than 0. It also reports
// whether both offsets are known.
//
// The lag is an upper bound on the number of waiting records, because
// compaction and aborted transactions leave offsets without records. A
// partition with nothing left to read has a lag of 0. The lag excludes
// everything from the first offset of the first open transaction, unless
// [Config.ReadUncommitted] is set.
func (p *PartitionStats) Lag() (offsets int64, known bool) {
	if p.Position < 0 || p.End < 0 {
		return 0, false
	}
	return max(0, p.End-p.Position), true
}

// Stats returns the member's current state. It sends no request and returns at
// once, so it suits metrics.
func (c *Consumer) Stats() Stats {
	stats := Stats{
		Group: c.cfg.Group, Topics: c.cfg.Topics, Revision: c.cfg.Revision,
		Generation: strategy.NoGeneration, State: membership.Down.String(),
	}

	c.mu.Lock()
	current := c.member
	ran := c.ran
	c.mu.Unlock()
	if current == nil {
		if ran {
			stats.State = membership.Ended.String()
		}
		return stats
	}

	status := current.loop.Status()
	stats.Topics = current.topics.Subscribed()
	stats.Member = status.MemberID
	stats.Generation = status.Generation
	stats.State = current.loop.State()
	stats.Owned = current.table.Owned()
	stats.Deploy = status.Succession.String()
	stats.TrialFailed = status.FailedTrial
	stats.Load = current.load.stats()
	stats.Policy = (*PolicyStats)(current.assignors.Policy())
	stats.FailingSignals = current.assignors.Collector().Failing()

	failures := current.retriedFailures()
	read := map[strategy.TopicPartition]bool{}
	for _, worker := range current.table.Workers() {
		read[worker.At] = true
		p := c.statsOf(worker)
		p.addFailure(failures[worker.At])
		stats.Partitions = append(stats.Partitions, p)
	}

	// A partition has no worker until its offset is fetched and OnAssign has
	// returned.
	for _, p := range status.Held() {
		if !read[p] {
			stats.Unread = append(stats.Unread, p)
		}
	}
	return stats
}

// statsOf returns a worker's stats. Records whose transaction is not committed
// yet count as unprocessed.
func (c *Consumer) statsOf(worker *partition.Worker) PartitionStats {
	stats := PartitionStats(worker.Stats())
	stats.Paused = worker.Paused()

	// Package saramagroup keeps its own record of pauses and failures.
	dispatcher, ok := worker.Dispatcher.(*dropin.Dispatcher)
	if ok {
		stats.Paused = dispatcher.Paused()
	}
	if ok && stats.Err == nil { // the application's own loop retries, not the failure policy
		stats.Err = dispatcher.Failure()
	}
	if stats.Err == nil {
		stats.Err = worker.OpenTransaction()
	}

	if results := c.cfg.extension.Results; results != nil {
		if first, pending := results.FirstUncommitted(worker.At); pending {
			stats.Position = min(stats.Position, first)
		}
	}
	stats.Oldest = worker.TimeAt(stats.Position)
	return stats
}

// A retryProblem is the readiness problem of a failure that is being retried.
// Stats reports its failure as the partition's error.
type retryProblem struct {
	err     error // what Ready reports
	failure *HandlerError
}

func (p retryProblem) Error() string { return p.err.Error() }
func (p retryProblem) Unwrap() error { return p.err }

// retriedFailures returns each partition's earliest failure that is being
// retried. Unlike Ready, it allows no grace period.
func (r *runner) retriedFailures() map[strategy.TopicPartition]*HandlerError {
	earliest := map[strategy.TopicPartition]*HandlerError{}
	for _, f := range r.problems.Failures() {
		problem, ok := f.Err.(retryProblem) //nolint:errorlint // another problem may wrap one of another consumer
		if !ok {
			continue
		}

		known := earliest[problem.failure.Partition]
		if known == nil || problem.failure.Offset < known.Offset {
			earliest[problem.failure.Partition] = problem.failure
		}
	}
	return earliest
}

// addFailure sets Err to the handler's failure, which may be nil. A fetch error
// in Err takes precedence.
func (p *PartitionStats) addFailure(failure *HandlerError) {
	if p.Err == nil && failure != nil {
		p.Err = failure
	}
}
