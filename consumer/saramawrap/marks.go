package saramawrap

import (
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A markingSession notes the handler's marks. Sarama does not reveal them, and
// the Positions of OnRevoke need them. It follows Sarama's rules: a mark moves
// only forward, and a reset only back. It is safe for concurrent use.
type markingSession struct {
	sarama.ConsumerGroupSession
	marks table[mark]
}

// A mark holds two offsets of a partition, each -1 if there is none. The field
// next mirrors Sarama's mark. The field start is the committed offset, or the
// offset that the wrapper has set since. The handler has moved the partition if
// the two differ.
type mark struct{ start, next atomic.Int64 }

func (m *mark) startAt(offset int64) {
	m.start.Store(offset)
	m.next.Store(offset)
}

// add sets each partition's mark to its commit, as Sarama does.
func (s *markingSession) add(parts []strategy.TopicPartitions, committed map[strategy.TopicPartition]callbacks.Offset) {
	s.marks.set(parts, func(p strategy.TopicPartition) *mark {
		m := &mark{}
		m.startAt(commitOf(committed, p).Offset)
		return m
	})
}

func (s *markingSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

func (s *markingSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	s.ConsumerGroupSession.MarkOffset(topic, partition, offset, metadata)

	// Raise next without a lock. If another goroutine has marked meanwhile,
	// compare again, so that the higher offset wins.
	m := s.marks.at(strategy.TopicPartition{Topic: topic, Partition: partition})
	for m != nil {
		next := m.next.Load()
		if offset <= next || m.next.CompareAndSwap(next, offset) {
			return
		}
	}
}

func (s *markingSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	s.ConsumerGroupSession.ResetOffset(topic, partition, offset, metadata)

	m := s.marks.at(strategy.TopicPartition{Topic: topic, Partition: partition})
	if m != nil && offset < m.next.Load() {
		// Sarama may have committed past the start offset by now. So the
		// position counts as moved from here on, even if it returns to the
		// start offset.
		m.start.Store(-1)
		m.next.Store(offset)
	}
}

// moveTo sets a partition's offset in Sarama's session, in either direction.
// Sarama ignores whichever of the two calls goes the wrong way. The offset does
// not count as the handler's move.
func (s *markingSession) moveTo(p strategy.TopicPartition, to callbacks.Offset) {
	s.ConsumerGroupSession.MarkOffset(p.Topic, p.Partition, to.Offset, to.Metadata)
	s.ConsumerGroupSession.ResetOffset(p.Topic, p.Partition, to.Offset, to.Metadata)
	if m := s.marks.at(p); m != nil { // a commit may outlast its OnRevoke
		m.startAt(to.Offset)
	}
}

// positions returns the offsets that the handler has moved.
func (s *markingSession) positions(parts []strategy.TopicPartitions) map[strategy.TopicPartition]int64 {
	positions := map[strategy.TopicPartition]int64{}
	for p := range callbacks.Each(parts) {
		m := s.marks.at(p)
		if next := m.next.Load(); next >= 0 && next != m.start.Load() {
			positions[p] = next
		}
	}
	return positions
}
