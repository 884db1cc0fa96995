package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A run holds the figures of one row of [SummaryTable].
type run struct {
	*simulation.Result
	sums              Totals            // of the steps after the start
	worst             *strategy.Metrics // of all steps
	whole, moves, end verdict.Verdict   // on all steps, those after the start, and the last
}

// SummaryTable lists each strategy's moves and balance, for an HTML report.
func SummaryTable(results []*simulation.Result) output.Grid {
	table := output.Grid{Caption: "Strategies", Columns: []output.Column{{Title: "STRATEGY"}}}
	runs := make([]*run, len(results))
	for i, r := range results {
		table.Row(output.Cell{Text: output.Clean(r.Strategy)})
		runs[i] = &run{
			Result: r, sums: Sum(r.Steps[1:]), worst: judge.Sum(r.Steps),
			whole: judge.OfSteps(r.Steps), moves: judge.OfSteps(r.Steps[1:]), end: judge.OfStep(LastStep(r)),
		}
	}
	add := func(title, help string, cell func(*run) output.Cell) {
		table.AddFigures(title, help, func(i int) output.Cell { return cell(runs[i]) })
	}

	// Moves in step 0 are the cost of switching to a strategy, not of running
	// it, so they get their own column.
	moves := "MOVES"
	if slices.ContainsFunc(runs, func(r *run) bool { return len(r.Steps[0].Moved) > 0 }) {
		add("MOVES AT THE START", "partitions that move in step 0, when the strategy takes over the present assignment",
			func(r *run) output.Cell { return output.Figure(len(r.Steps[0].Moved)) })
		moves = "MOVES AFTER THE START"
	}
	add(moves, measure.MovesHelp+". In the summary: in all steps after the start",
		func(r *run) output.Cell { return output.Figure(r.sums.Moves()) })
	add("VOLUNTARY", measure.VoluntaryHelp, func(r *run) output.Cell { return output.Figure(r.sums.Voluntary) })
	add("MINIMUM", measure.MinimumHelp, (*run).minimum)
	add("EXCESS", measure.ExcessHelp, (*run).excess)
	add("FORCED", measure.ForcedHelp, func(r *run) output.Cell { return output.Figure(r.sums.Forced) })
	add("PLACED", measure.PlacedHelp, func(r *run) output.Cell { return output.Figure(r.sums.Placed) })
	add("ROUNDS", measure.RoundsHelp, func(r *run) output.Cell { return output.Figure(r.sums.Rounds) })

	add("WORST MAX", "the highest member load after any step, including the start",
		func(r *run) output.Cell { return output.Figure(r.worst.Max) })
	add("WORST SKEW", "the highest skew after any step, including the start",
		func(r *run) output.Cell { return output.Figure(r.worst.Skew) })
	add("SKEW AT THE END", "", func(r *run) output.Cell { return output.Figure(LastStep(r.Result).Metrics.Skew) })
	add("REGRET AT THE END", "", (*run).regret)
	add("UNASSIGNED AT THE END", "", func(r *run) output.Cell { return output.Faults(r.end.Unassigned) })

	if slices.ContainsFunc(runs, func(r *run) bool { return r.whole.Unassigned > 0 }) {
		add("WORST UNASSIGNED", "the most unassigned partitions in any step",
			func(r *run) output.Cell { return output.Faults(r.whole.Unassigned) })
	}
	if slices.ContainsFunc(runs, func(r *run) bool { return r.whole.Violations > 0 }) {
		add("VIOLATIONS", "breaches of the strategy's own constraints",
			func(r *run) output.Cell { return output.Faults(r.whole.Violations) })
	}
	return table
}

func (r *run) minimum() output.Cell {
	if r.whole.Bound {
		return output.Unknown()
	}
	return output.Figure(r.moves.VoluntaryMinimum)
}

func (r *run) excess() output.Cell {
	cell := output.Figure(r.moves.Excess)
	switch {
	case !r.whole.HasExcess():
		return output.Unknown()
	case r.whole.Sound() && r.moves.Frugal():
		return cell.In(output.Good)
	case r.moves.Wasteful():
		return cell.In(output.Bad)
	}
	return cell
}

// regret is not marked as good if an earlier step was unsound.
func (r *run) regret() output.Cell {
	cell := measure.Regret(r.end)
	if r.end.Even() && !r.whole.Sound() {
		return cell.In(output.Plain)
	}
	return cell
}
