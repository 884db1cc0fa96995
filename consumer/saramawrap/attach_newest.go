package saramawrap

import (
	"context"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// newestStarts holds the log's end for the partitions of an attached session
// that have no commit. Under sarama.OffsetNewest, Sarama looks that up anew
// after each Setup. A slow OnAssign, or a session that an edit ends, would then
// skip records that the library alone reads.
type newestStarts struct {
	mu   sync.Mutex
	ends map[strategy.TopicPartition]int64
}

// findNewest looks the starts up. After a failure, Sarama chooses them.
func (a *Attachment) findNewest(session sarama.ConsumerGroupSession) *newestStarts {
	starts := &newestStarts{}
	claims := slices.Collect(callbacks.Each(partitionlist.FromMap(session.Claims())))
	if len(claims) == 0 || a.brokers.client.Config().Consumer.Offsets.Initial != sarama.OffsetNewest {
		return starts
	}

	ctx, cancel := context.WithTimeout(a.open, checkTimeout)
	defer cancel()
	committed, err := a.brokers.committed(ctx, session.Claims())
	if err == nil {
		claims = slices.DeleteFunc(claims, func(p strategy.TopicPartition) bool {
			return commitOf(committed, p).Offset >= 0
		})
		starts.ends, err = a.brokers.listOffsets(ctx, claims, callbacks.Start{From: callbacks.FromLatest})
	}

	if err != nil && a.open.Err() == nil {
		a.log.Warn("looking up start offsets failed; partitions without a commit may skip records", "error", err)
	}
	return starts
}

// drop leaves a partition's start to the application.
func (n *newestStarts) drop(p strategy.TopicPartition) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.ends, p)
}

// store makes the claims begin at the starts, and has Sarama commit them.
func (n *newestStarts) store(own sarama.ConsumerGroupSession, config *sarama.Config) {
	n.mu.Lock()
	ends := n.ends
	n.ends = nil
	n.mu.Unlock()

	for p, end := range ends {
		own.MarkOffset(p.Topic, p.Partition, end, "")
	}

	// A later commit of the marks could undo that of a transaction.
	if len(ends) > 0 && config.Consumer.Offsets.AutoCommit.Enable {
		commitWithin(own, checkTimeout)
	}
}

func (s *attachedSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

// MarkOffset notices the starts that the handler's Setup chooses.
func (s *attachedSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	if starts := s.newest.Load(); starts != nil {
		starts.drop(strategy.TopicPartition{Topic: topic, Partition: partition})
	}
	s.ConsumerGroupSession.MarkOffset(topic, partition, offset, metadata)
}
