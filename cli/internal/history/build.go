package history

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// New builds a history. Snapshots must be in chronological order, and notes
// from brokers must precede other notes. New fails only if ctx ends.
func New(ctx context.Context, group string, snapshots []*Snapshot, notes []*Note) (*History, error) {
	h := &History{Group: group}
	b := &builder{tracker: newTracker(), away: map[string]int{}}
	for _, e := range mergeEntries(snapshots, notes) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		h.Generations = append(h.Generations, b.generation(group, e))
	}
	return h, nil
}

// An entry holds one generation's snapshot, its note, or both.
type entry struct {
	snapshot *Snapshot
	note     *Note
}

func (e *entry) time() time.Time {
	if e.snapshot != nil {
		return e.snapshot.Time
	}
	return e.note.Time
}

// mergeEntries pairs each [Snapshot] with the [Note] of its generation. If a
// note's generation falls between two snapshots, the note is merged into the
// later snapshot's entry. Other notes become separate entries, ordered by time.
func mergeEntries(snapshots []*Snapshot, notes []*Note) []*entry {
	entries := make([]*entry, len(snapshots))
	byNumber := map[int32][]*entry{}
	for i, s := range snapshots {
		entries[i] = &entry{snapshot: s}
		if !s.Deleted {
			byNumber[s.Generation] = append(byNumber[s.Generation], entries[i])
		}
	}

	// A broker logs each generation once. So a second logged note with the same
	// number is from another generation, and gets its own entry.
	var unmatched []*entry
	for _, note := range notes {
		switch match := nearest(byNumber[note.Generation], note.Time); {
		case match != nil && match.note == nil:
			match.note = note
		case match != nil && !note.Logged: // another source already reported this generation
			match.absorb(note)
		default:
			match = &entry{note: note}
			unmatched = append(unmatched, match)
			byNumber[note.Generation] = append(byNumber[note.Generation], match)
		}
	}

	// Merge the two lists by time. The snapshots keep their given order.
	slices.SortStableFunc(unmatched, func(a, b *entry) int {
		return cmp.Or(a.note.Time.Compare(b.note.Time), cmp.Compare(a.note.Generation, b.note.Generation))
	})
	out := make([]*entry, 0, len(entries)+len(unmatched))
	for i, next := range entries {
		for len(unmatched) > 0 && unmatched[0].time().Before(next.time()) {
			note := unmatched[0].note
			if i > 0 && entries[i-1].snapshot.Generation < note.Generation &&
				note.Generation < next.snapshot.Generation {
				next.absorb(note)
			} else {
				out = append(out, unmatched[0])
			}
			unmatched = unmatched[1:]
		}
		out = append(out, next)
	}
	return append(out, unmatched...)
}

// absorb merges the departures and rebalance reason of n into the entry's note.
// The entry already includes the membership changes that n reports, so a
// separate entry for n would repeat them.
func (e *entry) absorb(n *Note) {
	both := *cmp.Or(e.note, &Note{})
	exits := map[string]Exit{}
	maps.Copy(exits, n.Exits)
	maps.Copy(exits, both.Exits)
	both.Exits, both.Reason = exits, cmp.Or(both.Reason, n.Reason)
	e.note = &both
}

// nearest returns the entry closest to the given time, or nil if no entry is
// within sameGeneration of it. The generation number alone is ambiguous,
// because a recreated group reuses the numbers.
func nearest(list []*entry, at time.Time) (best *entry) {
	for _, e := range list {
		distance := e.time().Sub(at).Abs()
		if distance < sameGeneration && (best == nil || distance < best.time().Sub(at).Abs()) {
			best = e
		}
	}
	return best
}

// sameGeneration is the maximum time between a note and a snapshot that
// describe the same generation. The limit is large because a log may have been
// read in the wrong time zone.
const sameGeneration = 15 * time.Hour

// A builder derives each Generation from an entry and its predecessors.
type builder struct {
	tracker *tracker
	before  *Generation // the latest generation with a snapshot
	last    *Generation // the latest generation, with or without a snapshot
	away    map[string]int
	table   *strategy.Table // of the latest measured generation, whose subscriptions the next mostly shares
}

