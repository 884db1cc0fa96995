package brokerlog

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
)

// A collector turns log events into one [history.Note] per generation. It
// attributes each member event to the next generation that completes.
type collector struct {
	notes   []*history.Note
	pending history.Note
	reasons []string
	any     bool

	target   map[string]bool // the member IDs in the generation of notes[targetAt]; nil if unknown
	targetAt int
}

// maxReasons limits the reasons listed for one generation.
const maxReasons = 3

func (c *collector) add(e *event) {
	if e.kind == preparing || e.kind == removed {
		e.generation++ // these messages give the previous generation's number
	}
	members := slices.DeleteFunc(strings.Split(e.members, ", "), func(id string) bool { return id == "" })
	if e.kind == returned {
		if c.target[e.name] {
			delete(c.target, e.name)
			c.target[e.members] = true
		}
		return
	}
	if (e.kind == computed || e.kind == synced) && c.amend(e) || c.amendExit(e) {
		return
	}
	if e.generation > 0 && c.pending.Generation > 0 && e.generation != c.pending.Generation {
		// The log has no line that completes the pending rebalance. The members
		// named in this event belong to the next rebalance.
		for _, id := range members {
			delete(c.pending.Exits, id)
			c.pending.Joined = slices.DeleteFunc(c.pending.Joined, func(other string) bool { return other == id })
		}
		c.close(nil)
	}
	c.reason(e.reason)
	for _, id := range members {
		if e.exit.How != history.NotTold {
			setExit(&c.pending, id, e.exit)
		} else if !slices.Contains(c.pending.Joined, id) {
			c.pending.Joined = append(c.pending.Joined, id)
		}
	}
	switch e.kind {
	case preparing:
		c.pending.Generation = e.generation
	case bumped, computed:
		c.pending.Protocol, c.pending.Assignor = history.Consumer, e.name
		fallthrough
	case completed, removed, synced:
		c.pending.Generation = e.generation
		c.pending.Count = e.count
		c.pending.Held = true
		c.close(e)
		c.compareTarget(len(c.notes)-1, e)
		return
	}
	if !c.any {
		c.pending.Time = e.at
	}
	c.any = true
}

// amend adds e to the existing note for its generation, and reports whether it
// found that note. It searches backwards, because later epochs may begin before
// the broker computes an epoch's target assignment.
func (c *collector) amend(e *event) bool {
	for i, n := range slices.Backward(c.notes) {
		if n.Generation == e.generation {
			n.Assignor, n.Count = e.name, max(n.Count, e.count)
			c.compareTarget(i, e)
			return true
		}
		if n.Generation < e.generation || n.Protocol != history.Consumer || n.Assignor != "" {
			break
		}
	}
	return false
}

// maxTrail is the longest delay between the end of a rebalance and a log line
// that is still attributed to that rebalance.
const maxTrail = 5 * time.Second

// amendExit attributes a member's departure to the last generation if the
// broker logged it just after that generation completed. It returns true in
// that case.
func (c *collector) amendExit(e *event) bool {
	if e.kind != gone && e.kind != wasGone || e.exit == neverJoined || e.members == "" || len(c.notes) == 0 {
		return false
	}
	n := c.notes[len(c.notes)-1]
	_, repeated := n.Exits[e.members]
	trails := c.pending.Generation == 0 && e.at.Sub(n.Time) <= maxTrail && (e.kind == wasGone || n.Count == 0)
	// Skip KIP-848 groups. Their members keep the same ID when they rejoin, so
	// a second log line may mean that the member left a second time.
	if n.Protocol != history.Classic || !repeated && !trails {
		return false
	}
	for id := range strings.SplitSeq(e.members, ", ") {
		setExit(n, id, e.exit)
	}
	return true
}

// compareTarget compares the members of e's target assignment with those of the
// previous target. It adds to notes[at] the joins and departures that no other
// log line reported.
func (c *collector) compareTarget(at int, e *event) {
	if e.target == "" {
		return
	}
	n := c.notes[at]
	before := c.target
	from := c.targetAt
	ids := strings.Split(e.target, ", ")
	n.Count = len(ids)
	c.target = map[string]bool{}
	c.targetAt = at
	for _, id := range ids {
		c.target[id] = true
	}
	if before == nil || from >= at || c.notes[from].Generation >= n.Generation {
		return
	}
	for _, since := range c.notes[from+1 : at+1] {
		for _, id := range since.Joined {
			before[id] = true
		}
		for id := range since.Exits {
			delete(before, id)
		}
	}
	for _, id := range ids {
		if !before[id] && !slices.Contains(n.Joined, id) {
			n.Joined = append(n.Joined, id)
		}
		delete(before, id)
	}
	for id := range before {
		setExit(n, id, history.Exit{})
	}
}

func (c *collector) reason(text string) {
	if text != "" && len(c.reasons) <= maxReasons && !slices.Contains(c.reasons, text) {
		c.reasons = append(c.reasons, text)
	}
}

func setExit(n *history.Note, member string, exit history.Exit) {
	if n.Exits == nil {
		n.Exits = map[string]history.Exit{}
	}
	if n.Exits[member].Why == "" {
		n.Exits[member] = exit
	}
}

// close finishes the pending note. e is nil if the log lacks the end of the
// rebalance.
func (c *collector) close(e *event) {
	n := c.pending
	n.Protocol, n.Logged = cmp.Or(n.Protocol, history.Classic), true
	if e != nil {
		n.Time = e.at
	} else {
		n.Count = -1
	}
	if more := len(c.reasons) - maxReasons; more > 0 {
		c.reasons = append(c.reasons[:maxReasons], "and more")
	}
	n.Reason = strings.Join(c.reasons, "; ")
	c.notes = append(c.notes, &n)
	c.pending = history.Note{}
	c.reasons = nil
	c.any = false
}

// end returns all notes, including one for a rebalance that was in progress
// when the log ended.
func (c *collector) end() []*history.Note {
	for _, exit := range c.pending.Exits {
		// A member's departure starts a rebalance, even if the log ends before
		// showing it.
		if n := len(c.notes); n > 0 && c.pending.Generation == 0 && exit != neverJoined {
			c.pending.Generation, c.pending.Protocol = c.notes[n-1].Generation+1, c.notes[n-1].Protocol
		}
	}
	if c.any && c.pending.Generation > 0 {
		c.close(nil)
	}
	return c.notes
}
