package dropin

import (
	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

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
