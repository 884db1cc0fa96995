package simulate

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A totalsColumn is a column of the default table. Its title needs no legend.
type totalsColumn struct {
	above, title string
	// cell formats the result with index i. It returns "" if that has no such figure.
	cell func(c *outcomes, i int) string
}

var totalsColumns = []totalsColumn{
	{"MOVES AT", "THE START", (*outcomes).startMoves},
	{"", "MOVES", (*outcomes).laterMoves},
	{"", "REBALANCES", (*outcomes).rebalances},
	{"PARTITIONS", "UNASSIGNED", (*outcomes).unassigned},
	{"PARTITIONS", "PER MEMBER", (*outcomes).partitionsPerMember},
	{"PARTITIONS", "PER POD", (*outcomes).partitionsPerPod},
	{"WEIGHTED", "LOAD", (*outcomes).weightedLoad},
	{"LAG", "PER MEMBER", (*outcomes).lagPerMember},
	{"HIGHEST", "UTILISATION", (*outcomes).highestUtilisation},
}

// totalsGrid returns a row for each strategy, with its moves over all steps and
// its loads after the last. It leaves out the figures that no strategy has.
func (c *outcomes) totalsGrid() *output.Grid {
	grid := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}}
	for _, r := range c.results {
		grid.Row(output.Cell{Text: output.Clean(r.Strategy)})
	}

	for _, column := range totalsColumns {
		texts := make([]string, len(c.results))
		for i := range texts {
			texts[i] = column.cell(c, i)
		}
		if slices.Max(texts) == "" {
			continue
		}

		grid.Columns = append(grid.Columns, output.Column{Above: column.above, Title: column.title, Right: true})
		for i, text := range texts {
			grid.Rows[i].Cells = append(grid.Rows[i].Cells, output.Cell{Text: cmp.Or(text, "0")})
		}
	}

	return grid
}

func unlessZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

func (c *outcomes) startMoves(i int) string { return unlessZero(len(c.results[i].Steps[0].Moved)) }

func (c *outcomes) laterMoves(i int) string {
	if len(c.results[i].Steps) == 1 {
		return ""
	}
	moves := c.chanceOf(i).Moves
	return report.FromTo(moves.Min, moves.Max)
}

func (c *outcomes) rebalances(i int) string {
	events := c.results[i].Steps[1:]
	if len(events) == 0 {
		return ""
	}
	return strconv.Itoa(report.Sum(events).Rounds)
}

// end returns a result's last step, in its least even order of member IDs.
func (c *outcomes) end(i int) *simulation.Step { return report.LastStep(c.chanceOf(i).LeastEven) }

func (c *outcomes) unassigned(i int) string { return unlessZero(judge.OfStep(c.end(i)).Unassigned) }

func (c *outcomes) partitionsPerMember(i int) string {
	var counts []float64
	for _, owned := range c.end(i).Assignment.Members {
		counts = append(counts, float64(strategy.Count(owned)))
	}
	return extremes(counts)
}

func (c *outcomes) partitionsPerPod(i int) string {
	hosts := c.findings[i].hosts
	if hosts == nil {
		return ""
	}

	var counts []float64
	for host, load := range hosts.After {
		if host != "" { // members without a host do not share one
			counts = append(counts, float64(load.Partitions))
		}
	}
	return extremes(counts)
}

// weightedLoad gives the loads that the skew compares, unless they are counts.
func (c *outcomes) weightedLoad(i int) string {
	end := c.end(i)
	hasCapacity := func(m strategy.Member) bool { return !m.Draining && m.Share() != 1 }
	if !hasWeights(c.results[i]) && !slices.ContainsFunc(end.Group.Members, hasCapacity) {
		return ""
	}
	return report.FromTo(end.Metrics.Min, end.Metrics.Max)
}

func (c *outcomes) lagPerMember(i int) string {
	if !c.lag {
		return ""
	}
	r := c.results[i]
	return extremes(report.LagsOf(r.Steps[0].Group).Totals(&report.LastStep(r).Assignment))
}

func (c *outcomes) highestUtilisation(i int) string {
	load := measureLoad(c.results[i])
	if load == nil || len(load.After) == 0 {
		return ""
	}

	highest := func(u utilisations) string {
		return output.Utilisation(slices.Max(slices.Collect(maps.Values(u)))).Text
	}
	switch {
	case len(load.Now) > 0:
		return highest(load.Now) + " -> " + highest(load.After)
	case len(load.Before) > 0:
		return highest(load.Before) + " -> " + highest(load.After)
	}
	return highest(load.After)
}

func extremes(values []float64) string {
	if len(values) == 0 {
		return ""
	}
	return report.FromTo(slices.Min(values), slices.Max(values))
}
