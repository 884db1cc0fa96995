package dropin

import (
	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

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
