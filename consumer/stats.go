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
	// of reading, or else a [*HandlerError] while a failed record is retried.
	// With package saramagroup, the latter is a *sarama.ConsumerError.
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
// partition with nothing left to read has a lag of 0. With read-committed
// isolation, the lag excludes everything from the start of the first open
// transaction.
func (p *PartitionStats) Lag() (offsets int64, known bool) {
	if p.Position < 0 || p.End < 0 {
		return 0, false
	}
	return max(0, p.End-p.Position), true
}

// Stats returns the member's current state. It sends no request and returns at
// once, so it suits metrics.
func (c *Consumer) Stats() Stats {
	s := Stats{Group: c.cfg.Group, Topics: c.cfg.Topics, Generation: strategy.NoGeneration, State: membership.Down.String()}
	s.Revision = c.cfg.Revision
	c.mu.Lock()
	m, ran := c.member, c.ran
	c.mu.Unlock()
	if m == nil {
		if ran {
			s.State = membership.Ended.String()
		}
		return s
	}
	status := m.loop.Status()
	s.Topics = m.topics.Subscribed()
	s.Member = status.MemberID
	s.Generation = status.Generation
	s.State = m.loop.State()
	s.Owned = m.table.Owned()
	s.Deploy = status.Succession.String()
	s.TrialFailed = status.FailedTrial
	s.Load = m.load.stats()
	s.Policy = (*PolicyStats)(m.planner.Policy())
	failures := m.retriedFailures()
	read := map[strategy.TopicPartition]bool{}
	for _, w := range m.table.Workers() {
		read[w.At] = true
		p := c.statsOf(w)
		p.addFailure(failures[w.At])
		s.Partitions = append(s.Partitions, p)
	}
	for _, p := range status.Held() {
		if !read[p] {
			s.Unread = append(s.Unread, p)
		}
	}
	return s
}

// statsOf returns a worker's stats. Records whose transaction is not committed
// yet count as unprocessed.
func (c *Consumer) statsOf(w *partition.Worker) PartitionStats {
	s := PartitionStats(w.Stats())
	s.Paused = w.Paused()
	d, ok := w.Dispatcher.(*dropin.Dispatcher)
	if ok {
		s.Paused = d.Paused()
	}
	if ok && s.Err == nil { // the application's own loop retries, not the failure policy
		s.Err = d.Failure()
	}
	if results := c.cfg.extension.Results; results != nil {
		if first, pending := results.FirstUncommitted(w.At); pending {
			s.Position = min(s.Position, first)
		}
	}
	s.Oldest = w.TimeAt(s.Position)
	return s
}
