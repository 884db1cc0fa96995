package consumer

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/wire"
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
	d, err := c.running()
	if err != nil {
		return err
	}
	return d.host.pause("pause", partitions, true)
}

// Resume ends [Consumer.Pause], with the record after the last one that was delivered. Resuming what is not paused changes nothing; errors are
// as with Pause.
func (c *Consumer) Resume(partitions ...strategy.TopicPartition) error {
	d, err := c.running()
	if err != nil {
		return err
	}
	return d.host.pause("resume", partitions, false)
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
	d, err := c.running()
	if err != nil {
		return err
	}
	if err := to.Check(); err != nil {
		return fmt.Errorf("consumer: seeking in %s: %w", name(partition), err)
	}
	if to.From == callbacks.FromCommitted {
		return fmt.Errorf("consumer: seeking in %s: an offset, a time, the earliest or the latest is wanted, not what is committed", name(partition))
	}
	if _, ok := d.work.(saramaWork); ok {
		return errors.New("consumer: Seek cannot be had with SaramaHandler; use ResetOffset of the session")
	}
	return d.host.seek(partition, to)
}

// Position returns the offset of the next record of a partition to be delivered: behind what a handler has in work, or Poll has returned. It is
// -1 while that is not known: before reading has begun, or while the brokers have still to say what earliest, latest or the time is.
// [PartitionStats] has the offset behind what is processed, too, by which [Consumer.Lag] counts. If the partition is not the member's, the error is
// a [*callbacks.PartitionError] with [ErrNotOwned].
func (c *Consumer) Position(partition strategy.TopicPartition) (int64, error) {
	d, err := c.running()
	if err != nil {
		return none, err
	}
	h := d.host
	h.mu.Lock()
	defer h.mu.Unlock()
	switch w, to := h.workers[partition], h.sought[partition]; {
	case !h.announced[partition]:
		return none, notOwned("position", partition)
	case w != nil:
		return w.nextToDeliver(), nil
	case to.From == callbacks.FromOffset:
		return to.Offset, nil
	}
	return none, nil
}

// Lag returns [PartitionStats.Lag] of one partition: how many offsets of it are left to process, if that is known. It is not for a partition
// that is not the member's.
func (c *Consumer) Lag(partition strategy.TopicPartition) (offsets int64, known bool) {
	d, err := c.running()
	if err != nil {
		return 0, false
	}
	for _, w := range d.host.of([]strategy.TopicPartition{partition}) {
		s := w.publicStats()
		return s.Lag()
	}
	return 0, false
}

func notOwned(op string, p strategy.TopicPartition) error {
	return fmt.Errorf("consumer: %w", &callbacks.PartitionError{Op: op, Partition: p, Err: ErrNotOwned})
}

// pause pauses or resumes partitions, all of them or none.
func (h *host) pause(op string, list []strategy.TopicPartition, paused bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var errs []error
	for _, p := range list {
		if !h.announced[p] {
			errs = append(errs, notOwned(op, p))
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	for _, p := range list {
		if h.paused[p] = true; !paused {
			delete(h.paused, p)
		}
		if w := h.workers[p]; w != nil {
			w.pause(paused)
		}
	}
	return nil
}

// seek has a partition go on elsewhere, or begin there if it has not begun yet.
func (h *host) seek(p strategy.TopicPartition, to callbacks.Start) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := h.workers[p]
	if !h.announced[p] || w != nil && w.stopping.Load() { // it goes away, and what is committed then may have been read already
		return notOwned("seek", p)
	}
	h.turned[p] = true
	h.eras[p]++
	h.driver.positions.setFloor(p, none)
	if w != nil {
		w.seek(to, h.eras[p])
	} else {
		h.sought[p] = to
	}
	return nil
}

// takeTurns says which offsets may be lower than what is committed, as their partitions were sought since the last commit; nil: none. It is called
// with h.mu held.
func (h *host) takeTurns(list []wire.Offset) (back []bool) {
	if len(h.turned) == 0 {
		return nil
	}
	for i, o := range list {
		if !h.turned[o.TopicPartition] {
			continue
		}
		if back == nil {
			back = make([]bool, len(list))
		}
		back[i] = true
		delete(h.turned, o.TopicPartition)
	}
	return back
}

// erasOf returns how often partitions were sought.
func (h *host) erasOf(offsets map[strategy.TopicPartition]callbacks.Offset) map[strategy.TopicPartition]uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.eras) == 0 {
		return nil
	}
	eras := make(map[strategy.TopicPartition]uint64, len(offsets))
	for p := range offsets {
		eras[p] = h.eras[p]
	}
	return eras
}
