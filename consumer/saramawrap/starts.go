package saramawrap

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/task"
	"github.com/assignkit/assignkit/strategy"
)

// This file applies the start offsets that OnAssign sets. Sarama opens a claim
// at the partition's mark, so the wrapper applies a start offset by moving the
// mark.

// applyStarts turns each [callbacks.Start] that OnAssign has set into a number,
// because Sarama's session takes only numbers, and moves the marks there. With
// AutoCommit, Sarama commits its marks even if Setup fails. So applyStarts
// moves no mark unless it has found all offsets. It returns the offsets.
func (o *ownership) applyStarts(
	ctx context.Context, starts map[strategy.TopicPartition]callbacks.Start,
	committed map[strategy.TopicPartition]callbacks.Offset,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	given := map[strategy.TopicPartition]int64{}
	lookups := map[callbacks.Start][]strategy.TopicPartition{}
	for p, start := range starts {
		switch start.From {
		case callbacks.FromCommitted:
		case callbacks.FromOffset:
			given[p] = start.Offset
		default:
			lookups[start] = append(lookups[start], p)
		}
	}

	// Within a session, lookups that queue together wait for the same idle fetch.
	var finding []*task.Task[map[strategy.TopicPartition]int64]
	for start, partitions := range lookups {
		finding = append(finding, task.Start(guard.ErrExited, func() (map[strategy.TopicPartition]int64, error) {
			return o.findStarts(ctx, partitions, start)
		}))
	}
	offsets := map[strategy.TopicPartition]int64{}
	var failure error
	for _, found := range finding {
		found.Wait(nil)
		maps.Copy(offsets, found.Value)
		failure = cmp.Or(failure, found.Err)
	}
	if failure != nil {
		return nil, failure
	}

	// An offset that was given as a number may be before the log. An offset
	// that was just looked up needs no check.
	o.resumeDeferred(starts, committed, given)
	unchecked := o.raiseToLogStarts(ctx, given)
	o.noteUnchecked(unchecked, given, committed)
	maps.Copy(offsets, given)

	return o.moveMarks(offsets, committed), nil
}

// moveMarks has the claims open at the offsets, and returns those. Each keeps
// the metadata of the partition's commit.
func (o *ownership) moveMarks(
	offsets map[strategy.TopicPartition]int64, committed map[strategy.TopicPartition]callbacks.Offset,
) map[strategy.TopicPartition]callbacks.Offset {
	starts := map[strategy.TopicPartition]callbacks.Offset{}
	moved := false
	for p, offset := range offsets {
		found, ok := committed[p]
		starts[p] = callbacks.Offset{Offset: offset, Metadata: found.Metadata}
		if ok && found.Offset == offset {
			// moveTo would make Sarama commit the unchanged offset later, which
			// could undo a transaction's commit. MarkOffset does nothing if
			// Sarama has this offset. It is needed if the commit arrived
			// between Sarama's fetch and the wrapper's, because Sarama then has
			// an earlier one.
			o.session.MarkOffset(p.Topic, p.Partition, offset, found.Metadata)
			continue
		}
		o.marks.moveTo(p, starts[p])
		moved = true
	}

	if moved {
		o.commitMoves()
	}
	return starts
}

// commitMoves commits the marks that the wrapper has moved. Sarama's next
// automatic commit could come after a transaction's, and undo that.
func (o *ownership) commitMoves() {
	if o.config.Consumer.Offsets.AutoCommit.Enable {
		commitWithin(o.session, o.config.Consumer.Group.Session.Timeout/10)
	}
}

