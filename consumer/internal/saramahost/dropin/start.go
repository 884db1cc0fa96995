package dropin

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// seek moves the partition to the claim's start offset, and returns that start
// offset. It keeps the current fetch and its records if they begin there.
func (c *claim) seek(current *fetch.Partition, openedAt callbacks.Start, commits, added bool) callbacks.Start {
	f := c.feed
	f.sending.Lock()
	defer f.sending.Unlock()
	f.Lock()
	defer f.Unlock()

	if f.position.From == callbacks.FromCommitted && current != nil {
		f.position = openedAt
		if f.byDefault { // the worker knows whether the group has stored a start offset
			f.start = openedAt
		}
	}

	to := f.start
	c.initial = f.initial
	switch resume := f.resumeLocked(commits); {
	case f.mark.Moved && f.mark.Offset >= 0:
		to = partition.AtOffset(f.mark.Offset)
		c.initial = f.mark.Offset
	case resume != none:
		to = partition.AtOffset(resume)
	case added:
		to = callbacks.Start{From: callbacks.FromEarliest}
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
	f.publishPosition()
	_ = f.member.Table.Seek(f.at, to) // Seek fails only for a stopped worker, whose claim is about to end
}

func hasFailed(s fetch.State) bool { return s.Err != nil || s.Rejected != none }

// resumeLocked returns where a partition without a commit goes on, or -1 if its
// Start says so. Sarama would look up the log's end again, and skip what was
// written between two sessions. An application that resumes in the topic gets
// its unmarked records again. Any other gets no record twice.
func (f *feed) resumeLocked(commits bool) int64 {
	switch {
	case f.start.From != callbacks.FromLatest:
		return none
	case commits:
		return f.began
	}
	return f.stopped
}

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
			stale = append(stale, f.at)
		}
		f.stale = true
	}
	return stale
}

func (s *groupSession) adopt(parts []strategy.TopicPartition, offsets partition.Offsets) error {
	parent := s.parent
	parent.mu.Lock()
	defer parent.mu.Unlock()
	for _, p := range parts {
		if err := offsets.Refused[p]; err != nil {
			return err
		}
		if _, ok := offsets.Committed[p]; ok {
			parent.evidence.Committed(p.Topic)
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
	o, ok := offsets.Committed[f.at]
	metadata := finished.Application(o.Metadata)
	outdated := ok && f.predatesTruncationLocked(o.Offset)

	if outdated {
		f.mark = markedOffset{Offset: f.truncatedAt, Metadata: metadata, Moved: true, Dirty: true}
		return
	}
	if ok && (f.replaced || o.Offset != f.committed) { // a transaction commits unseen
		f.mark = markedOffset{Offset: o.Offset, Metadata: metadata, Moved: true}
		return
	}

	if !ok && f.committed != none {
		f.startOverLocked()
	}
	if stored, ok := offsets.Starts[f.at]; ok {
		f.start = stored.Start
	}
	f.mark = markedOffset{Offset: max(none, f.initial), Metadata: metadata}
}

// open positions the partition, and waits until its start offset and its end
// are known. It returns nil if the claim ends first.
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

	// With a mark, the worker need not have found its own start offset.
	ready := wait.Until(c.ctx, func() bool { return fetching() || worker != nil && feed.marked().Moved })
	if !ready || wait.Closed(c.ctx.Done()) {
		return nil
	}
	added := openedAt.From == callbacks.FromLatest && c.isAdded()
	start := c.seek(current, openedAt, sessions.evidence.Resumes(feed.at.Topic), added)

	var state fetch.State
	var first fetch.Position
	var known bool
	settled := func() bool {
		if !fetching() {
			return false
		}
		state = current.State()
		first, known = current.Start()
		return partition.IsFinal(state.Err) || isRefusal(state.Err) || known && state.End >= 0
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
		// No fetch response has checked the start offset, so the claim does it.
		return c.checkRange()
	}
	return nil
}

// isAdded reports whether a partition that would start at the log's end is
// added, by the rule in package resume. The member has already given a start
// offset to those that it saw appear while it was running.
func (c *claim) isAdded() bool {
	f, sessions := c.feed, c.session.parent
	f.Lock()
	undecided := f.byDefault && f.began == none && !f.mark.Moved
	f.Unlock()
	if !undecided || sessions.opts.Group.Growth.Appeared(f.at, &sessions.evidence) {
		return undecided
	}

	m := &sessions.member
	return f.followsOffset &&
		len(resume.Guess(c.ctx, []strategy.TopicPartition{f.at}, f.topicOffsets, m.search, m.Log)) > 0
}

// search is a [resume.SearchFunc].
func (m *Member) search(
	ctx context.Context, parts []strategy.TopicPartition, since time.Time,
) (map[strategy.TopicPartition]resume.Record, error) {
	found := map[strategy.TopicPartition]resume.Record{}
	at := callbacks.Start{From: callbacks.FromTimestamp, Time: since}
	err := m.Starts.List(ctx, parts, at, func(p strategy.TopicPartition, offset int64, written time.Time) {
		found[p] = resume.Record{Offset: offset, Time: written}
	})
	return found, err
}

// checkRange looks up both ends of a log that cannot be fetched at present, and
// checks the claim's start offset against them.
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

// resetTo returns the end of the log that replaces a start offset that is out
// of range. A start offset that retention has passed skips no record that is
// left.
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

// isRefusal reports whether a partition's leader keeps failing to serve it. A
// claim waits only for a leader, as in Sarama.
func isRefusal(err error) bool {
	waiting := errors.Is(err, fetch.ErrNoLeader) || errors.Is(err, fetch.ErrMissing) || errors.Is(err, fetch.ErrClosed)
	return err != nil && !waiting && !partition.IsFinal(err)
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
		c.initial = c.resetTo(state.End)
	}

	f.Lock()
	atLatest := f.start.From == callbacks.FromLatest && f.mark.Offset < 0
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
	f.member.Began(f.at, c.began, epoch)
}

