package consumer

import (
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// Stats is how a member, or a [Reader], is doing, as seen at one moment.
type Stats struct {
	Group      string
	Topics     []string // subscribed to, those of the pattern included, sorted; not to be changed
	Member     string   // its name in the group; "" while it has none
	Generation int32    // of the assignment that it applied last; -1 without one
	// State is what the member does about the group: down, discovering, revoking, joining, assigning, syncing, stable, rediscovering,
	// leaving, ended. Before Run it is down; after it, ended. That of a [Reader] is down, reading or ended.
	State string

	Owned      []strategy.TopicPartitions // as [Consumer.Owned] returns it
	Partitions []PartitionStats           // those of them that are read, in order
}

// PartitionStats is how reading and processing of one partition is doing.
type PartitionStats struct {
	Partition strategy.TopicPartition
	Position  int64     // offset behind the last record processed, gaps behind it included; -1 while it is not known where to begin
	Committed int64     // offset that the group is known to have committed; -1 if none is
	End       int64     // offset behind the last record that can be read, as of the last answer of a broker; -1 before the first one
	Answered  time.Time // when a broker answered last without an error; zero before the first time
	Buffered  int64     // bytes of records read ahead and in work, about
	Err       error     // why it cannot be read for now
}

// Lag returns how many offsets are between Position and End, and whether both are known. It is never negative. It is an upper bound of
// the records that wait: where compaction has removed some, or transactions were aborted, offsets are left without records. They
// are passed over when they are reached, so that a partition that has nothing left to read has a lag of 0. Where only committed records
// are read, those of transactions that are still open, and what is behind them, do not count.
func (p *PartitionStats) Lag() (offsets int64, known bool) {
	if p.Position < 0 || p.End < 0 {
		return 0, false
	}
	return max(0, p.End-p.Position), true
}

// Stats returns how the member is doing. It asks nobody and answers at once, at any time: it is for metrics and the like.
func (c *Consumer) Stats() Stats {
	s := Stats{Group: c.cfg.Group, Topics: c.cfg.Topics, Generation: strategy.NoGeneration, State: membership.Down.String()}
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
	s.Topics, s.Member, s.Generation = m.topics.Subscribed(), status.MemberID, status.Generation
	s.State, s.Owned = m.loop.State(), m.table.Owned()
	for _, w := range m.table.Workers() {
		s.Partitions = append(s.Partitions, c.statsOf(w))
	}
	return s
}

// statsOf counts records whose results are pending as unprocessed.
func (c *Consumer) statsOf(w *partition.Worker) PartitionStats {
	s := PartitionStats(w.Stats())
	if results, ok := c.cfg.Callbacks.(resultWriter); ok {
		if first, pending := results.FirstUncommitted(w.At); pending {
			s.Position = min(s.Position, first)
		}
	}
	return s
}
