package consumer

import "github.com/assignkit/assignkit/strategy"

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
