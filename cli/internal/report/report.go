// Package report has the tables and summaries of simulated steps that several
// commands print. Its subpackages have their other shared output.
package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
)

// Many is from how many rows on a table is summarised.
const Many = 40

// EventText is what happened in a step. A start that moves something is the first rebalance under another
// strategy than the one
// that members' claims come from.
func EventText(results []*simulation.Result, i int, names *output.Names) string {
	if i == 0 && slices.ContainsFunc(results, func(r *simulation.Result) bool { return len(r.Steps[0].Moved) > 0 }) {
		return "start: rebalance from the current owners"
	}
	return names.Within(results[0].Steps[i].Event)
}

// LastStep returns the step in which a result ends.
func LastStep(r *simulation.Result) *simulation.Step { return &r.Steps[len(r.Steps)-1] }

// Partitions counts those of all topics.
func Partitions(s *simulation.Step) int {
	n := 0
	for i := range s.Group.Topics {
		n += int(s.Group.Topics[i].Partitions)
	}
	return n
}
