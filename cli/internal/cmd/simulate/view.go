package simulate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// appendChanges writes the assignment before and after: by member, and with
// -o wide also by partition. Strategies appear side by side if they fit.
func (o *options) appendChanges(dst []byte, c *outcomes, names *output.Names, term output.Terminal) []byte {
	results := c.results
	members := make([][]change, len(results))
	for k, r := range results {
		members[k] = changes(r)
	}
	v := view{
		results: results, members: members, names: names, full: o.full, whole: o.format == output.Wide, term: term,
	}

	noEvents := len(results[0].Steps) == 1
	v.byChance = slices.ContainsFunc(c.findings, func(f findings) bool { return f.chance != nil })
	v.ownersOnly = noEvents && (len(before(results[0])) == 0 || !v.changesAny())

	// Without events, the question is who gets what, and the changes alone do not
	// say. After a deploy, each member has only come or gone.
	if v.brief() && (noEvents || v.large()) && len(report.LastStep(results[0]).Group.Members) <= mostMembers {
		v.keepOwners()
	}
	if v.showPartitions() {
		v.partitions = partitionRows(results)
	}
	dst = v.append(dst)

	if noEvents && !v.ownersOnly && v.partitions == nil && !v.large() {
		v.keepOwners()
		dst = v.append(dst)
	}
	return dst
}

// brief reports whether the view should fit one screen. Of the partitions, it
// then lists only those without an owner.
func (v *view) brief() bool { return !v.full && !v.whole }

// keepOwners reduces the view to the members at the end, and what they own.
func (v *view) keepOwners() {
	v.ownersOnly = true
	for k := range v.members {
		v.members[k] = slices.DeleteFunc(v.members[k], func(c change) bool { return c.after == absent })
	}
}

// append writes the strategies side by side if they fit, and else one below the other.
func (v *view) append(dst []byte) []byte {
	if len(v.results) > 1 {
		grids := v.sideBySide()
		if v.brief() && !grids.fit(v.term) { // a table each would not fit one screen
			v.countsOnly = true
			grids = v.sideBySide()
		}
		if grids.fit(v.term) {
			return grids.append(dst, v.term)
		}
	}
	return v.stacked(dst)
}

// changesAny reports whether any strategy gives or takes a partition.
func (v *view) changesAny() bool {
	changed := func(c change) bool { return len(c.gained)+len(c.lost) > 0 }
	return slices.ContainsFunc(v.members, func(list []change) bool { return slices.ContainsFunc(list, changed) })
}

// A view compares the final assignment with the baseline that [before] returns.
type view struct {
	results    []*simulation.Result
	members    [][]change       // the members' changes, indexed by strategy
	partitions [][]partitionRow // the partitions' owners, indexed by strategy; nil for large groups
	names      *output.Names
	ownersOnly bool // show who owns what in the end, and no changes
	countsOnly bool // side by side, leave out which partitions a member owns
	byChance   bool // other member IDs give other owners
	full       bool // do not abbreviate large groups
	whole      bool // do not abbreviate long lists
	term       output.Terminal
}

// title returns the heading for the tables. subject says what their cells count,
// if the columns do not.
func (v *view) title(subject string) string {
	n := len(v.results[0].Steps)
	parts := []string{report.EventText(v.results, n-1, v.names)}
	switch {
	case n > 2 && v.ownersOnly:
		parts[0] = fmt.Sprintf("after %d steps", n-1)
	case n > 2:
		parts[0] = fmt.Sprintf("from the start to the end of %d steps", n-1)
	}

	if subject != "" {
		parts = append(parts, subject)
	} else if !v.ownersOnly {
		parts = append(parts, "before -> after")
	}
	if v.byChance {
		parts = append(parts, "in one possible outcome")
	}
	return strings.Join(parts, ", ") + ":"
}

// mostMembers is the longest table of members that leaves room on one screen.
const mostMembers = 16

// large says whether there are too many members to list them all.
func (v *view) large() bool {
	if v.whole {
		return !v.full && len(v.members[0]) > report.MaxRows
	}
	return !v.full && len(v.members[0]) > mostMembers
}

// listsMembers reports whether to list members. Over several steps most members
// of a large group change, so a sample of them would say nothing.
func (v *view) listsMembers() bool { return v.whole || !v.large() || len(v.results[0].Steps) <= 2 }

// stacked writes the strategies one below the other.
func (v *view) stacked(dst []byte) []byte {
	for k, r := range v.results {
		heading := v.title("")
		if len(v.results) > 1 {
			heading = output.Clean(r.Strategy) + ", " + heading
		}
		dst = v.term.Line(dst, output.Bold, heading)
		if v.large() {
			dst = append(v.loadGrid(k).Append(dst, v.term), '\n')
		}
		if v.listsMembers() {
			dst = append(v.memberGrid(k).Append(dst, v.term), '\n')
		}
		if rows := v.selectPartitions(k); rows != nil {
			dst = append(v.partitionGrid(k, rows).Append(dst, v.term), '\n')
		}
	}
	return dst
}

// showPartitions reports whether to list partitions. A list of all needs an
// earlier assignment to compare with, and a large group also needs --full.
func (v *view) showPartitions() bool {
	if !v.full && report.Partitions(report.LastStep(v.results[0])) > report.MaxRows {
		return false
	}
	return !v.ownersOnly
}

// tables holds the side-by-side tables, which have a column for each strategy.
type tables struct {
	title      string
	loads      *output.Grid // only for large groups
	members    *output.Grid
	partitions *output.Grid // nil in large groups
}

