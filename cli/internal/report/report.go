// Package report formats the tables and summaries of simulated steps that
// several commands print. Its subpackages provide other shared output, such as
// HTML.
package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
)

// MaxRows is the number of rows above which a table is summarised.
const MaxRows = 40

// EventText describes step i. Step 0 gets a special label if a strategy moves
// partitions away from their initial owners.
func EventText(results []*simulation.Result, i int, names *output.Names) string {
	if i == 0 && slices.ContainsFunc(results, func(r *simulation.Result) bool { return len(r.Steps[0].Moved) > 0 }) {
		return "start: rebalance from the current owners"
	}
	return names.Within(results[0].Steps[i].Event)
}

// LastStep returns the final step of a result.
func LastStep(r *simulation.Result) *simulation.Step { return &r.Steps[len(r.Steps)-1] }

// Partitions returns the total number of partitions in a step.
func Partitions(s *simulation.Step) int { return partitionlist.Total(s.Group.Topics) }

// Indexes returns the numbers from 0 to n-1.
func Indexes(n int) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return list
}
