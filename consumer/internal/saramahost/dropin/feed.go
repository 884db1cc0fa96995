package dropin

import (
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A feed holds a partition's state for as long as the member owns it.
// Code that holds the feed's lock may call the partition table.
type feed struct {
	at     strategy.TopicPartition
	member *Member
	// followsOffset says that a lower partition had an offset at the assignment.
	// topicOffsets then has the group's offsets of that time.
	followsOffset bool
	topicOffsets  map[strategy.TopicPartition]callbacks.Offset

	// Sessions.mu guards these fields.
	session *groupSession // the latest session that claimed the partition, or nil
	claim   *claim        // that session's claim, or nil
	leaving bool          // the partition is being released, and gets no new claim
	stale   bool          // the next session must fetch the committed offset

	// The feed's own lock guards these fields.
	sync.Mutex
	mark      markedOffset
	start     callbacks.Start // where to read from if no offset is marked
	marker    *groupSession   // the session that may change the mark, or nil
	committed int64           // the committed offset when start was chosen, or -1
	initial   int64           // InitialOffset if no offset is marked
	byDefault bool            // neither a commit nor the application has chosen start
	replaced  bool            // a commit or ResetOffset has replaced start
	// truncatedAt is where the log was truncated, or -1. It replaces the
	// committed offset until the next commit.
	truncatedAt int64
	outdated    int64 // the committed offset that was first fetched after the truncation, or -1
	// If start is the log's end, began is where the latest claim began, and
	// stopped is after the last record that it received. Else both are -1.
	began, stopped int64

	firstMark sync.Once

	reader atomic.Pointer[claim] // the claim whose ConsumeClaim is running, or nil
	// buffer belongs to the latest reader. The records that it has not received
	// count as lag until the next reader begins.
	buffer  atomic.Pointer[buffer]
	failure atomic.Pointer[failure] // the latest error of ConsumeClaim, or nil

	// sending is held while records are being sent to the reader. A send is
	// abandoned when that claim ends.
	sending  sync.Mutex
	position callbacks.Start // of the next record to send; zero until the first claim has opened
	next     atomic.Int64    // position's offset after the latest send or seek, or -1; it needs no lock
}

// newFeed returns the feed of a partition without a commit.
func (s *Sessions) newFeed(p strategy.TopicPartition, start callbacks.Start) *feed {
	f := &feed{
		at: p, member: &s.member, mark: markAt(start), start: start, committed: none, initial: initialOffset(start),
		truncatedAt: none, outdated: none, began: none, stopped: none,
	}
	f.publishPosition()
	return f
}

// publishPosition updates next. The caller must hold f.sending.
func (f *feed) publishPosition() {
	f.next.Store(markAt(f.position).Offset)
}

// marked returns the feed's mark. It takes the lock.
func (f *feed) marked() markedOffset {
	f.Lock()
	defer f.Unlock()
	return f.mark
}

func (f *feed) allowMarks(s *groupSession) {
	f.Lock()
	defer f.Unlock()
	f.marker = s
}

// dropMarks ends a session's marks. As in Sarama, an offset that the session
// has failed to commit is not committed later.
func (f *feed) dropMarks() {
	f.Lock()
	defer f.Unlock()
	f.marker = nil
	f.mark.Dirty = false
}

// raise applies a session's MarkOffset.
func (f *feed) raise(s *groupSession, offset int64, metadata string) {
	c := f.reader.Load()
	f.Lock()
	before := f.mark
	raised := f.marker == s && f.mark.Raise(offset, metadata)
	if !raised || c == nil {
		f.Unlock()
		return
	}

	received := c.buffer.received()
	caughtUp := c.buffer.covers(offset, received)
	c.undo.note(before, received, caughtUp)
	f.Unlock()

	c.timer.marked(offset, received)
	if caughtUp {
		c.takeBackIfSlow()
	}
}

// lower applies a session's ResetOffset. As after a seek, the next commit may
// lower the committed offset, and any queued commit is rejected.
func (f *feed) lower(s *groupSession, offset int64, metadata string) {
	f.Lock()
	defer f.Unlock()
	lowered := f.marker == s && f.mark.Lower(offset, metadata)
	if !lowered {
		return
	}

	f.replaced = true
	if offset < 0 { // Sarama uses Offsets.Initial for a negative offset
		f.startOverLocked()
	}
	f.member.Table.Rewind(f.at)
}

// startOverLocked forgets where the partition began, as if the group had never
// committed an offset.
func (f *feed) startOverLocked() {
	f.start = f.member.Start
	f.initial = initialOffset(f.start)
	f.committed = none
	f.byDefault = false
	f.began, f.stopped = none, none
}

// restore undoes the marks since an earlier one, and ignores the session's
// further marks. The undone marks may have been committed already.
func (f *feed) restore(earlier markedOffset) {
	f.Lock()
	defer f.Unlock()
	f.marker = nil
	if f.mark.Offset == earlier.Offset {
		return
	}

	f.mark = earlier
	f.mark.Dirty = earlier.Offset >= 0
	f.member.Table.Rewind(f.at)
}
