package dropin

import (
	"context"
	"errors"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/session"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// refreshMarks replaces an earlier session's marks with the committed offsets,
// because Sarama starts each session there. The two can differ if the
// application commits in a transaction, or leaves marks uncommitted. It returns
// the coordinator's refusal, if any.
func (s *groupSession) refreshMarks(ctx context.Context) error {
	stale := s.staleFeeds()
	for len(stale) > 0 {
		offsets, err := s.parent.member.Table.FetchOffsets(ctx, stale, partition.PendingInterval)
		switch {
		case wait.Closed(ctx.Done()):
			return nil
		case err != nil:
			return err
		case len(offsets.Pending) == 0:
			return s.adopt(stale, offsets)
		}
	}
	return nil
}

// staleFeeds returns the partitions whose committed offsets must be fetched.
// From then on, that holds for all of the session's partitions.
func (s *groupSession) staleFeeds() (stale []strategy.TopicPartition) {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	for _, f := range s.claimed() {
		if f.stale {
			stale = append(stale, f.At)
		}
		f.stale = true
	}
	return stale
}

func (s *groupSession) adopt(parts []strategy.TopicPartition, offsets partition.Offsets) error {
	d := s.parent
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range parts {
		if err := offsets.Refused[p]; err != nil {
			return err
		}
		if _, ok := offsets.Committed[p]; ok {
			d.committing[p.Topic] = true
		}
		if f := s.feed(p.Topic, p.Partition); f != nil {
			f.adopt(offsets)
		}
	}
	return nil
}

// adopt sets the mark to the committed offset.
func (f *feed) adopt(offsets partition.Offsets) {
	f.Lock()
	defer f.Unlock()
	o, ok := offsets.Committed[f.At]
	metadata := finished.Application(o.Metadata)
	outdated := ok && f.predatesTruncationLocked(o.Offset)
	if outdated {
		f.Mark = session.Mark{Offset: f.truncatedAt, Metadata: metadata, Moved: true, Dirty: true}
		return
	}
	if ok && (f.replaced || o.Offset != f.committed) { // a transaction commits unseen
		f.Mark = session.Mark{Offset: o.Offset, Metadata: metadata, Moved: true}
		return
	}
	if !ok && f.committed != none {
		f.startOverLocked()
	}
	if stored, ok := offsets.Starts[f.At]; ok {
		f.Start = stored.Start
	}
	f.Mark = session.Mark{Offset: max(none, f.initial), Metadata: metadata}
}

// open positions the partition, and waits until its start and its end are
// known. It returns nil if the claim ends first.
func (c *claim) open() error {
	f, d := c.feed, c.session.parent
	var w *partition.Worker
	var current *fetch.Partition
	var openedAt callbacks.Start
	fetching := func() bool {
		w = d.member.Table.Worker(f.At)
		if w != nil {
			current, openedAt = w.CurrentFetch()
		}
		return current != nil
	}
	// With a mark, the worker need not have found its own start.
	ready := wait.Until(c.ctx, func() bool { return fetching() || w != nil && f.Marked().Moved })
	if !ready || wait.Closed(c.ctx.Done()) {
		return nil
	}
	to := c.seek(current, openedAt, d.commits(f.At.Topic))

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
	c.noteStart(to, first, state)
	if isRefusal(state.Err) {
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
	c.initial = opts.Config.Consumer.Offsets.Initial
	c.began = start
	if c.initial == sarama.OffsetNewest {
		c.began = end
	}
	c.feed.sending.Lock()
	defer c.feed.sending.Unlock()
	c.feed.seekSending(partition.AtOffset(c.began))
	return nil
}

// lookUp finds one end of the log, with the retries of a claim in Sarama.
func (c *claim) lookUp(which int64) (int64, error) {
	opts := &c.session.parent.opts
	retries := opts.Config.Metadata.Retry.Max
	for n := 0; ; n++ {
		offset, err := opts.GetOffset(c.ctx, c.feed.At, which)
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

func (d *Sessions) commits(topic string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.committing[topic]
}

// seek moves the partition to the claim's start, and returns that start. It
// keeps the current fetch and its records if they begin there.
func (c *claim) seek(current *fetch.Partition, openedAt callbacks.Start, commits bool) callbacks.Start {
	f := c.feed
	f.sending.Lock()
	defer f.sending.Unlock()
	f.Lock()
	defer f.Unlock()
	if f.position.From == callbacks.FromCommitted && current != nil {
		f.position = openedAt
		if f.byDefault { // the worker knows whether the group has stored a start
			f.Start = openedAt
		}
	}
	to := f.Start
	c.initial = f.initial
	switch resume := f.resumeLocked(commits); {
	case f.Mark.Moved && f.Mark.Offset >= 0:
		to = partition.AtOffset(f.Mark.Offset)
		c.initial = f.Mark.Offset
	case resume != none:
		to = partition.AtOffset(resume)
	}
	if to != f.position || to.From == callbacks.FromLatest || current == nil || hasFailed(current.State()) {
		f.seekSending(to)
		return to
	}
	c.endIsStale.Store(true)
	return to
}

// seekSending repositions the partition. The caller must hold f.sending.
func (f *feed) seekSending(to callbacks.Start) {
	f.position = to
	_ = f.member.Table.Seek(f.At, to) // Seek fails only for a stopped worker, whose claim is about to end
}

func hasFailed(s fetch.State) bool { return s.Err != nil || s.Rejected != none }

// resumeLocked returns where a partition without a commit goes on, or -1 if its
// Start says so. Sarama would look up the log's end again, and skip what was
// written between two sessions. An application that commits offsets of the topic
// gets its unmarked records again. One that never commits gets no record twice.
func (f *feed) resumeLocked(commits bool) int64 {
	switch {
	case f.Start.From != callbacks.FromLatest:
		return none
	case commits:
		return f.began
	}
	return f.stopped
}

// noteStart records where the claim begins, given the first fetch.
func (c *claim) noteStart(to callbacks.Start, first fetch.Position, state fetch.State) {
	f := c.feed
	c.highWater.Store(max(0, state.End))
	c.rejected = state.Rejected
	c.began = first.Offset
	if to.From == callbacks.FromOffset {
		c.began = to.Offset
	}
	if state.Rejected == c.began && c.began != none {
		c.initial = c.session.parent.opts.Config.Consumer.Offsets.Initial
	}
	f.Lock()
	atLatest := f.Start.From == callbacks.FromLatest && f.Mark.Offset < 0
	if atLatest {
		f.began, f.stopped = c.began, c.began
	}
	f.Unlock()
	if !atLatest || c.began == none {
		return
	}
	epoch := int32(none)
	if first.Offset == c.began {
		epoch = first.Epoch
	}
	f.member.Began(f.At, c.began, epoch)
}

// noteStop records how far the handler has read. The claim's last record must
// have been sent.
func (c *claim) noteStop(panicked bool) {
	f := c.feed
	last, received := c.buffer.last()
	f.Lock()
	defer f.Unlock()
	switch {
	case !received || f.began == none:
	case panicked:
		f.stopped = last
	default:
		f.stopped = last + 1
	}
}