// findStarts looks up the offsets that start stands for, such as the log's end.
// It waits for missing leaders until the session ends, the member closes or
// ctx's deadline passes.
func (o *ownership) findStarts(
	ctx context.Context, partitions []strategy.TopicPartition, start callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	live, stop := o.untilClosed(o.session.Context())
	defer stop()
	deadline, _ := ctx.Deadline()
	live, cancel := context.WithDeadline(live, deadline)
	defer cancel()

	// Lasts reports an error that no retry mends, such as a missing ACL.
	retriable := func(err error) bool { return !transport.Lasts(err) && !errors.Is(err, sarama.ErrClosedClient) }
	found := map[strategy.TopicPartition]int64{}
	err := o.retryWhile(live, "looking up start offsets", retriable, func(ctx context.Context) error {
		// retryWhile gives its first attempt a context without the deadline.
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		listed, err := o.brokers.listOffsets(ctx, partitions, start)
		maps.Copy(found, listed)

		// Retry only the missing partitions. A later end of the log would skip
		// records of the others.
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p strategy.TopicPartition) bool {
			_, ok := listed[p]
			return ok
		})
		return err
	})
	return found, err
}

// checkTimeout limits how long a slow leader holds up the other partitions.
const checkTimeout = 2 * time.Second

var earliest, latest = callbacks.Start{From: callbacks.FromEarliest}, callbacks.Start{From: callbacks.FromLatest}

// raiseToLogStarts raises the offsets that retention has removed to their log's
// oldest offset, in place. Sarama would replace them by Offsets.Initial, and so
// could skip the whole log. It returns the partitions that it could not check.
func (o *ownership) raiseToLogStarts(
	ctx context.Context, offsets map[strategy.TopicPartition]int64,
) (unchecked []strategy.TopicPartition) {
	if len(offsets) == 0 {
		return nil
	}

	logStarts, err := o.listLogStarts(ctx, slices.Collect(maps.Keys(offsets)))
	for p, start := range offsets {
		logStart, listed := logStarts[p]
		if !listed {
			unchecked = append(unchecked, p)
			continue
		}
		offsets[p] = o.raise(p, start, logStart)
	}

	if len(unchecked) > 0 {
		o.log.Warn("checking whether start offsets still exist failed; checking again when reading begins",
			"partitions", len(unchecked), "error", cmp.Or[error](err, sarama.ErrLeaderNotAvailable))
	}
	return unchecked
}

// listLogStarts returns the oldest offset of each partition. It leaves out
// partitions whose leaders are missing or slow, because those would hold up the
// whole session.
func (o *ownership) listLogStarts(
	ctx context.Context, partitions []strategy.TopicPartition,
) (map[strategy.TopicPartition]int64, error) {
	if o.brokers.attached {
		o.refreshLeaders(ctx)
	}
	led := o.brokers.withLeaders(partitions)

	// Without ResetInvalidOffsets, a claim before the log never opens, so it
	// cannot check its own start offset. Then the lookup is worth its retries.
	if !o.config.Consumer.Group.ResetInvalidOffsets {
		return o.brokers.listOffsets(ctx, led, earliest)
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	l := newListing()
	o.brokers.lookUp(ctx, led, earliest, l)
	return l.result()
}

// refreshLeaders refreshes the metadata of an [Attachment]'s client, which no
// group uses. Sarama's Consume does that only for the group's own client. It
// ignores a failure, which at worst leaves start offsets unchecked.
func (o *ownership) refreshLeaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	topics := slices.Collect(maps.Keys(o.session.Claims()))
	_, _ = guard.Await(ctx, func() (any, error) { return nil, o.brokers.client.RefreshMetadata(topics...) })
}

// withLeaders removes the partitions that have no leader.
func (b brokers) withLeaders(partitions []strategy.TopicPartition) []strategy.TopicPartition {
	return slices.DeleteFunc(partitions, func(p strategy.TopicPartition) bool {
		return b.client.PartitionNotReadable(p.Topic, p.Partition)
	})
}

// raise returns the later offset, and warns if that is the log's oldest offset.
func (m *member) raise(p strategy.TopicPartition, start, logStart int64) int64 {
	if start < logStart {
		m.log.Warn("the start offset is before the oldest record; reading from the oldest record",
			"topic", p.Topic, "partition", p.Partition, "start", start, "offset", logStart)
	}
	return max(start, logStart)
}

