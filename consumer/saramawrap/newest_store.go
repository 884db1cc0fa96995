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
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// This file stores the pending start offsets of a [resumingSession]. It first
// fetches the group's offsets, because a start offset must not replace a
// commit.

// lookups remembers the log ranges that Sarama has looked up to open a
// session's claims. It tells where a claim under OffsetNewest has begun. The
// claim's high watermark cannot tell that, because the first fetch moves it. An
// attachment does not see Sarama's lookups, so it notes its own. It is safe for
// concurrent use.
type lookups struct {
	mu   sync.Mutex
	logs map[strategy.TopicPartition]logRange
}

// A logRange is the result of a partition's last lookup. Sarama looks a log up
// once to open a claim, and a second time if the offset was out of range.
type logRange struct {
	start, end int64
	count      int  // of lookups; each asks for the end, and then for the oldest offset
	rewound    bool // the oldest offset stands in for its end
}

func newLookups() *lookups { return &lookups{logs: map[strategy.TopicPartition]logRange{}} }

func (l *lookups) forget(parts []strategy.TopicPartitions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range callbacks.Each(parts) {
		delete(l.logs, p)
	}
}

// note records a result of Sarama's GetOffset, where at is the requested time.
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

// rewind makes a claim under OffsetNewest begin at the log's oldest offset, by
// treating that as the log's end. The partition must have no commit, which
// Sarama would find out of range.
func (l *lookups) rewind(p strategy.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logs[p] = logRange{count: l.logs[p].count, rewound: true}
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

// store stores the pending start offsets of the selected partitions, if the
// program resumes in their topics. It only logs a failure, after which they
// stay pending.
func (s *resumingSession) store(selected func(strategy.TopicPartition) bool) {
	// write may hand start offsets to Sarama as marks. Have Sarama commit
	// those.
	defer s.commitStarts()

	// Do not hold up the handler's commits if there is nothing to store.
	if len(s.storable(selected)) == 0 {
		return
	}

	// Start the timeout before taking the lock. Otherwise callers that queue
	// behind a slow coordinator would each add a whole timeout.
	ctx, cancel := context.WithTimeout(context.Background(), s.storeTimeout())
	defer cancel()
	s.storing.Lock()
	defer s.storing.Unlock()

	// Select again, because another call may have stored some meanwhile.
	err := s.write(ctx, s.storable(selected))
	if err != nil {
		s.log.Warn("storing start offsets failed; the next owner may skip records", "error", err)
	}
}

func (s *resumingSession) storable(selected func(strategy.TopicPartition) bool) (parts []strategy.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, start := range s.claims.all {
		if selected(p) && s.isStorableLocked(start) {
			parts = append(parts, p)
		}
	}
	return parts
}

// isStorableLocked reports whether a start offset is pending, and cannot
// overtake a transaction. Without automatic commits, a handler may be
// committing a transaction for any partition whose records it is working on.
func (s *resumingSession) isStorableLocked(start *claimStart) bool {
	return start.pending && (s.autoCommits() || start.returned || !start.hasRecords())
}

// write stores the start offsets of those partitions that have no commit. The
// caller holds storing.
func (s *resumingSession) write(ctx context.Context, parts []strategy.TopicPartition) error {
	if len(parts) == 0 {
		return nil
	}
	found, err := s.fetchTopics(ctx, parts)
	if err != nil {
		return err
	}

	// Take the generation first. If a partition moves to another member
	// meanwhile, the coordinator then refuses the commit.
	member := callbacks.Event{Member: s.MemberID(), Generation: s.GenerationID()}
	starts := s.decideStarts(parts, found)
	if len(starts) == 0 {
		return nil
	}
	failed, err := s.brokers.commit(ctx, member, starts)
	if err != nil {
		return err
	}

	// A start offset that the coordinator has refused stays pending, for a
	// later call.
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range starts {
		if start := s.claims.at(p); start != nil && failed[p] == nil {
			start.pending = false
		}
	}
	return errors.Join(slices.Collect(maps.Values(failed))...)
}

// fetchTopics fetches the group's offsets of the partitions' whole topics. A
// commit in any partition, even another member's, shows that the program
// resumes in that topic.
func (m *member) fetchTopics(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	brokers := m.brokers
	settings := &brokers.client.Config().Consumer
	found, err := ask(ctx, brokers, func(c *sarama.Broker) (map[strategy.TopicPartition]callbacks.Offset, error) {
		topics := partitionlist.ToMap(strategy.ByTopic(parts))
		for topic, asked := range topics {
			all, err := brokers.client.Partitions(topic)
			if err != nil {
				return nil, err
			}

			// The client's metadata may be older than an added partition.
			topics[topic] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all, asked))))
		}

		// These settings suggest a handler that commits in transactions. An
		// open one may be about to commit the partition, so ask to be told of
		// it.
		transacts := !settings.Offsets.AutoCommit.Enable || settings.IsolationLevel == sarama.ReadCommitted
		return brokers.fetchOffsets(c, topics, transacts)
	})
	if err != nil {
		return nil, fmt.Errorf("fetching committed offsets: %w", err)
	}

	for p := range found {
		m.evidence.Committed(p.Topic)
	}
	return found, nil
}

// decideStarts decides on each start offset, given the group's offsets. It
// returns those that the caller must commit in a request of its own.
func (s *resumingSession) decideStarts(
	parts []strategy.TopicPartition, found map[strategy.TopicPartition]callbacks.Offset,
) map[strategy.TopicPartition]callbacks.Offset {
	s.mu.Lock()
	defer s.mu.Unlock()
	starts := map[strategy.TopicPartition]callbacks.Offset{}
	for _, p := range parts {
		start := s.claims.at(p)
		switch committed := commitOf(found, p).Offset; {
		case start == nil: // the partition was removed during the fetch
		case committed == inTransaction, !s.isStorableLocked(start), !s.evidence.Resumes(p.Topic):
			// Storing the start offset could undo a transaction, or the program
			// may want only new records. The start offset stays pending,
			// because either can change.
		case committed >= 0:
			start.pending = false // the next owner resumes at that commit
		case s.autoCommits():
			// A request of the wrapper could replace a mark that Sarama has
			// committed since the fetch. Giving Sarama the start offset as a
			// mark cannot do that.
			s.markStartLocked(p, start)
		default:
			// Sarama's Commit would also commit the handler's marks.
			starts[p] = callbacks.Offset{Offset: start.offset}
		}
	}
	return starts
}
