package consumer

import (
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// Seek repositions a partition: to an offset, the earliest or latest record, or a
// time. A record in flight is finished first. After Seek has returned, no handler
// and no new Poll gets a record from the old position. A paused partition stays
// paused.
//
// All records before the new position count as processed, and all later records
// as not processed. The next commit may therefore be lower than the committed
// offset. With [CommitAuto], the new position is committed even if a revocation
// or Close follows at once. With [CommitManual], Seek commits nothing.
// Package transact has further rules, in the comment of its Handler.
// Committing a message from before the seek fails with [ErrSought].
//
// In a handler, use [Message.Seek]. With [Config.Workers], this method acts
// like that one only on the handler's own goroutine. Elsewhere it skips the
// unfinished records before the target. If the target is the offset after an
// unfinished record, records that are already finished are not delivered again.
//
// Seek works in OnAssign, where it overrides SetStart. During a revocation, it
// works until the partition's records in flight are finished. After that, or if
// the partition is not owned, the error is a [*callbacks.PartitionError] with
// [ErrNotOwned]. A lost partition has no last commit, and so forgets a recent
// seek.
//
// # Targets with Workers
//
// Outside a handler's own goroutine, the first case that fits applies:
//
//   - The target was delivered and is unfinished, after other unfinished
//     records. It is delivered again, and nothing is skipped, because its
//     handler may be the caller. A warning says so.
//   - The target is such a record, right after a skipped one that is still in
//     flight. It is delivered again, for the same reason.
//   - The target is the offset after an unfinished record. The unfinished
//     records before it are skipped, and finished ones stay finished.
//   - For any other target, the partition moves there at once.
//
// The first case has an exception, which can skip one record. Say only one
// record before the target is unfinished: it is right before it, and has failed.
// The target's handler is running, and has neither failed nor called Defer. The
// seek then counts as an operator's, and skips the failed record with a warning.
// It does so even if that handler has called it on another goroutine.
//
// During a revocation, no seek skips records. One that would do so fails with
// [ErrNotOwned], or a warning says that its target is not committed.
//
// When the partition moves to a new position, it forgets what was finished. It
// first waits for running calls, and up to RevokeTimeout for acknowledgements.
func (c *Consumer) Seek(partition strategy.TopicPartition, to callbacks.Start) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	return m.seek(partition, to, nil)
}

// Seek repositions the message's partition, like [Consumer.Seek]. It acts for
// the record's handler, from any goroutine. With [Config.Workers], it therefore
// never skips earlier unfinished records, and may take effect only after them.
//
// Return the seek's error from the handler. Seek works while a revocation waits
// for the handler. It fails with [ErrNotOwned] if the partition was given up
// since the delivery, and with [ErrSought] if it was repositioned. With Workers,
// it also fails with ErrSought once the record is finished, or another seek has
// skipped it. A [Reader] cannot seek.
//
// With Workers, the effect depends on the target:
//
//   - The message's own record is delivered again after Failure.Backoff.
//     Nothing else changes.
//   - A later offset, up to just after the last pending record, skips the
//     records from this one up to the target. Finished ones stay finished.
//   - For any other target, the partition moves there once the earlier records
//     are finished. If it is revoked first, the next owner gets this record.
//
// If two handlers seek, the seek of the earlier record wins. If the partition
// changes owner first, a skip by the later handler stands. Once a revocation has
// begun, a seek forward skips nothing, and the next owner gets this record.
//
// Without Workers, a handler can seek into its batch while a revocation waits
// for it. If the handler then fails, the seek skips nothing, and a warning says
// so.
func (m *Message) Seek(to callbacks.Start) error {
	switch {
	case !m.leased():
		return ErrNotRunning
	case m.expired():
		return errExpired
	case m.lease.sink.seek == nil:
		return misconfigured("Message.Seek does not work with a Reader; set Range.From")
	}
	return m.lease.sink.seek(to, m.offset, m.lease.epoch)
}