// noteStop records how far the handler has read. The claim's last record must
// have been sent.
func (c *claim) noteStop(panicked bool) {
	f := c.feed
	last, received := c.buffer.last()
	if received {
		c.session.parent.opts.Group.Growth.NoteRecords(f.at.Topic)
	}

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

// storeTime limits how long a handler waits for its start offsets. The member
// goes on trying afterwards, and reports the start offsets that it gives up.
const storeTime = 2 * time.Second

// beforeFirstMark precedes the first mark of a partition.
func (s *groupSession) beforeFirstMark(f *feed) {
	counts := s.parent.evidence.Marked(f.at.Topic)
	if counts {
		s.parent.member.Table.TrustCommits() // the mark's commit is about to follow
		s.parent.member.Starts.Resumes(f.at.Topic)
	}
}

// storeAfterFailure stores the start offsets before the failure is reported, on
// which the program may exit.
func (c *claim) storeAfterFailure() {
	sessions := c.session.parent
	sessions.member.Starts.Resumes(c.feed.at.Topic)

	// Without automatic commits, other claims may be committing transactions.
	c.session.storeStarts(c.ctx, func(f *feed) bool { return f == c.feed || sessions.member.AutoCommit })
}

// storeStarts stores the start offsets that are due. The function idle selects
// the partitions for which the handler surely commits no transaction meanwhile.
// Those that are being revoked are left to their revocation.
func (s *groupSession) storeStarts(ctx context.Context, idle func(*feed) bool) {
	var parts, idleParts []strategy.TopicPartition
	s.parent.mu.Lock()
	for _, f := range s.claimed() {
		if f.leaving {
			continue
		}
		parts = append(parts, f.at)
		if idle(f) {
			idleParts = append(idleParts, f.at)
		}
	}
	s.parent.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	s.parent.member.Starts.FlushDue(ctx, parts, idleParts)
}
