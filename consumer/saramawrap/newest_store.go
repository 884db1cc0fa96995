package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// lookups remembers what Sarama has looked up to open a session's claims. A
// claim's high watermark cannot serve, as the first fetch moves it. An attachment
// does not see Sarama's lookups, so it notes its own.
type lookups struct {
	mu   sync.Mutex
	logs map[strategy.TopicPartition]logRange
}

// A logRange is the result of a partition's last lookup.
type logRange struct {
	start, end int64
	count      int // of lookups; each asks for the end, and then for the start
}

func newLookups() *lookups { return &lookups{logs: map[strategy.TopicPartition]logRange{}} }

func (l *lookups) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.logs)
}

func (l *lookups) note(p strategy.TopicPartition, at, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	log := l.logs[p]
	switch at {
	case sarama.OffsetNewest:
		log.end = offset
	case sarama.OffsetOldest:
		log.start = offset
		log.count++
	}
	l.logs[p] = log
}

func (l *lookups) set(p strategy.TopicPartition, log logRange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logs[p] = log
}

func (l *lookups) of(p strategy.TopicPartition) logRange {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.logs[p]
}

func everyTopic(string) bool { return true }

// store stores the pending starts of the selected topics, if the program
// resumes in them.
func (s *resumingSession) store(selected func(topic string) bool) {
	defer s.commitHanded()
	if len(s.storable(selected)) == 0 {
		return
	}

	// The time includes the wait for other calls, which may each use theirs up.
	ctx, cancel := context.WithTimeout(context.Background(), s.patience())
	defer cancel()
	s.storing.Lock()
	defer s.storing.Unlock()

	err := s.write(ctx, s.storable(selected))
	if err != nil {
		s.log.Warn("storing start offsets failed; the next owner may skip records", "error", err)
	}
}

func (s *resumingSession) storable(selected func(topic string) bool) (parts []strategy.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range s.claims {
		if selected(p.Topic) && s.isStorableLocked(p) {
			parts = append(parts, p)
		}
	}
	return parts
}

// isStorableLocked reports whether a start is pending, and cannot overtake a
// transaction. Without automatic commits, a handler may be committing one for
// any partition whose records it is working on.
func (s *resumingSession) isStorableLocked(p strategy.TopicPartition) bool {
	start := s.claims[p]
	return start.pending && (s.autoCommits() || start.halted || !start.hasRecords())
}

// write stores the starts of partitions that have no commit.
func (s *resumingSession) write(ctx context.Context, parts []strategy.TopicPartition) error {
	if len(parts) == 0 {
		return nil
	}
	found, err := s.fetchTopics(ctx, parts)
	if err != nil {
		return err
	}

	starts := s.settle(parts, found)
	if len(starts) == 0 {
		return nil
	}
	member := callbacks.Event{Member: s.MemberID(), Generation: s.GenerationID()}
	failed, err := s.brokers.commit(ctx, member, starts)
	if err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range starts {
		if failed[p] == nil {
			s.claims[p].pending = false
		}
	}
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

// fetchTopics fetches the group's offsets of the partitions' whole topics.
// Those of other members are a sign too.
func (s *resumingSession) fetchTopics(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	brokers := s.brokers
	found, err := ask(ctx, brokers, func(c *sarama.Broker) (map[strategy.TopicPartition]callbacks.Offset, error) {
		topics := map[string][]int32{}
		for _, p := range parts {
			all, err := brokers.client.Partitions(p.Topic)
			if err != nil {
				return nil, err
			}
			topics[p.Topic] = all
		}
		transacts := !s.autoCommits() || s.config.Consumer.IsolationLevel == sarama.ReadCommitted
		return brokers.fetchOffsets(c, topics, transacts)
	})
	if err != nil {
		return nil, fmt.Errorf("fetching committed offsets: %w", err)
	}

	for p := range found {
		s.evidence.Committed(p.Topic)
	}
	return found, nil
}

// settle decides on each start, given the group's offsets. It returns those
// that the caller must commit.
func (s *resumingSession) settle(
	parts []strategy.TopicPartition, found map[strategy.TopicPartition]callbacks.Offset,
) map[strategy.TopicPartition]callbacks.Offset {
	s.mu.Lock()
	defer s.mu.Unlock()
	starts := map[strategy.TopicPartition]callbacks.Offset{}
	for _, p := range parts {
		start := s.claims[p]
		switch committed := commitOf(found, p).Offset; {
		case committed == inTransaction, !s.isStorableLocked(p), !s.evidence.Resumes(p.Topic):
			// It stays pending.
		case committed >= 0:
			start.pending = false
		case s.autoCommits():
			s.handLocked(p)
		default:
			starts[p] = callbacks.Offset{Offset: start.offset}
		}
	}
	return starts
}
