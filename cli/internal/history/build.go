package history

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// New makes a history of snapshots, in the order in which they came about, and of notes, those of brokers first. When ctx ends, so does New, with its error.
func New(ctx context.Context, group string, snapshots []*Snapshot, notes []*Note) (*History, error) {
	h := &History{Group: group}
	b := &builder{tracker: newTracker(), away: map[string]int{}}
	for _, e := range together(snapshots, notes) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		h.Generations = append(h.Generations, b.generation(group, e))
	}
	return h, nil
}

// An entry is a snapshot, a note on it, or both.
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

// together gives each snapshot its note. Notes on generations that are not there stand by their times, unless the next snapshot shows what they tell.
func together(snapshots []*Snapshot, notes []*Note) []*entry {
	list := make([]*entry, len(snapshots))
	byNumber := map[int32][]*entry{}
	for i, s := range snapshots {
		list[i] = &entry{snapshot: s}
		if !s.Deleted {
			byNumber[s.Generation] = append(byNumber[s.Generation], list[i])
		}
	}
	var more []*entry
	for _, n := range notes {
		switch e := nearest(byNumber[n.Generation], n.Time); {
		case e != nil && e.note == nil:
			e.note = n
		case e != nil && !n.Logged: // another source has told of it
			e.absorb(n)
		default:
			e = &entry{note: n}
			more, byNumber[n.Generation] = append(more, e), append(byNumber[n.Generation], e)
		}
	}
	slices.SortStableFunc(more, func(a, b *entry) int {
		return cmp.Or(a.note.Time.Compare(b.note.Time), cmp.Compare(a.note.Generation, b.note.Generation))
	})
	out := make([]*entry, 0, len(list)+len(more))
	for i, e := range list {
		for len(more) > 0 && more[0].time().Before(e.time()) {
			if n := more[0].note; i > 0 && list[i-1].snapshot.Generation < n.Generation && n.Generation < e.snapshot.Generation {
				e.absorb(n)
			} else {
				out = append(out, more[0])
			}
			more = more[1:]
		}
		out = append(out, e)
	}
	return append(out, more...)
}

// absorb takes in a further note: on the same generation, or on one between this snapshot and the one before. Who came and went in that shows
// in this one, and would otherwise be told twice.
func (e *entry) absorb(n *Note) {
	both := *cmp.Or(e.note, &Note{})
	exits := map[string]Exit{}
	maps.Copy(exits, n.Exits)
	maps.Copy(exits, both.Exits)
	both.Exits, both.Reason = exits, cmp.Or(both.Reason, n.Reason)
	e.note = &both
}

// nearest is the entry that is nearest in time: a group that was made anew has each generation again.
func nearest(list []*entry, at time.Time) (best *entry) {
	for _, e := range list {
		if e.time().Sub(at).Abs() < sameGeneration && (best == nil || e.time().Sub(at).Abs() < best.time().Sub(at).Abs()) {
			best = e
		}
	}
	return best
}

// sameGeneration is how far apart a note and a snapshot of one generation may be: a log's time zone may be taken for another.
const sameGeneration = 15 * time.Hour

// A builder goes from generation to generation.
type builder struct {
	tracker *tracker
	before  *Generation // the one before, with members
	last    *Generation // the one before, of whatever kind
	away    map[string]int
}

