package transact

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Renew adds the offsets of quiet partitions to the next transaction, so that they
// do not expire. An ordinary commit could arrive after a later transaction.
func (g guard) Renew(known []wire.Offset) {
	workers := make([]*partition.Worker, len(known))
	for i, o := range known {
		workers[i] = g.table.Worker(o.TopicPartition)
	}
	q := g.gathered
	q.mu.Lock()
	defer q.mu.Unlock()
	busy := map[strategy.TopicPartition]bool{}
	for _, p := range slices.Concat(q.inFlight, q.waiting) {
		busy[p.at] = true
	}
	for i, o := range known {
		t := q.tenures[o.TopicPartition]
		if t == nil || busy[o.TopicPartition] {
			continue
		}
		p := &part{at: o.TopicPartition, term: t.term, next: t.next, epoch: t.epoch, renewal: true}
		p.worker, p.seekEpoch = workers[i], t.seekEpoch
		if t.next < 0 {
			p.next, p.epoch = o.Offset, o.LeaderEpoch
			p.metadata = &o.Metadata
		}
		if p.next >= 0 {
			q.enqueue(p)
		}
	}
}

// CommitSeeks adds positions to the last transaction of their partitions. They
// take the place of renewals, so a failure loses no output.
func (g guard) CommitSeeks(positions []wire.Offset) {
	q := g.gathered
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, o := range positions {
		if t := q.tenures[o.TopicPartition]; t != nil {
			t.next, t.epoch = o.Offset, o.LeaderEpoch
			t.seekEpoch = math.MaxUint64 // the position follows all seeks
			q.enqueue(&part{at: o.TopicPartition, term: t.term, next: t.next, epoch: t.epoch, renewal: true})
		}
	}
}

func onlyRenewals(parts []*part) bool {
	return !slices.ContainsFunc(parts, func(p *part) bool { return !p.renewal })
}

// awaitRenewals gives the renewals of partitions a short time to be committed. The
// caller holds g.mu.
func (g *gathered) awaitRenewals(ctx context.Context, isRemoved func(*part) bool) {
	ctx, cancel := context.WithTimeout(ctx, membership.RenewalPatience)
	defer cancel()
	_ = g.await(ctx, func() (bool, time.Duration) { // a failed renewal loses no output
		return g.err != nil ||
			!slices.ContainsFunc(g.inFlight, isRemoved) && !slices.ContainsFunc(g.waiting, isRemoved), 0
	})
}

// withoutFailedRenewals drops the renewals that may have caused a transaction's
// failure, so that they neither hold up output nor end the session. A silent
// connection is not their fault, and an idle member may meet one at each renewal.
func withoutFailedRenewals(parts []*part, failure error) []*part {
	byRebalance := isAny(failure, refused) || errors.Is(failure, errGone)
	if byRebalance || isAny(failure, silent) || errors.Is(failure, errUnknownOutcome) {
		return parts
	}
	named, some := errors.AsType[*callbacks.CommitError](failure)
	return slices.DeleteFunc(slices.Clone(parts), func(p *part) bool {
		return p.renewal && (!some || named.Failed[p.at] != nil)
	})
}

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