func (b *builder) generation(group string, e *entry) *Generation {
	g := &Generation{Snapshot: e.snapshot, Count: -1}
	if g.Snapshot == nil {
		g.Noted = true
		g.Snapshot = &Snapshot{
			Generation: e.note.Generation, Time: e.note.Time, Offset: -1,
			Protocol: e.note.Protocol, Assignor: e.note.Assignor, Leader: e.note.Leader,
		}
		g.Count = e.note.Count
	} else {
		g.Count = len(g.Members)
	}
	b.order(g)
	if e.note != nil {
		g.Reason = e.note.Reason
		if g.Assignor == "" && len(g.Members) > 0 {
			g.Assignor = e.note.Assignor
		}
	}
	if g.Noted {
		b.noted(g, e.note)
	} else {
		b.compare(g, e.note)
		b.measure(group, g)
		b.before = g
	}
	b.last = g
	return g
}

// order detects clock skew, missing generations and a recreated group.
func (b *builder) order(g *Generation) {
	if b.last == nil {
		return
	}
	g.Back = max(0, b.last.Time.Sub(g.Time))
	switch {
	case g.Deleted || b.last.Deleted:
	case g.Generation < b.last.Generation:
		g.Recreated = true
	default:
		g.Missing = max(0, int(g.Generation-b.last.Generation)-1)
	}
}

// noted fills in a generation that is known only from a [Note], without a
// snapshot of the group.
func (b *builder) noted(g *Generation, n *Note) {
	g.Cause = Unknown
	for id, exit := range n.Exits {
		g.Gone = append(g.Gone, Departure{Member: &Member{ID: id}, Exit: exit})
	}
	for _, id := range n.Joined {
		g.Joined = append(g.Joined, Arrival{Member: &Member{ID: id}})
	}
	b.recognise(g)
	switch {
	case n.Count == 0:
		g.Cause = Emptied
	case len(g.Joined)+len(g.Gone) > 0:
		g.Cause = Membership
	}
}

// compare finds the members that joined, left or changed their metadata.
func (b *builder) compare(g *Generation, note *Note) {
	var was map[string]*Member
	if b.before != nil {
		was = b.before.byKey()
	}
	for _, m := range g.Members {
		old := was[m.Key()]
		delete(was, m.Key())
		switch {
		case old == nil:
			g.Joined = append(g.Joined, Arrival{Member: m})
		case old.ID != m.ID:
			g.Joined = append(g.Joined, Arrival{Member: m, Returned: true, PreviousID: old.ID})
		case old != m:
			if change := modification(old, m); change.What != "" {
				g.Changed = append(g.Changed, change)
			}
		}
	}
	for _, m := range was {
		d := Departure{Member: m}
		if note != nil {
			d.Exit = note.Exits[m.ID]
		}
		g.Gone = append(g.Gone, d)
	}
	b.recognise(g)
}

// recognise sets Returned for each joining member that was in the group
// earlier, as identified by [Member.Place]. It processes departures first,
// because a member that restarts quickly leaves and joins in the same
// generation.
func (b *builder) recognise(g *Generation) {
	slices.SortFunc(g.Gone, func(a, b Departure) int { return compareMembers(a.Member, b.Member) })
	for _, d := range g.Gone {
		b.away[d.Place()]++
	}
	for i := range g.Joined {
		if a := &g.Joined[i]; !a.Returned && b.away[a.Place()] > 0 {
			b.away[a.Place()]--
			a.Returned = true
		}
	}
}

// modification describes changes in a member's metadata, ignoring its
// partitions.
func modification(old, now *Member) Modification {
	words := topicChanges(old.Topics, now.Topics)
	for _, of := range []struct{ what, old, now string }{
		{"pattern", old.Pattern, now.Pattern}, {"rack", old.Rack, now.Rack},
		{"client id", old.ClientID, now.ClientID}, {"host", old.Host, now.Host},
		{"session", old.Session.String(), now.Session.String()}, {"capacity", capacity(old), capacity(now)},
	} {
		if of.old != of.now {
			words = append(words, of.what+" "+cmp.Or(of.now, "none"))
		}
	}
	if !maps.Equal(old.Labels, now.Labels) {
		words = append(words, "other labels")
	}
	onlyPolicy := len(words) == 0
	if old.Policy != now.Policy && old.Policy != "" && now.Policy != "" { // traces have no versions
		words = append(words, "policy "+now.Policy)
	}
	return Modification{Member: now, What: strings.Join(words, ", "), OnlyPolicy: onlyPolicy}
}

// topicChanges describes how two sorted subscriptions differ.
func topicChanges(old, now []string) (words []string) {
	if slices.Equal(old, now) {
		return nil
	}
	for _, topic := range now {
		if _, had := slices.BinarySearch(old, topic); !had {
			words = append(words, "reads "+topic)
		}
	}
	for _, topic := range old {
		if _, has := slices.BinarySearch(now, topic); !has {
			words = append(words, "does not read "+topic)
		}
	}
	return words
}

