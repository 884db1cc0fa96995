package transact

import (
	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// UsePositions gives the session the leader epochs of the records that were
// read. The consumer calls it once, before it delivers any.
func (g guard) UsePositions(p *partition.Positions) { g.positions = p }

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