// seekFor returns the seek function for the messages that w delivers.
func (m *member) seekFor(w *partition.Worker) func(callbacks.Start, int64, uint64) error {
	return func(to callbacks.Start, offset int64, epoch uint64) error {
		return m.seek(w.At, to, &partition.Seeker{Worker: w, Epoch: epoch, Offset: offset})
	}
}

// seek validates a seek and passes it to the partition's worker. by is nil
// unless the seek comes from [Message.Seek].
func (m *member) seek(p strategy.TopicPartition, to callbacks.Start, by *partition.Seeker) error {
	if err := to.Check(); err != nil {
		return fmt.Errorf("consumer: seeking in %s: %w", name(p), err)
	}
	if to.From == callbacks.FromCommitted {
		return fmt.Errorf("consumer: seeking in %s: FromCommitted is not allowed; "+
			"use an offset, a time, the earliest or the latest", name(p))
	}

	return m.table.SeekBy(p, to, by)
}

// Position returns the offset of the next record to deliver. This offset is
// past any records in flight. For the offset after the processed records, see
// [PartitionStats]. Position returns -1 before reading has begun, and while the
// consumer looks up the start offset or the offset for a seek.
//
// In OnRevoke, it also works for the revoked partitions. If the partition is not
// owned, the error is a [*callbacks.PartitionError] with [ErrNotOwned].
func (c *Consumer) Position(partition strategy.TopicPartition) (int64, error) {
	m, err := c.running()
	if err != nil {
		return none, err
	}
	return m.table.Position(partition)
}

// Lag returns [PartitionStats.Lag] for one partition. The lag of a partition that
// the member does not own is unknown.
func (c *Consumer) Lag(partition strategy.TopicPartition) (offsets int64, known bool) {
	m, err := c.running()
	if err != nil {
		return 0, false
	}
	worker := m.table.Worker(partition)
	if worker == nil {
		return 0, false
	}

	stats := c.statsOf(worker)
	return stats.Lag()
}

// Pause stops the delivery of the partitions' records. A record in flight is
// finished, and prefetched records are kept, up to PartitionBuffer. The member
// still owns the partitions, commits their offsets and takes part in
// rebalances.
//
// After Pause has returned, neither a handler nor a new Poll gets records of
// these partitions. You can pause a partition in OnAssign, before its first
// record.
//
// A pause lasts until [Consumer.Resume], or until the partition is revoked or
// lost. In an eager group, every rebalance therefore ends the pause. Pausing
// twice changes nothing. To pause the whole member, use [Consumer.PauseAll].
//
// If the member does not own one of the partitions, none is paused. The error then
// has a [*callbacks.PartitionError] with [ErrNotOwned] for each such partition.
func (c *Consumer) Pause(partitions ...strategy.TopicPartition) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	return m.table.Pause(partitions, true)
}

// Resume continues delivery after [Consumer.Pause], with the next record.
// Resuming a partition that is not paused changes nothing. Resume returns the
// same errors as Pause. It does not override [Consumer.PauseAll].
func (c *Consumer) Resume(partitions ...strategy.TopicPartition) error {
	m, err := c.running()
	if err != nil {
		return err
	}

	defer m.problems.Resume()
	return m.table.Pause(partitions, false)
}

// PauseAll is like [Consumer.Pause] for all partitions, including those that the
// member gets later. It lasts until [Consumer.ResumeAll], through any rebalance.
// You can call it before Run.
//
// The member still gets partitions, and callbacks run as usual. To give the
// partitions to other members, use [Consumer.SetCapacity]. The member stays
// ready, unless a paused record has failed while its revision is unproven.
//
// The load assignor takes a paused member for idle, and can give it more
// partitions.
func (c *Consumer) PauseAll() { c.setAllPaused(true) }

// ResumeAll ends [Consumer.PauseAll], however often that was called. Partitions
// that [Consumer.Pause] has paused stay paused.
func (c *Consumer) ResumeAll() { c.setAllPaused(false) }

func (c *Consumer) setAllPaused(paused bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	// A member that starts later takes the setting from allPaused.
	c.allPaused = paused
	if c.member == nil {
		return
	}

	c.member.table.PauseAll(paused)
	if !paused {
		c.member.problems.Resume()
	}
}
