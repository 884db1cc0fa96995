package simulation

import (
	"iter"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Detail says how much of a compact step to rebuild; see [Scenario.Compact].
// Each includes those before it, and takes longer.
type Detail uint8

const (
	// Figures rebuilds nothing.
	Figures Detail = iota
	// Members rebuilds Group.Members, except for their Owned lists.
	Members
	// Owners also rebuilds the Owned lists and Assignment.Members.
	Owners
	// Moves also rebuilds Moved, and so the whole step.
	Moves
)

// Step returns step i with at least the given detail. The caller must not
// modify it. Step is safe for concurrent use.
func (r *Result) Step(i int, detail Detail) *Step { return r.expand(i, detail, &listReader{}) }

// Expand iterates over the steps, each with at least the given detail. It is
// faster than a call of [Result.Step] for each.
func (r *Result) Expand(detail Detail) iter.Seq2[int, *Step] {
	return func(yield func(int, *Step) bool) {
		lists := &listReader{}
		for i := range r.Steps {
			if !yield(i, r.expand(i, detail, lists)) {
				return
			}
		}
	}
}

// Ever reports whether holds is true for the group of any step. The members may
// lack their Owned lists.
func (r *Result) Ever(holds func(*strategy.Group) bool) bool {
	for _, step := range r.Expand(Members) {
		if holds(step.Group) {
			return true
		}
	}
	return false
}

// Map returns a copy of r in which change has replaced the Group, the
// Assignment.Members or the Moved of each step. For a compact step, change runs
// whenever the step is rebuilt, and may then get only part of it.
func (r *Result) Map(change func(*Step)) *Result {
	mapped := *r
	mapped.changes = append(slices.Clip(r.changes), change)
	mapped.Steps = slices.Clone(r.Steps)
	for i := range mapped.Steps {
		if !r.archive.has(i) {
			change(&mapped.Steps[i])
		}
	}
	return &mapped
}

func (r *Result) expand(i int, detail Detail, lists *listReader) *Step {
	if detail == Figures || !r.archive.has(i) {
		return &r.Steps[i]
	}

	step := r.Steps[i]
	r.archive.restore(i, &step, detail, lists)
	for _, change := range r.changes {
		change(&step)
	}
	return &step
}
