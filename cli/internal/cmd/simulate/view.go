package simulate

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
)

// appendChanges writes the assignment before and after: by member, and for
// small groups also by partition. Strategies appear side by side if they fit.
func (o *options) appendChanges(dst []byte, results []*simulation.Result, names *output.Names,
	term output.Terminal) []byte {
	members := make([][]change, len(results))
	for k, r := range results {
		members[k] = changes(r)
	}
	v := view{
		results: results, members: members, names: names, full: o.full, whole: o.format == output.Wide, term: term,
	}

	noEvents := len(results[0].Steps) == 1
	v.movesOnly = !noEvents && !v.full && !v.whole
	v.ownersOnly = noEvents && (len(before(results[0])) == 0 || !v.changesAny())
	if v.showPartitions() {
		v.partitions = partitionRows(results)
	}
	dst = v.append(dst)

	// Without events, the question is who gets what, and the changes alone do not say.
	if noEvents && !v.ownersOnly && v.partitions == nil && !v.large() {
		v.ownersOnly = true
		dst = v.append(dst)
	}
	return dst
}

// append writes the strategies side by side if they fit, and else one below the other.
func (v *view) append(dst []byte) []byte {
	if len(v.results) > 1 {
		grids := v.sideBySide()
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
	movesOnly  bool // leave out the partitions that stay
	full       bool // do not abbreviate large groups
	whole      bool // do not abbreviate long lists
	term       output.Terminal
}

// title returns the heading for the tables.
func (v *view) title() string {
	event := report.EventText(v.results, len(v.results[0].Steps)-1, v.names)
	switch n := len(v.results[0].Steps); {
	case n > 2:
		return fmt.Sprintf("from the start to the end of %d steps, before -> after:", n-1)
	case v.ownersOnly:
		return event + ":"
	}
	return event + ", before -> after:"
}

// large says whether there are too many members to list them all.
func (v *view) large() bool { return !v.full && len(v.members[0]) > report.MaxRows }

// stacked writes the strategies one below the other.
func (v *view) stacked(dst []byte) []byte {
	for k, r := range v.results {
		heading := v.title()
		if len(v.results) > 1 {
			heading = output.Clean(r.Strategy) + ", " + heading
		}
		dst = append(v.term.Wrap(dst, output.Cell{Text: heading, Style: output.Bold}), '\n')
		if v.large() {
			dst = append(v.loadGrid(k).Append(dst, v.term), '\n')
		}
		dst = append(v.memberGrid(k).Append(dst, v.term), '\n')
		if rows := v.selectPartitions(k); rows != nil {
			dst = append(v.partitionGrid(k, rows).Append(dst, v.term), '\n')
		}
	}
	return dst
}

// showPartitions reports whether to list every partition. There must be an
// earlier assignment to compare with, and a large group also needs --full.
func (v *view) showPartitions() bool {
	if !v.full && report.Partitions(report.LastStep(v.results[0])) > report.MaxRows {
		return false
	}
	return !v.ownersOnly
}
