package protosim

import (
	"time"

	"github.com/assignkit/assignkit/internal/eventqueue"
)

// A clock holds the virtual time and the scheduled events.
type clock struct {
	now     time.Duration
	events  eventqueue.Queue
	pending int // events of afterPending that have yet to run
}

// at schedules a function to run at time t, or now if t has passed.
func (c *clock) at(t time.Duration, do func()) { c.events.Push(max(t, c.now), do) }

func (c *clock) after(d time.Duration, do func()) { c.at(c.now+d, do) }

// next runs the earliest event. It returns false if no event is due by the
// given time.
func (c *clock) next(until time.Duration) bool {
	if !c.events.Due(until) {
		return false
	}
	at, do := c.events.Pop()
	c.now = at
	do()
	return true
}

// afterPending is like after, but the group is not stable until do has run.
func (c *clock) afterPending(d time.Duration, do func()) {
	c.pending++
	c.after(d, func() {
		c.pending--
		do()
	})
}
