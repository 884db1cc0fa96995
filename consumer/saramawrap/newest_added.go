package saramawrap

import (
	"context"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// Under OffsetNewest, Sarama starts a partition without a commit at the log's
// end. For an added partition, that skips the records that were written before
// the group noticed it. This file starts such a partition at its beginning.
// Package resume has the rule that says which partitions are added.

// findAdded notes for startAdded which of the session's new partitions are added
// to their topics. topics are the subscribed ones, as far as they are known.
//
// Call it before OnAssign. The other members of a new group store their start
// offsets meanwhile, and those commits would make this member's partitions look
// added.
func (s *hostedSession) findAdded(topics []string, parts []strategy.TopicPartitions) {
	m := s.member
	ctx, cancel := context.WithTimeout(m.open, checkTimeout)
	defer cancel()

	s.added = map[strategy.TopicPartition]int64{}
	s.resuming.noteRecords()
	claims := s.raw.Claims()
	for _, topic := range topics {
		// An attachment's client may have to ask a broker. If that fails,
		// fetchTopics asks again, and reports the error.
		all, err := guard.Await(ctx, func() ([]int32, error) { return m.brokers.client.Partitions(topic) })
		if err == nil {
			m.growth.NoteSession(topic, int32(len(all)), claims[topic])
		}
	}

	// Send no request for a partition if a mark is enough, or if it is known to
	// have a commit. Partition 0 can be added only when its topic is created.
	var open []strategy.TopicPartition
	for p := range callbacks.Each(parts) {
		switch appeared := m.growth.Appeared(p, &m.evidence); {
		case appeared && m.evidence.AutoCommit && m.evidence.Resumes(p.Topic):
			s.added[p] = 0
		case appeared, p.Partition > 0 && !m.committedOnce[p]:
			open = append(open, p)
		}
	}
	if len(open) > 0 {
		s.checkAdded(ctx, open)
	}
}

// noteRecords notes the topics of which the handler has had records, in claims
// that began at the log's end.
func (s *resumingSession) noteRecords() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, start := range s.claims.all {
		if start.claim != nil && start.hasRecords() {
			s.growth.NoteRecords(p.Topic)
		}
	}
}

// checkAdded fetches the group's offsets to find out which partitions are added.
func (s *hostedSession) checkAdded(ctx context.Context, parts []strategy.TopicPartition) {
	m := s.member
	found, err := m.fetchTopics(ctx, parts)
	if err != nil {
		m.log.Warn("checking for newly created partitions failed; their first records may be skipped", "error", err)

		// A mark is right whether or not the partition has a commit.
		for _, p := range parts {
			if m.evidence.Resumes(p.Topic) && m.growth.Appeared(p, &m.evidence) {
				s.raw.MarkOffset(p.Topic, p.Partition, 0, "")
			}
		}
		return
	}

	for p := range found {
		m.committedOnce[p] = true
	}
	maps.Copy(s.added, s.selectAdded(parts, found))
}

// selectAdded returns those of the partitions that are added, with their first
// offsets. found has the group's offsets in their topics.
func (s *hostedSession) selectAdded(
	parts []strategy.TopicPartition, found map[strategy.TopicPartition]callbacks.Offset,
) map[strategy.TopicPartition]int64 {
	m := s.member
	lowest := map[string]int32{} // each topic's lowest partition with a commit
	for p := range found {
		if !resume.Predates(s.raw.GenerationID(), slices.Contains(s.raw.Claims()[p.Topic], p.Partition)) {
			continue
		}
		if other, ok := lowest[p.Topic]; !ok || p.Partition < other {
			lowest[p.Topic] = p.Partition
		}
	}

	added := map[strategy.TopicPartition]int64{}
	var unseen []strategy.TopicPartition
	for _, p := range parts {
		_, committed := found[p]
		appeared := m.growth.Appeared(p, &m.evidence)
		switch first, ok := lowest[p.Topic]; {
		case committed:
		case appeared && (!s.setupCalled || m.evidence.Resumes(p.Topic)):
			added[p] = 0
		case appeared, ok && first < p.Partition:
			// A cooperative session may have outlasted the topic's growth by
			// days, and this program may want only new records.
			unseen = append(unseen, p)
		}
	}
	maps.Copy(added, resume.Guess(m.open, unseen, found, m.brokers.search, m.log))
	return added
}

// startAdded makes the claims of added partitions begin at their first record,
// unless OnAssign or Setup has chosen an offset. It follows the handler's
// Setup.
func (s *hostedSession) startAdded() {
	for p, first := range s.added {
		switch {
		case s.resuming.isMoved(p):
		case s.member.evidence.AutoCommit && s.member.evidence.Resumes(p.Topic):
			// A mark moves only forward, so it leaves any commit as it is.
			s.resuming.startAt(p, callbacks.Offset{Offset: first})
		default:
			// Sarama would commit a mark. A program that wants only new records
			// would then read the whole partition after each restart. Without
			// AutoCommit, that commit could also undo a transaction's.
			s.member.lookups.rewind(p)
		}
	}
	s.resuming.commitStarts()
}
