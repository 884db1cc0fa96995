package dropin

// An undo remembers a partition's mark as it was when the handler received its
// last record. If the handler then panics, the later marks may come from
// deferred calls, and cover records that were not processed.
//
// A receive from a channel cannot be observed, and the count of received
// records may be one too low. When in doubt, an undo keeps the older mark.
type undo struct {
	mark     markedOffset
	received int64 // the count of received records when mark was taken
	latest   int64 // the count at the latest mark
	used     bool  // there has been a mark
	// inRun is true if the next mark may follow without another receive, as
	// when a handler marks each record of a batch.
	inRun bool
}

// note is called for each mark, with the previous one. The parameter caughtUp
// is true if the new mark covers all received records.
func (u *undo) note(previous markedOffset, received int64, caughtUp bool) {
	first := !u.used || received != u.latest && !u.continues(received)
	u.used = true
	u.latest = received
	if first {
		u.mark = previous
		u.received = received
	}
	u.inRun = !first || !caughtUp
}

// continues reports whether the handler may still be marking the same batch.
func (u *undo) continues(received int64) bool { return u.inRun && received <= u.received+1 }

// undoMarks makes the record that panicked come again. The claim's last record
// must have been sent.
func (c *claim) undoMarks() {
	f := c.feed
	last, received := c.buffer.last()
	f.Lock()
	to := f.mark
	inBatch := c.undo.continues(c.buffer.received()) && c.undo.mark.Offset < to.Offset
	if received && (to.Offset > last || inBatch) {
		to = c.undo.mark
		if to.Offset < 0 || to.Offset > last {
			to = markedOffset{Offset: c.began, Moved: true}
		}
	}
	f.Unlock()
	f.restore(to)
}
