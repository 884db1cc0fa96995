package dropin

import (
	"errors"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// open positions the partition, and waits until its start and its end are
// known. It returns nil if the claim ends first.
func (c *claim) open() error {
	feed := c.feed
	sessions := c.session.parent

	var worker *partition.Worker
	var current *fetch.Partition
	var openedAt callbacks.Start
	fetching := func() bool {
		worker = sessions.member.Table.Worker(feed.at)
		if worker != nil {
			current, openedAt = worker.CurrentFetch()
		}
		return current != nil
	}

	// With a mark, the worker need not have found its own start.
	ready := wait.Until(c.ctx, func() bool { return fetching() || worker != nil && feed.marked().Moved })
	if !ready || wait.Closed(c.ctx.Done()) {
		return nil
	}
	start := c.seek(current, openedAt, sessions.evidence.Resumes(feed.at.Topic))

	var state fetch.State
	var first fetch.Position
	var known bool
	settled := func() bool {
		if !fetching() {
			return false
		}
		state = current.State()
		first, known = current.Start()
		return isFinal(state.Err) || isRefusal(state.Err) || known && state.End >= 0
	}
	ready = wait.Until(c.ctx, settled)
	for ready && !known && IsRoutine(state.Err) { // the claim waits as long as Sarama's lookup would
		_, err := c.lookUp(sarama.OffsetNewest)
		if err != nil {
			return err
		}
		ready = wait.Sleep(c.ctx, shortestFailure) && wait.Until(c.ctx, settled)
	}

	switch {
	case !ready:
		return nil
	case errors.Is(state.Err, fetch.ErrOutOfRange):
		return sarama.ErrOffsetOutOfRange
	case !known && isRefusal(state.Err):
		return ReadError(state.Err)
	}

	c.noteStart(start, first, state)
	if isRefusal(state.Err) {
		// No fetch response has checked the start, so the claim does it.
		return c.checkRange()
	}
	return nil
}

// checkRange looks up both ends of a log that cannot be fetched at present, and
// checks the claim's start against them.
func (c *claim) checkRange() error {
	opts := &c.session.parent.opts
	end, err := c.lookUp(sarama.OffsetNewest)
	if err != nil {
		return err
	}
	start, err := c.lookUp(sarama.OffsetOldest)
	if err != nil {
		return err
	}

	c.noteHighWater(end)
	if start <= c.began && c.began <= end {
		return nil
	}
	if !opts.Config.Consumer.Group.ResetInvalidOffsets {
		return sarama.ErrOffsetOutOfRange
	}

	if c.began < start {
		c.session.parent.member.Log.Error("offset out of range", "partition", partition.Name(c.feed.at),
			"wanted", c.began, "start", start, "end", end, "next", start)
	}
	c.initial = c.resetTo(end)
	c.began = start
	if c.initial == sarama.OffsetNewest {
		c.began = end
	}

	c.feed.sending.Lock()
	defer c.feed.sending.Unlock()
	c.feed.seekSending(partition.AtOffset(c.began))
	return nil
}

// resetTo returns the end of the log that replaces a start that is out of
// range. A start that retention has passed skips no record that is left.
func (c *claim) resetTo(end int64) int64 {
	if c.began < end {
		return sarama.OffsetOldest
	}
	return c.session.parent.opts.Config.Consumer.Offsets.Initial
}

// lookUp finds one end of the log, with the retries of a claim in Sarama.
func (c *claim) lookUp(which int64) (int64, error) {
	opts := &c.session.parent.opts
	retries := opts.Config.Metadata.Retry.Max
	for n := 0; ; n++ {
		offset, err := opts.GetOffset(c.ctx, c.feed.at, which)
		if !IsRoutine(err) || n == retries {
			return offset, err
		}
		waited := wait.Sleep(c.ctx, metadataBackoff(opts.Config, n, retries))
		if !waited {
			return offset, err
		}
	}
}

func isFinal(err error) bool {
	_, final := errors.AsType[*fetch.PartitionError](err)
	return final
}

// isRefusal reports whether a partition's leader keeps failing to serve it. A
// claim waits only for a leader, as in Sarama.
func isRefusal(err error) bool {
	waiting := errors.Is(err, fetch.ErrNoLeader) || errors.Is(err, fetch.ErrMissing) || errors.Is(err, fetch.ErrClosed)
	return err != nil && !waiting && !isFinal(err)
}
