package consumer

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// Pause has no further records of partitions delivered. What a handler has in work, or Poll has returned, is finished; what was read ahead stays,
// within PartitionBuffer. The member keeps the partitions, commits for them, and takes part in rebalances as ever.
//
// It lasts until [Consumer.Resume], or until the partition goes away, and is over when it comes back: in an eager group, every rebalance ends
// it. A partition may be paused as soon as OnAssign is told of it; then nothing of it is delivered. When Pause has returned, no handler is called
// any more with a record of the partitions, and no Poll that begins returns one; a ConsumeClaim of Sarama's may get one more.
//
// If any of the partitions is not the member's, none is paused, and the error has a [*callbacks.PartitionError] with [ErrNotOwned] for
// each of those. Pausing what is paused changes nothing.
func (c *Consumer) Pause(partitions ...strategy.TopicPartition) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	return m.table.Pause(partitions, true)
}

// Resume ends [Consumer.Pause], with the record after the last one that was delivered. Resuming what is not paused changes nothing; errors are
// as with Pause.
func (c *Consumer) Resume(partitions ...strategy.TopicPartition) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	return m.table.Pause(partitions, false)
}

// Seek goes on with a partition somewhere else: at an offset, the earliest record, the latest, or a time. A record in work is finished first. When
// Seek has returned, no handler is called any more with a record of before, and no Poll that begins returns one. A pause stays.
//
// Everything before the new place counts as processed, and nothing behind it, also for commits: the next automatic commit is of the new place,
// and goes back if that is lower than what the group has committed; so may the next commit of the application's. Committing a message from before
// the seek is refused with [ErrSought]. To seek commits nothing by itself with [CommitManual]. Otherwise the new
// place is committed even if the partition is revoked at once, or by Close.
//
// If the partition is not the member's, or is about to go, the error is a [*callbacks.PartitionError] with [ErrNotOwned]. In OnAssign it may be sought already;
// what that sets with SetStart is passed over then. Seek cannot be had with [SaramaHandler]: there is ResetOffset.
func (c *Consumer) Seek(partition strategy.TopicPartition, to callbacks.Start) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	if err := to.Check(); err != nil {
		return fmt.Errorf("consumer: seeking in %s: %w", name(partition), err)
	}
	if to.From == callbacks.FromCommitted {
		return fmt.Errorf("consumer: seeking in %s: an offset, a time, the earliest or the latest is wanted, not what is committed", name(partition))
	}
	if m.usesMarks() {
		return errors.New("consumer: Seek cannot be had with SaramaHandler; use ResetOffset of the session")
	}
	return m.table.Seek(partition, to)
}

// Position returns the offset of the next record of a partition to be delivered: behind what a handler has in work, or Poll has returned. It is
// -1 while that is not known: before reading has begun, or while the brokers have still to say what earliest, latest or the time is.
// [PartitionStats] has the offset behind what is processed, too, by which [Consumer.Lag] counts. If the partition is not the member's, the error is
// a [*callbacks.PartitionError] with [ErrNotOwned].
func (c *Consumer) Position(partition strategy.TopicPartition) (int64, error) {
	m, err := c.running()
	if err != nil {
		return none, err
	}
	return m.table.Position(partition)
}

// Lag returns [PartitionStats.Lag] of one partition: how many offsets of it are left to process, if that is known. It is not for a partition
// that is not the member's.
func (c *Consumer) Lag(partition strategy.TopicPartition) (offsets int64, known bool) {
	m, err := c.running()
	if err != nil {
		return 0, false
	}
	w := m.table.Worker(partition)
	if w == nil {
		return 0, false
	}
	s := c.statsOf(w)
	return s.Lag()
}
