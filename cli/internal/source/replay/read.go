// Package replay converts a trace to a scenario, so that other strategies can
// be run on it. It also extracts the recorded assignments for comparison.
//
// It uses only the lines of group leaders, because those describe the whole
// group. Any change to members or topics between two such lines becomes an
// event. A generation without changes counts as another round of the previous
// step, as in a cooperative rebalance.
package replay

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A Past is the history of one group in a trace.
type Past struct {
	Group       string
	Generations int      // number of generations for which the leader wrote a trace line
	Missing     int      // number of generations between First and Last that lack a leader's line
	Backwards   int      // generations dated before their predecessor, due to clock skew
	First, Last int32    // the first and last generation
	Assignors   []string // protocol names, in order of first use
	Sources     []string // the lines' Source values, in order of first use; "" if a consumer wrote the line
	From, To    time.Time
	Cut         error // an error that says where the last line is truncated; nil if the line is complete

	// Scenario starts with the group's state in the first traced generation.
	Scenario simulation.Scenario
	// Moments has the first generation of each step of Scenario.
	Moments []Moment
	// Answers holds the recorded assignments, one or more for each step of
	// Scenario. Answers is nil if the trace lacks any of these assignments.
	Answers [][]strategy.Assignment
	// Now holds the group after the last generation's assignment has been
	// applied.
	Now strategy.Group
	// Deploy has the roles of the last generation.
	Deploy deploy.Roles
}

// A Moment locates a step in the trace.
type Moment struct {
	Generation int32
	Time       time.Time
	Assignor   string       // the protocol name in the step's last generation
	Deploy     deploy.Roles // each member's last role in the step's generations
}

// A SizeError says that a group's history exceeds a size limit.
type SizeError struct {
	File, Group string
	Generation  int32  // the first generation over the limit
	What        string // the quantity that is limited
	Most        int64
}

func (e *SizeError) Error() string {
	return fmt.Sprintf("%s: group %q is too large: the %s of all generations exceed %d at generation %d; use a trace "+
		"with fewer generations",
		e.File, e.Group, e.What, e.Most, e.Generation)
}

// GroupError says that the requested group is missing from a trace, or is
// ambiguous.
type GroupError struct {
	File   string
	Wanted string   // "" if no group was named
	Groups []string // the groups in the trace, sorted

	ByBroker bool // the group uses the consumer protocol, so it has no leader
}

func (e *GroupError) Error() string {
	switch {
	case e.ByBroker:
		return e.File + ": the group uses the consumer protocol, so no member's trace has the whole group; " +
			"write a trace from the cluster with 'assignctl history --save'"
	case len(e.Groups) == 0:
		return e.File + ": the trace has no line from a group leader; enable tracing on the leader too"
	case e.Wanted == "":
		return fmt.Sprintf("%s: has several groups: %s", e.File, strings.Join(e.Groups, ", "))
	}
	return fmt.Sprintf("%s: no group %q; available groups: %s", e.File, e.Wanted, strings.Join(e.Groups, ", "))
}

// Read reads one group's history from a trace. If group is "", the trace must
// contain only one group. The parameter file names the trace in errors. An
// error is a [*trace.Error], a [*GroupError] or a [*SizeError], or describes an
// impossible history. Read streams the lines, and keeps only each leader's
// input and assignment.
func Read(file string, in io.Reader, group string) (*Past, error) {
	return FromLines(file, trace.Read(file, in), group)
}

// FromLines is like [Read], for the result of [trace.Read].
func FromLines(file string, all iter.Seq2[*trace.Rebalance, error], group string) (*Past, error) {
	lines, cut, err := leaders(file, all, group)
	if err != nil {
		return nil, err
	}
	p := &Past{Group: lines.list[0].Group, Generations: len(lines.list), First: lines.list[0].Generation, Cut: cut}
	for i, r := range lines.list {
		if i > 0 {
			before := lines.list[i-1]
			p.Missing += max(0, int(r.Generation)-int(before.Generation)-1)
			if r.Time.Before(before.Time) {
				p.Backwards++
			}
		}
		if !slices.Contains(p.Assignors, r.Assignor) {
			p.Assignors = append(p.Assignors, r.Assignor)
		}
		if !slices.Contains(p.Sources, r.Source) {
			p.Sources = append(p.Sources, r.Source)
		}
	}
	last := lines.list[len(lines.list)-1]
	p.Last = last.Generation
	p.From = lines.list[0].Time
	p.To = last.Time
	p.build(lines.list)
	if err := p.Scenario.Check(); err != nil {
		return nil, fmt.Errorf("%s: group %q: %w", file, p.Group, err)
	}
	return p, nil
}

// leaders reads the lines that the group's leaders wrote.
func leaders(
	file string, all iter.Seq2[*trace.Rebalance, error], group string,
) (lines *Generations, cut, err error) {
	groups := map[string]bool{}
	wanted := group
	byBroker := false
	lines = &Generations{}
	for line, err := range all {
		if errors.Is(err, trace.ErrCut) {
			cut = err
			break
		}
		if err != nil {
			return nil, nil, err
		}

		// Only a leader's line has the assignor's input. A KIP-848 group has no
		// leader, which the error should say.
		if line.Asked == nil {
			byBroker = byBroker || line.Protocol == trace.ProtocolConsumer && (group == "" || line.Group == group)
			continue
		}

		// If no group is named, a second group is an error. Reading continues
		// only to list all groups in it.
		groups[line.Group] = true
		wanted = cmp.Or(wanted, line.Group)
		if line.Group != wanted || len(groups) > 1 && group == "" {
			continue
		}
		if err := lines.Add(file, line); err != nil {
			return nil, nil, err
		}
	}

	lines.begin()
	if len(lines.list) == 0 || group == "" && len(groups) > 1 {
		return nil, nil, &GroupError{
			File: file, Wanted: group, Groups: slices.Sorted(maps.Keys(groups)),
			ByBroker: byBroker && len(lines.list) == 0,
		}
	}
	return lines, cut, nil
}
