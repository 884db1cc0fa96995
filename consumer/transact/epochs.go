package transact

import (
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// UsePartitions gives the session the partitions' seeks, and the leader epochs of
// the records that were read. The consumer calls it once, before it delivers any.
func (g guard) UsePartitions(t *partition.Table, p *partition.Positions) { g.table, g.positions = t, p }

// limitedBySeeks returns parts whose offsets pass no record that a later seek
// delivers again. It copies those that it changes, as another seek may follow.
func (s *Session) limitedBySeeks(parts []*part) []*part {
	parts = slices.Clone(parts)
	for i, p := range parts {
		if p.worker == nil {
			continue
		}
		if to := p.worker.LimitFinished(p.seekEpoch, p.next); to < p.next {
			limited := *p
			limited.next, limited.epoch = to, s.positions.EpochBefore(p.at, to)
			parts[i] = &limited
		}
	}
	return parts
}

// keepEpochs restores the offset and leader epoch of each partition that the
// consumer has read anew, after a seek or a truncation. The same offsets may now
// hold other records, and their epoch would make the next owner skip them.
func (s *Session) keepEpochs(parts []*part, list map[string][]*sarama.PartitionOffsetMetadata) {
	last := map[strategy.TopicPartition]*part{}
	for _, p := range parts {
		last[p.at] = p
	}
	for topic, offsets := range list {
		for _, o := range offsets {
			p := last[strategy.TopicPartition{Topic: topic, Partition: o.Partition}]
			if s.positions.EpochBefore(p.at, p.next) != p.epoch {
				o.Offset, o.LeaderEpoch = p.next, p.epoch
			}
		}
	}
}
