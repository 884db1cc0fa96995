package saramagroup_test

import (
	"errors"
	"slices"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file lists all differences from Sarama that the seeded test allows. Each
// names its row of the table in docs/migrate/from-sarama.md, or its case in the
// comment of NewConsumerGroup.

// Row "The handler panics": no script panics, as the control would end the
// process.

// Row "ConsumeClaim returns, or Setup fails": the member keeps its partitions.
// So generations are not compared. Only the first round is sure to join the
// group and to look up offsets.
func (s *seededScript) mayNotSend(key kmsg.Key) bool {
	joining := []kmsg.Key{kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.OffsetFetch, kmsg.ListOffsets}
	return len(s.rounds) > 0 && slices.Contains(joining, key)
}

// The same row: a member that keeps its partitions may still be looking up their
// leaders when a later round's Metadata is denied, and reports that for them. It
// is left out unless another denial gives Sarama the same error.
func (s *seededScript) mayReportDeniedLookup(err error) bool {
	const denied = sarama.ErrTopicAuthorizationFailed
	ofLookup := func(r seededRound) bool { return r.fault.lastsFor(kmsg.Metadata) }
	ofOther := func(r seededRound) bool { return r.fault.code == denied && !ofLookup(r) }
	_, ofPartition := errors.AsType[*sarama.ConsumerError](err)
	return ofPartition && errors.Is(err, denied) &&
		slices.ContainsFunc(s.rounds[1:], ofLookup) && !slices.ContainsFunc(s.rounds, ofOther)
}

// Row "Close during a join": Consume returns at once, without a session.
func mayEndAClosedJoin(err error) bool {
	return err == nil || errors.Is(err, sarama.ErrClosedConsumerGroup)
}

// Row "The coordinator is down": only Sarama's session ends. The script cancels
// the context once Errors() has the fault, and ignores the session's cause.
func (f seededFault) mayNotEndSession() bool {
	return f.lastsFor(kmsg.Heartbeat) && f.code == sarama.ErrConsumerCoordinatorNotAvailable
}

// The same row: only a partition without a commit needs ListOffsets. Setup may
// give the first partition a start.
func (s *seededScript) mayNeedNoLookup(r *seededRound) bool {
	uncommitted := func(p seededPartition) bool { return p.commit < 0 }
	return !slices.ContainsFunc(s.partitionsOf(r.topics...)[1:], uncommitted)
}

// Row "Messages()": a slow handler need not get the buffered records after its
// session has ended. So a stalled claim reads no further.
func (h *seededHandler) mayNotDrain(handled int) bool { return handled == h.limit }

// Row "With OffsetNewest": a later claim of a partition without a valid commit
// may begin with records that Sarama skips. So may the first claim, if a lower
// partition has a commit, because the partition can then look added. The handler
// ignores those records.
func (r *seededRun) mayStartEarlier(p seededPartition) bool {
	offset, _ := r.cluster.committed(p)
	mayLookAdded := offset < 0 && slices.ContainsFunc(r.partitionsOf(p.topic)[:p.id], func(lower seededPartition) bool {
		return lower.commit >= 0
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.has("oldest") && (r.known[p] || mayLookAdded) && (offset < 0 || p.outOfRange(offset))
}

// Row "Retention has passed a commit": the claim begins at the log's start,
// where Sarama's begins at its end. The handler ignores the records between.
func (r *seededRun) mayStartAtLogStart(p seededPartition, initial int64) bool {
	offset, _ := r.cluster.committed(p)
	return r.options != nil && !r.has("oldest") && initial == sarama.OffsetOldest && 0 <= offset && offset < p.start
}

// Row "With OffsetNewest": the start of a partition without a commit may be
// committed. It counts as no commit, and so does a negative commit that it may
// replace.
func (s *seededScript) mayBeStoredStart(offset int64, metadata string) bool {
	return !s.has("oldest") && (offset < 0 || strings.HasPrefix(metadata, "assignkit:"))
}

// Row "With OffsetNewest": that commit decides which one of MarkOffset and
// ResetOffset has an effect, so Setup calls both.
func (s *seededScript) mayHaveStoredStarts() bool { return len(s.rounds) > 0 && !s.has("oldest") }

// Row "The shared client is closed first": Close still leaves the group, where
// Sarama's fails.
func (s *seededScript) mayStillLeave(err error) bool {
	return errors.Is(err, sarama.ErrClosedClient) && s.rounds[len(s.rounds)-1].end == seededCloseClient
}

// The same row applies here. Also, there is no need to leave for a member that
// the coordinator has removed, or whose first join was refused or cut short.
func (r *seededRun) mayDifferInLeaving() bool {
	return slices.ContainsFunc(r.rounds[:min(r.round, len(r.rounds))], func(round seededRound) bool {
		return round.end == seededCloseClient || round.end == seededEviction || round.moment.nth > 0 ||
			round.fault.lastsFor(kmsg.OffsetFetch)
	})
}