func (b *builder) generation(group string, e *entry) *Generation {
	g := &Generation{Snapshot: e.snapshot, Count: -1}
	if g.Snapshot == nil {
		g.Noted = true
		g.Snapshot = &Snapshot{Generation: e.note.Generation, Time: e.note.Time, Offset: -1, Protocol: e.note.Protocol, Assignor: e.note.Assignor, Leader: e.note.Leader}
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

// order looks at numbers and times.
func (b *builder) order(g *Generation) {
	if b.last == nil {
		return
	}
	if d := b.last.Time.Sub(g.Time); d > 0 {
		g.Back = d
	}
	switch {
	case g.Deleted || b.last.Deleted:
	case g.Generation < b.last.Generation:
		g.Anew = true
	default:
		g.Missing = max(0, int(g.Generation-b.last.Generation)-1)
	}
}

// noted is a generation that only a note tells of.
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

// compare finds out who came and went, and what else has changed.
func (b *builder) compare(g *Generation, note *Note) {
	was := map[string]*Member{}
	if b.before != nil {
		for _, m := range b.before.Members {
			was[m.Key()] = m
		}
	}
	for _, m := range g.Members {
		old := was[m.Key()]
		delete(was, m.Key())
		switch {
		case old == nil:
			g.Joined = append(g.Joined, Arrival{Member: m})
		case old.ID != m.ID:
			g.Joined = append(g.Joined, Arrival{Member: m, Returned: true, Instead: old.ID})
		case old != m:
			if what := differences(old, m); what != "" {
				g.Changed = append(g.Changed, Modification{Member: m, What: what})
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

// recognise finds who has returned: a member from the place of one that has gone is that one again. Departures count first, as one that crashes and
// is started again at once goes and comes in the same generation.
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

// differences says what a member says of itself that is new. What it was assigned is not among that.
func differences(old, now *Member) string {
	var words []string
	for _, topic := range now.Topics {
		if _, had := slices.BinarySearch(old.Topics, topic); !had {
			words = append(words, "reads "+topic)
		}
	}
	for _, topic := range old.Topics {
		if _, has := slices.BinarySearch(now.Topics, topic); !has {
			words = append(words, "does not read "+topic)
		}
	}
	for _, of := range []struct{ what, old, now string }{
		{"pattern", old.Pattern, now.Pattern}, {"rack", old.Rack, now.Rack}, {"client id", old.ClientID, now.ClientID}, {"host", old.Host, now.Host},
		{"session", old.Session.String(), now.Session.String()}, {"capacity", capacity(old), capacity(now)},
	} {
		if of.old != of.now {
			words = append(words, of.what+" "+cmp.Or(of.now, "none"))
		}
	}
	if !maps.Equal(old.Labels, now.Labels) {
		words = append(words, "other labels")
	}
	return strings.Join(words, ", ")
}

func capacity(m *Member) string {
	if m.Draining {
		return "0: draining"
	}
	return strconv.Itoa(int(max(1, m.Capacity)))
}

// measure follows the partitions, and measures the assignment.
func (b *builder) measure(group string, g *Generation) {
	c := b.tracker.follow(g.Snapshot)
	g.Placed, g.Withheld, g.Grown = c.placed, c.withheld, c.grown
	for i := range c.moves {
		if c.moves[i].Forced {
			g.Forced++
		} else {
			g.Voluntary++
		}
	}
	for _, m := range g.Members {
		if len(m.Assigned) == 0 {
			g.Idle++
		}
	}
	g.Cause = b.cause(g)
	if len(g.Members) == 0 {
		return
	}
	var before *Snapshot
	if b.before != nil {
		before = b.before.Snapshot
	}
	asked := b.tracker.group(group, g.Snapshot, before)
	if len(asked.Topics) == 0 {
		return
	}
	given := &strategy.Assignment{Members: make(map[string][]strategy.TopicPartitions, len(g.Members))}
	for _, m := range g.Members {
		given.Members[m.ID] = m.Assigned
	}
	// A group that cannot be tabulated has no measures: nothing else of it is wrong.
	if metrics, err := strategy.Measure(asked, given); err == nil {
		g.Metrics, g.Measured = metrics, true
	}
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
	case len(g.Changed) > 0:
		return Subscriptions
	case g.Assignor != b.before.Assignor:
		return Switched
	case len(g.Grown) > 0:
		return Grew
	case b.before.Withheld > 0:
		return Round
	}
	return Unknown
}

// Keep has the history tell of the newest so many generations only, and of none before since. 0 and the zero time are all. What was before is still
// counted in what it takes to know how the first one came about.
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

// Told returns the generations that the history tells of.
func (h *History) Told() []*Generation { return h.Generations[h.from:] }

// Walk calls each for every generation that the history tells of, with what moved in it, in the order of partitions; an error of each ends it.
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
		if err := each(g, moves); err != nil {
			return err
		}
	}
	return nil
}

// Groups calls each for every generation with members that are known, with the group as its assignor was asked, which owns what it had in the one
// before, and the answer.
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
			if err := each(g, asked, answer(asked, g.Snapshot)); err != nil {
				return err
			}
		}
		before = g.Snapshot
	}
	return nil
}