// followClaim moves a mark that is beyond the log to where its claim has begun.
// Sarama has replaced that offset by Offsets.Initial, but would keep it as the
// commit, and ignore all marks below it. A mark that Setup has set stays.
func (o *ownership) followClaim(claim sarama.ConsumerGroupClaim) {
	p := partitionOf(claim)
	m := o.marks.marks.at(p)
	start := m.next.Load()
	if claim.InitialOffset() >= 0 || start != m.start.Load() || start <= claim.HighWaterMarkOffset() {
		return
	}

	// An attachment knows no oldest offset. 0 has the same effect under
	// OffsetOldest.
	log := o.lookups.of(p)
	began := log.start
	if claim.InitialOffset() == sarama.OffsetNewest {
		began = log.end
	}
	o.log.Warn("the start offset is beyond the end of the log; reading from Offsets.Initial",
		"topic", p.Topic, "partition", p.Partition, "start", start, "offset", began)
	o.marks.moveTo(p, callbacks.Offset{Offset: began})
	o.commitMoves()
}

// An uncheckedStart is a start offset from OnAssign that may be before the log,
// because the partition's leader has not responded to the check. Sarama commits
// the offset all the same, and another client could then fail or skip the
// backlog. So if the claim never opens, the wrapper puts the earlier commit
// back when the partition is removed. It applies the start offset again after
// the member's next OnAssign.
type uncheckedStart struct {
	start  int64
	commit callbacks.Offset // that it has replaced; its Offset is -1 if there was none
}

// commitOf returns a partition's commit, or the offset -1 if it has none.
func commitOf(committed map[strategy.TopicPartition]callbacks.Offset, p strategy.TopicPartition) callbacks.Offset {
	if found, ok := committed[p]; ok {
		return found
	}
	return callbacks.Offset{Offset: -1}
}

// resumeDeferred adds the deferred start offsets to given, unless OnAssign or
// another commit has replaced them.
func (o *ownership) resumeDeferred(
	starts map[strategy.TopicPartition]callbacks.Start, committed map[strategy.TopicPartition]callbacks.Offset,
	given map[strategy.TopicPartition]int64,
) {
	for p, u := range o.deferred {
		owned := o.marks.marks.at(p) != nil
		found := commitOf(committed, p).Offset
		unchanged := found == u.commit.Offset || found == u.start // taking it back may have failed
		if owned && unchanged && starts[p].From == callbacks.FromCommitted {
			given[p] = u.start
		}
	}
	clear(o.deferred)
}

// noteUnchecked remembers the partitions' start offsets, and the commits that
// they replace, for deferUnchecked.
func (o *ownership) noteUnchecked(
	partitions []strategy.TopicPartition, given map[strategy.TopicPartition]int64,
	committed map[strategy.TopicPartition]callbacks.Offset,
) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range partitions {
		o.unchecked[p] = uncheckedStart{given[p], commitOf(committed, p)}
	}
}

func (o *ownership) noteChecked(p strategy.TopicPartition) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.unchecked, p)
}

// deferUnchecked takes back the unchecked start offsets of partitions whose
// claims have never opened, and keeps them for the next OnAssign. Sarama's last
// commit then restores the earlier offsets.
func (o *ownership) deferUnchecked(parts []strategy.TopicPartitions) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for p := range callbacks.Each(parts) {
		u, unchecked := o.unchecked[p]
		delete(o.unchecked, p)
		if !unchecked || o.marks.marks.at(p).next.Load() != u.start { // an offset that the handler has chosen wins
			continue
		}

		o.deferred[p] = u

		if u.start != u.commit.Offset {
			o.log.Warn("applying a start offset failed; retrying if this member gets the partition next",
				"topic", p.Topic, "partition", p.Partition, "start", u.start)
			o.marks.moveTo(p, u.commit)
		}
	}
}
