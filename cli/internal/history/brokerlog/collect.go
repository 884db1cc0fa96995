package brokerlog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/history"
)

// A collector makes notes of events: what is said of members belongs to the generation that comes about next.
type collector struct {
	notes   []*history.Note
	pending history.Note
	reasons []string
	any     bool
}

// maxReasons is how many reasons of one generation are told.
const maxReasons = 3

func (c *collector) add(e *event) {
	if e.what == preparing || e.what == removed {
		e.generation++ // these name the old generation
	}
	members := slices.DeleteFunc(strings.Split(e.members, ", "), func(id string) bool { return id == "" })
	if (e.what == computed || e.what == synced) && c.amend(e) {
		return
	}
	if e.generation > 0 && c.pending.Generation > 0 && e.generation != c.pending.Generation {
		// The end of the last rebalance is missing. These members belong to
		// the next.
		for _, id := range members {
			delete(c.pending.Exits, id)
			c.pending.Joined = slices.DeleteFunc(c.pending.Joined, func(other string) bool { return other == id })
		}
		c.close(nil)
	}
	c.reason(e.reason)
	for _, id := range members {
		if c.exit(id, e.exit); e.exit.How == history.NotTold && !slices.Contains(c.pending.Joined, id) {
			c.pending.Joined = append(c.pending.Joined, id)
		}
	}
	switch e.what {
	case preparing:
		c.pending.Generation = e.generation
	case bumped, computed:
		c.pending.Protocol, c.pending.Assignor = history.Consumer, e.name
		fallthrough
	case held, removed, synced:
		c.pending.Generation, c.pending.Count, c.pending.Held = e.generation, e.count, true
		c.close(e)
		return
	}
	if !c.any {
		c.pending.Time = e.at
	}
	c.any = true
}

// amend adds e to the note of its generation, if there is one. Later epochs may
// have begun before the target of an epoch is computed.
func (c *collector) amend(e *event) bool {
	for _, n := range slices.Backward(c.notes) {
		if n.Generation == e.generation {
			n.Assignor, n.Count = e.name, max(n.Count, e.count)
			return true
		}
		if n.Generation < e.generation || n.Protocol != history.Consumer || n.Assignor != "" {
			break
		}
	}
	return false
}

func (c *collector) reason(text string) {
	if text != "" && len(c.reasons) <= maxReasons && !slices.Contains(c.reasons, text) {
		c.reasons = append(c.reasons, text)
	}
}

func (c *collector) exit(member string, exit history.Exit) {
	if exit.How == history.NotTold {
		return
	}
	if c.pending.Exits == nil {
		c.pending.Exits = map[string]history.Exit{}
	}
	if c.pending.Exits[member].Why == "" {
		c.pending.Exits[member] = exit
	}
}

// close ends the note of a generation.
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
	c.pending, c.reasons, c.any = history.Note{}, nil, false
}

// end returns all notes, also that of a rebalance that was going on when the log ended.
func (c *collector) end() []*history.Note {
	for _, exit := range c.pending.Exits {
		if n := len(c.notes); n > 0 && c.pending.Generation == 0 && exit != neverJoined { // an exit starts a rebalance
			c.pending.Generation, c.pending.Protocol = c.notes[n-1].Generation+1, c.notes[n-1].Protocol
		}
	}
	if c.any && c.pending.Generation > 0 {
		c.close(nil)
	}
	return c.notes
}
