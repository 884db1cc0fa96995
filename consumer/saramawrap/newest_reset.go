package saramawrap

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Under OffsetNewest, Sarama replaces an offset that is out of range with the
// log's end. If retention has deleted the record at that offset, the claim thus
// skips the whole log. This file moves such offsets to the oldest offset
// instead.

// A clamp is the combined effect of marks and resets on a commit that is not
// known yet. A mark raises an offset to at least its own, and a reset lowers it
// to at most its own. So any series of them confines the commit to a range.
type clamp struct{ low, high int64 }

// unmoved leaves any commit as it is.
var unmoved = clamp{low: -1, high: math.MaxInt64}

func (c clamp) mark(offset int64) clamp  { return clamp{max(c.low, offset), max(c.high, offset)} }
func (c clamp) reset(offset int64) clamp { return clamp{min(c.low, offset), min(c.high, offset)} }
func (c clamp) apply(commit int64) int64 { return min(max(commit, c.low), c.high) }

// noteMove notes a mark or a reset, if it precedes the claim. A later mark or
// reset does not affect the offset at which Sarama opens the claim.
func (s *resumingSession) noteMove(start *claimStart, move func(clamp, int64) clamp, offset int64) {
	if start.fixed.Load() {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	start.moves = move(start.moves, offset)
}

// isMoved reports whether OnAssign or Setup has chosen a partition's offset.
func (s *resumingSession) isMoved(p strategy.TopicPartition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claims.at(p).moves != unmoved
}

// fetchWanted returns the offsets at which Sarama tries to open the claims. It
// leaves out those that start at Offsets.Initial.
func (s *resumingSession) fetchWanted(
	ctx context.Context, claims map[string][]int32,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	committed, err := s.brokers.committed(ctx, claims)
	if err != nil {
		return nil, fmt.Errorf("fetching committed offsets: %w", err)
	}

	wanted := map[strategy.TopicPartition]callbacks.Offset{}
	for p := range callbacks.Each(partitionlist.FromMap(claims)) {
		if found := s.wanted(p, committed); found.Offset >= 0 {
			wanted[p] = found
		}
	}
	return wanted, nil
}

// wanted returns a partition's commit, as OnAssign and Setup have moved it. Its
// Offset is negative if the claim starts at Offsets.Initial.
func (s *resumingSession) wanted(
	p strategy.TopicPartition, committed map[strategy.TopicPartition]callbacks.Offset,
) callbacks.Offset {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := commitOf(committed, p)
	found.Offset = s.claims.at(p).moves.apply(found.Offset)
	return found
}

// checkClaim reports whether the handler may read a claim. It may not if Sarama
// has skipped records by replacing the claim's offset with the log's end. A
// claim cannot seek, so checkClaim then moves the mark into the log, for the
// next session.
func (s *resumingSession) checkClaim(claim sarama.ConsumerGroupClaim) (readable bool, err error) {
	p := partitionOf(claim)
	log := s.lookups.of(p)

	// Sarama looks the log up a second time if it finds the offset out of
	// range.
	if claim.InitialOffset() != sarama.OffsetNewest || log.count < 2 {
		return true, nil
	}

	// Sarama does not reveal the offset that it has rejected, so work it out.
	ctx, cancel := context.WithTimeout(context.Background(), s.config.Consumer.Group.Session.Timeout)
	defer cancel()
	offsets, err := s.fetchWanted(ctx, map[string][]int32{p.Topic: {p.Partition}})
	if err != nil {
		return false, fmt.Errorf("saramawrap: checking an offset that is out of range: %w", err)
	}

	// No record was skipped if the offset is beyond the end, or the log is
	// empty. Programs also choose such an offset in order to skip records.
	wanted, ok := offsets[p]
	if !ok || s.raise(p, wanted.Offset, log.start) >= log.end {
		return true, nil
	}
	s.raw.MarkOffset(p.Topic, p.Partition, log.start, wanted.Metadata)
	s.mustCheck.Store(true) // the next session's fixStarts checks all claims
	return false, nil
}

// fixStarts is the last step before the partitions' claims open. If an earlier
// session had an offset before its log, it raises all such offsets. The mark
// from checkClaim is not enough: it may never be committed, Setup may undo it,
// and each further partition would end another session.
func (s *resumingSession) fixStarts(parts []strategy.TopicPartitions) {
	s.setUp.Store(true)
	defer func() {
		for p := range callbacks.Each(parts) {
			s.claims.at(p).fixed.Store(true)
			s.due.Add(-1)
		}
	}()
	if !s.mustCheck.Load() || len(parts) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(s.Context(), s.config.Consumer.Group.Session.Timeout)
	defer cancel()
	brokers := s.brokers
	wanted, fetchErr := s.fetchWanted(ctx, partitionlist.ToMap(parts))
	logStarts, listErr := brokers.listOffsets(ctx, brokers.withLeaders(slices.Collect(maps.Keys(wanted))), earliest)
	err := cmp.Or(fetchErr, listErr)
	if err != nil {
		s.log.Warn("checking whether start offsets still exist failed; checking again when reading begins",
			"error", err)
	}

	raised := false
	for p, logStart := range logStarts {
		if s.raise(p, wanted[p].Offset, logStart) > wanted[p].Offset {
			s.startAt(p, callbacks.Offset{Offset: logStart, Metadata: wanted[p].Metadata})
			raised = true
		}
	}

	// Check in the next session too, unless all offsets were in range.
	// Otherwise two members that do not commit would end each other's sessions
	// for ever.
	s.mustCheck.Store(raised || err != nil)
	s.commitStarts()
}