// fit reports whether all tables fit the terminal's width.
func (t *tables) fit(p output.Terminal) bool {
	if p.Width == 0 {
		return true
	}
	tooWide := func(g *output.Grid) bool { return g != nil && g.Width() > p.Width }
	return !slices.ContainsFunc([]*output.Grid{t.loads, t.members, t.partitions}, tooWide)
}

func (t *tables) append(dst []byte, p output.Terminal) []byte {
	dst = p.Line(dst, output.Bold, t.title)
	for _, g := range []*output.Grid{t.loads, t.members, t.partitions} {
		if g != nil {
			dst = append(g.Append(dst, p), '\n')
		}
	}
	return dst
}

func (v *view) sideBySide() *tables {
	subject := "partitions per member"
	if v.ownersOnly && !v.countsOnly {
		subject += " (and which)"
	}

	t := &tables{title: v.title(subject)}
	if v.listsMembers() {
		t.members = v.memberColumns()
	}
	if v.large() {
		t.loads = v.loadGrid(v.all()...)
	}
	if rows := v.selectPartitions(v.all()...); rows != nil {
		t.partitions = v.partitionColumns(rows)
	}
	return t
}

// all returns the indexes of all strategies.
func (v *view) all() []int { return report.Indexes(len(v.results)) }

// memberColumns shows each member's partition counts, with one column per
// strategy. All strategies have the same members.
func (v *view) memberColumns() *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "MEMBER"}}}
	for _, r := range v.results {
		g.Columns = append(g.Columns, output.Column{Title: output.Clean(r.Strategy)})
	}
	shown := v.selectMembers(v.all()...)
	for _, i := range shown {
		row := []output.Cell{{Text: v.names.Show(v.members[0][i].member)}}
		for k := range v.results {
			row = append(row, v.changeCell(&v.members[k][i]))
		}
		g.Row(row...)
	}
	v.more(g, len(shown))
	return g
}

// changeCell formats a change as "4 -> 3 (-1)", or as "4" if nothing moved.
func (v *view) changeCell(c *change) output.Cell {
	gained, lost := strategy.Count(c.gained), strategy.Count(c.lost)
	switch {
	case v.ownersOnly && c.after > 0 && !v.countsOnly && v.listsOwned(c):
		return output.Cell{Text: fmt.Sprintf("%d (%s)", c.after, output.Partitions("", c.owned))}
	case v.ownersOnly:
		return output.Cell{Text: strconv.Itoa(c.after)}
	case c.after == absent:
		return output.Cell{Text: fmt.Sprintf("%d -> left", c.before), Style: output.Bad}
	case c.before == absent:
		return output.Cell{Text: fmt.Sprintf("new -> %d", c.after), Style: output.Good}
	case gained == 0 && lost == 0:
		return output.Cell{Text: strconv.Itoa(c.after)}
	}
	text := fmt.Sprintf("%d -> %d (", c.before, c.after)
	if gained > 0 {
		text += fmt.Sprintf("+%d", gained)
	}
	if lost > 0 {
		if gained > 0 {
			text += " "
		}
		text += fmt.Sprintf("-%d", lost)
	}
	return output.Cell{Text: text + ")", Style: output.Changed}
}

// partitionColumns shows each partition's owner, with one column per strategy.
// A moved partition also shows its previous owner.
func (v *view) partitionColumns(rows []int) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "PARTITION"}}}
	for _, r := range v.results {
		g.Columns = append(g.Columns, output.Column{Title: output.Clean(r.Strategy)})
	}
	for _, i := range rows {
		row := []output.Cell{{Text: v.partitions[0][i].name}}
		for k := range v.results {
			p := &v.partitions[k][i]
			cell := v.afterCell(p)
			if p.moved() {
				cell = output.Cell{Text: v.nameCell(p.before).Text + " -> " + cell.Text, Style: output.Changed}
			}
			row = append(row, cell)
		}
		g.Row(row...)
	}
	return g
}

// A change holds the partitions that one member gained, lost and owns.
type change struct {
	member        string
	before, after int // partition counts, or the constant absent if the member is not in the group
	gained, lost  []strategy.TopicPartitions
	owned         []strategy.TopicPartitions // at the end
}

const absent = -1

// changes compares the final assignment with the baseline. It returns one entry
// per member, sorted by name.
func changes(r *simulation.Result) []change {
	before, after := before(r), report.LastStep(r).Assignment.Members
	ids := slices.Collect(maps.Keys(after))
	for id := range before {
		if _, ok := after[id]; !ok {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, words.CompareNatural)
	list := make([]change, len(ids))
	for k, id := range ids {
		was, had := before[id]
		is, has := after[id]
		list[k] = change{
			member: id, before: absent, after: absent,
			gained: partitionlist.Difference(is, was), lost: partitionlist.Difference(was, is), owned: is,
		}
		if had {
			list[k].before = strategy.Count(was)
		}
		if has {
			list[k].after = strategy.Count(is)
		}
	}
	return list
}

// before returns the baseline assignment, which is the result of step 0. If
// that step is the last, or moves partitions, the baseline is what members own
// in the input.
func before(r *simulation.Result) map[string][]strategy.TopicPartitions {
	if startsSettled(r) {
		return r.Steps[0].Assignment.Members
	}
	before := map[string][]strategy.TopicPartitions{}
	t, err := strategy.Tabulate(r.Steps[0].Group)
	if err != nil {
		return before // unreachable: the simulation has validated the group
	}
	owned := t.Assignment(t.Keepers()).Members
	for id, list := range owned {
		if len(list) > 0 {
			before[id] = list
		}
	}
	if len(before) == 0 {
		return before // if no member owns a partition, all members count as new
	}
	return owned
}

// startsSettled reports whether a result has events, and moves nothing before them.
func startsSettled(r *simulation.Result) bool { return len(r.Steps) > 1 && len(r.Steps[0].Moved) == 0 }