func capacity(m *Member) string {
	if m.Draining {
		return "0: draining"
	}
	return strconv.Itoa(int(max(1, m.Capacity)))
}

// measure counts the moves, determines the cause and computes the metrics.
func (b *builder) measure(group string, generation *Generation) {
	changes := b.tracker.follow(generation.Snapshot)
	generation.Placed = changes.placed
	generation.Withheld = changes.withheld
	generation.Grown = changes.grown
	for i := range changes.moves {
		if changes.moves[i].Forced {
			generation.Forced++
		} else {
			generation.Voluntary++
		}
	}
	for _, m := range generation.Members {
		if len(m.Assigned) == 0 {
			generation.Idle++
		}
	}

	// The cause depends on Grown, which is set above.
	generation.Cause = b.cause(generation)
	if len(generation.Members) == 0 {
		return
	}

	// The metrics need the assignor's input, which is not stored. Rebuild it,
	// with the previous assignment as the owned partitions.
	var before *Snapshot
	if b.before != nil {
		before = b.before.Snapshot
	}
	input := b.tracker.group(group, generation.Snapshot, before)
	if len(input.Topics) == 0 {
		return
	}
	assignment := &strategy.Assignment{Members: make(map[string][]strategy.TopicPartitions, len(generation.Members))}
	for _, m := range generation.Members {
		assignment.Members[m.ID] = m.Assigned
	}

	// Ignore errors: the generation is still valid without metrics.
	table, err := b.table.Retabulate(input)
	if err != nil {
		return
	}
	b.table = table
	metrics, err := table.Measure(assignment)
	if err != nil {
		return
	}
	step := simulation.Step{Group: table.Group, Assignment: *assignment, Metrics: metrics}
	err = judge.Recorded(&step, generation.Assignor)
	generation.Metrics = step.Metrics
	generation.Measured = err == nil
}

func (b *builder) cause(g *Generation) Cause {
	switch {
	case g.Deleted:
		return Deleted
	case len(g.Members) == 0 && (b.before == nil || len(b.before.Members) == 0):
		return Made
	case len(g.Members) == 0:
		return Emptied
	case b.before == nil:
		return First
	case len(g.Joined)+len(g.Gone) > 0:
		return Membership
	case slices.ContainsFunc(g.Changed, func(m Modification) bool { return !m.OnlyPolicy }):
		return Subscriptions
	case g.Assignor != b.before.Assignor:
		return Switched
	case len(g.Grown) > 0:
		return Grew
	case slices.ContainsFunc(g.Changed, func(m Modification) bool { return m.ID == g.Leader }):
		return Policy
	case b.before.Withheld > 0:
		return Round
	}
	return Unknown
}

// Keep selects the newest generations. The parameter last limits their number,
// and the parameter since sets their earliest time. A zero argument sets no
// limit. Earlier generations remain as the baseline for counting moves.
func (h *History) Keep(since time.Time, last int) {
	from := 0
	for from < len(h.Generations) && h.Generations[from].Time.Before(since) {
		from++
	}
	if last > 0 {
		from = max(from, len(h.Generations)-last)
	}
	h.from = from
}

// Selected returns the generations that [History.Keep] selected; by default,
// all.
func (h *History) Selected() []*Generation { return h.Generations[h.from:] }

// Walk passes every generation selected by [History.Keep] to the callback, with
// its moves in partition order. The moves are valid only during the call. It
// stops at the first error.
func (h *History) Walk(each func(g *Generation, moves []Move) error) error {
	t := newTracker()
	for i, g := range h.Generations {
		var moves []Move
		if !g.Noted {
			moves = t.follow(g.Snapshot).moves
		}
		if i < h.from {
			continue
		}
		slices.SortFunc(moves, func(a, b Move) int { return a.Compare(b.TopicPartition) })
		if err := each(g, moves); err != nil {
			return err
		}
	}
	return nil
}

// Groups passes the assignor's input and output to the callback, for every
// selected generation whose members are known. In the input, members own their
// partitions from the previous generation.
func (h *History) Groups(each func(g *Generation, asked *strategy.Group, given *strategy.Assignment) error) error {
	t := newTracker()
	var before *Snapshot
	for i, g := range h.Generations {
		if g.Noted {
			continue
		}
		t.follow(g.Snapshot)
		if i >= h.from && len(g.Members) > 0 {
			asked := t.group(h.Group, g.Snapshot, before)
			if err := each(g, asked, assignmentOf(asked, g.Snapshot)); err != nil {
				return err
			}
		}
		before = g.Snapshot
	}
	return nil
}
