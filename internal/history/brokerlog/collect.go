package brokerlog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/history"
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
	switch e.what {
	case preparing:
		c.reason(e.reason)
		c.exit(e.member, e.exit)
		if e.member != "" && e.exit.How == history.NotTold {
			c.pending.Joined = append(c.pending.Joined, e.member)
		}
		c.pending.Generation = e.generation + 1
	case held, bumped:
		c.pending.Generation, c.pending.Count, c.pending.Held = e.generation, e.count, true
		if e.what == bumped {
			c.pending.Protocol = history.Consumer
		}
		c.close(e)
		return
	case computed:
		if n := len(c.notes); n > 0 && c.notes[n-1].Generation == e.generation {
			c.notes[n-1].Assignor = e.name
		}
		return
	case joined:
		c.pending.Joined = append(c.pending.Joined, e.member)
	case gone:
		c.exit(e.member, e.exit)
	case says:
		c.reason(e.reason)
	}
	if !c.any {
		c.pending.Time = e.at
	}
	c.any = true
}

func (c *collector) reason(text string) {
	if text != "" && len(c.reasons) <= maxReasons && !slices.Contains(c.reasons, text) {
		c.reasons = append(c.reasons, text)
	}
}

func (c *collector) exit(member string, exit history.Exit) {
	if exit.How == history.NotTold || member == "" {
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
	if c.any && c.pending.Generation > 0 {
		c.pending.Count = -1
		c.close(nil)
	}
	return c.notes
}
