package dropin

import (
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
)

// A feed holds a partition's state for as long as the member owns it.
type feed struct {
	*session.Feed
	member *Member

	// Sessions.mu guards these fields.
	session *groupSession // the latest session that claimed the partition, or nil
	claim   *claim        // that session's claim, or nil
	leaving bool          // the partition is being released, and gets no new claim
	stale   bool          // the next session must fetch the committed offset

	// The feed's own lock guards these fields.
	marker    *groupSession // the session that may change the mark, or nil
	committed int64         // the committed offset when Start was chosen, or -1
	initial   int64         // InitialOffset if no offset is marked
	byDefault bool          // neither a commit nor the application has chosen Start
	replaced  bool          // a commit or ResetOffset has replaced Start
	// truncatedAt is where the log was truncated, or -1. It replaces the
	// committed offset until the next commit.
	truncatedAt int64
	outdated    int64 // the committed offset that was first fetched after the truncation, or -1
	// If Start is the log's end, began is where the latest claim began, and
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
}

func (s *Sessions) newFeed(shared *session.Feed, committed int64) *feed {
	return &feed{
		Feed: shared, member: &s.member, committed: committed, initial: session.InitialOffset(shared.Start),
		truncatedAt: none, outdated: none, began: none, stopped: none,
	}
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
	f.Mark.Dirty = false
}

// raise applies a session's MarkOffset.
func (f *feed) raise(s *groupSession, offset int64, metadata string) {
	c := f.reader.Load()
	f.Lock()
	before := f.Mark
	raised := f.marker == s && f.Mark.Raise(offset, metadata)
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
	lowered := f.marker == s && f.Mark.Lower(offset, metadata)
	if !lowered {
		return
	}

	f.replaced = true
	if offset < 0 { // Sarama uses Offsets.Initial for a negative offset
		f.startOverLocked()
	}
	f.member.Table.Rewind(f.At)
}

// startOverLocked forgets where the partition began, as if the group had never
// committed an offset.
func (f *feed) startOverLocked() {
	f.Start = f.member.Start
	f.initial = session.InitialOffset(f.Start)
	f.committed = none
	f.byDefault = false
	f.began, f.stopped = none, none
}

// restore undoes the marks since an earlier one, and ignores the session's
// further marks. The undone marks may have been committed already.
func (f *feed) restore(earlier session.Mark) {
	f.Lock()
	defer f.Unlock()
	f.marker = nil
	if f.Mark.Offset == earlier.Offset {
		return
	}

	f.Mark = earlier
	f.Mark.Dirty = earlier.Offset >= 0
	f.member.Table.Rewind(f.At)
}
