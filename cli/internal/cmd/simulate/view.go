package simulate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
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
		dst = append(v.term.Wrap(dst, output.Cell{Text: heading, Style: output.Bold}), '\n')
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
