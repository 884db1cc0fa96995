package protosim

import "github.com/assignkit/assignkit/internal/group/wire"

// maxSetbacks limits the starts of one member in a change, and the generations
// in which any member starts over.
const maxSetbacks = 10

// setbacks detects timings under which a group never becomes stable. Members
// then keep missing a timeout and starting over. The limit on events would take
// thousands of rebalances to show that.
type setbacks struct {
	starts      map[*process]int
	generations int
	last        int32 // the last of those generations
	endless     bool
}

// noteSetback counts a request with which a member starts from the beginning:
// it looks for a coordinator that is up, or joins without a member id.
func (c *classic) noteSetback(p *process, request wire.Request) {
	_, finds := request.(wire.FindCoordinator)
	join, joins := request.(wire.Join)
	starts := finds && c.broker.up || joins && join.MemberID == ""
	if !starts {
		return
	}

	s := &c.setbacks
	s.starts[p]++
	if generation := c.broker.generation(); generation != s.last {
		s.last = generation
		s.generations++
	}
	s.endless = s.endless || max(s.starts[p], s.generations) > maxSetbacks
}
