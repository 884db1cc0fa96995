package meter

const (
	// shortestWindow is the window for smooth traffic, in seconds.
	shortestWindow = 8
	// windowPerBurst is the window for each second of the burst. A member at 93
	// % still clears its burst in that time.
	windowPerBurst = 15
	// caughtUp is the backlog, in seconds, that counts as none.
	caughtUp = 0.25
)

// A burst is the largest backlog that a member has recently cleared without
// help, in seconds.
type burst struct {
	cleared float64 // how far the backlog is below its latest high
	helped  bool    // the assignment has changed since the member last caught up
	peak    peak
}

// update follows the member's backlog. A call in flight shrinks the backlog as
// it runs. So a batch is no sudden fall, and a stall counts as a burst before
// it has ended.
func (b *burst) update(dt float64, accounts []*Account, slots float64) {
	var fall, waiting, spent float64
	for _, a := range accounts {
		cost := a.cost.value() // the same for both counts, so that a change of cost is no fall
		fall += (a.before.waiting-a.last.waiting)*cost + a.last.spent - a.before.spent
		waiting += a.last.waiting * cost
		spent += a.last.spent
	}

	b.cleared = max(0, b.cleared+fall/slots)
	if b.helped {
		b.cleared = 0
	}

	b.peak.add(dt, b.cleared)
	if max(waiting, spent) < caughtUp*slots {
		b.cleared = 0
		b.helped = false
	}
}

// window returns how many updates an average covers at least, and for how many
// records must wait to be a backlog.
func (b *burst) window() int {
	return int(max(shortestWindow, min(memory, windowPerBurst*b.peak.value())))
}
