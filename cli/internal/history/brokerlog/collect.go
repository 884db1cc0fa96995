package brokerlog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/internal/words"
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

// add applies the next event in time order. An event that completes a
// generation closes the pending note.
func (c *collector) add(entry *event) {
	if entry.kind == preparing || entry.kind == removed {
		entry.generation++ // these messages give the previous generation's number
	}
	members := slices.DeleteFunc(strings.Split(entry.members, ", "), func(id string) bool { return id == "" })

	// A static member that returns only changes its ID. Rename it, so that the
	// next target does not show a departure and a join.
	if entry.kind == returned {
		if c.target[entry.name] {
			delete(c.target, entry.name)
			c.target[entry.members] = true
		}
		return
	}

	// Some lines are logged after their generation has completed.
	if entry.kind == computed || entry.kind == synced {
		if amended := c.amend(entry); amended {
			return
		}
	}
	if amended := c.amendExit(entry); amended {
		return
	}

	if entry.generation > 0 && c.pending.Generation > 0 && entry.generation != c.pending.Generation {
		// The log has no line that completes the pending rebalance. The members
		// named in this event belong to the next rebalance.
		for _, id := range members {
			delete(c.pending.Exits, id)
			c.pending.Joined = slices.DeleteFunc(c.pending.Joined, func(other string) bool { return other == id })
		}
		c.close(nil)
	}

	c.reason(entry.reason)
	for _, id := range members {
		if entry.exit.How != history.NotTold {
			setExit(&c.pending, id, entry.exit)
		} else if !slices.Contains(c.pending.Joined, id) {
			c.pending.Joined = append(c.pending.Joined, id)
		}
	}

	switch entry.kind {
	case preparing:
		c.pending.Generation = entry.generation
	case bumped, computed:
		c.pending.Protocol = history.Consumer
		c.pending.Assignor = entry.name
		fallthrough
	case completed, removed, synced:
		c.pending.Generation = entry.generation
		c.pending.Count = entry.count
		c.pending.Held = true
		c.close(entry)
		c.compareTarget(len(c.notes)-1, entry)
		return
	}

	// If the log lacks the end of this rebalance, the note keeps the time of
	// its first event.
	if !c.any {
		c.pending.Time = entry.at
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

// compareTarget compares the members of entry's target assignment with those of
// the previous target. It adds to notes[index] the joins and departures that no
// other log line reported.
func (c *collector) compareTarget(index int, entry *event) {
	if entry.target == "" {
		return
	}

	note := c.notes[index]
	expected := c.target
	from := c.targetAt
	ids := strings.Split(entry.target, ", ")
	note.Count = len(ids)
	c.target = map[string]bool{}
	c.targetAt = index
	for _, id := range ids {
		c.target[id] = true
	}

	// Only the target of an earlier generation can be compared. Bring it up to
	// date with the joins and departures that were logged since.
	if expected == nil || from >= index || c.notes[from].Generation >= note.Generation {
		return
	}
	for _, since := range c.notes[from+1 : index+1] {
		for _, id := range since.Joined {
			expected[id] = true
		}
		for id := range since.Exits {
			delete(expected, id)
		}
	}

	// Any remaining difference was not logged.
	for _, id := range ids {
		if !expected[id] && !slices.Contains(note.Joined, id) {
			note.Joined = append(note.Joined, id)
		}
		delete(expected, id)
	}
	for id := range expected {
		setExit(note, id, history.Exit{})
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

// describePending says what the pending events show, as in "1 member joined;
// 2 members left". The reasons name the changes of subscriptions.
func (c *collector) describePending() string {
	phrases := map[history.Exit]string{left: "left", expired: "lost because the session expired"}
	counts := map[string]int{"joined": len(c.pending.Joined)}
	for _, exit := range c.pending.Exits {
		counts[cmp.Or(phrases[exit], string(exit.How)+" ("+exit.Why+")")]++
	}
	maps.DeleteFunc(counts, func(_ string, count int) bool { return count == 0 })

	var parts []string
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, words.Count(counts[what], "member")+" "+what)
	}
	return cmp.Or(strings.Join(append(parts, c.reasons...), "; "), "no join and no departure")
}
