package page

import (
	"math"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
)

// A tableView is a table formatted for the template.
type tableView struct {
	Notes   []string
	Class   string
	Caption string
	Columns []columnView
	Rows    [][]cellView
}

type columnView struct {
	Title  string
	Number bool
}

// A cellView is a cell formatted for the template.
type cellView struct {
	Text   string
	Exact  string // the full value, if Text is rounded
	Number bool
	Class  string
}

func view(t *Table) tableView {
	v := tableView{
		Caption: output.Clean(t.Caption), Columns: make([]columnView, len(t.Columns)),
		Rows: make([][]cellView, len(t.Rows)),
	}
	for i := range t.Columns {
		v.Columns[i].Title = output.Clean(t.Columns[i].Title)
	}
	for r, row := range t.Rows {
		v.Rows[r] = make([]cellView, len(row))
		for i := range row {
			v.Rows[r][i] = row[i].view()
			if v.Rows[r][i].Number && i < len(v.Columns) {
				v.Columns[i].Number = true
			}
		}
	}
	for _, row := range v.Rows {
		for i := range row {
			row[i].Number = i < len(v.Columns) && v.Columns[i].Number
		}
	}
	return v
}

func (c *Cell) view() cellView {
	v := cellView{Class: [...]string{Plain: "", Good: "good", Bad: "bad"}[c.Mark]}
	if math.IsNaN(c.Number) {
		v.Text = c.Text
		if v.Text != "" {
			v.Text = output.Clean(c.Text)
		}
		v.Number = c.Text == unknown // align the placeholder like a number
		return v
	}
	v.Number = true
	v.Text = c.Text + decimal(c.Number)
	v.Exact = exact(c.Number, v.Text)
	return v
}

// Columns of the table of steps.
const (
	colStep = iota
	colEvent
	colMembers
	colPartitions
	colMax
	colMin
	colSkew
	colOptimum
	colRegret
	colMoves
	colVoluntary
	colMinimum
	colExcess
	colForced
	colPlaced
	colRounds
	colUnassigned
)

var stepColumns = []Column{
	colStep:       {Title: "Step"},
	colEvent:      {Title: "Event"},
	colMembers:    {Title: "Members"},
	colPartitions: {Title: "Partitions", Help: "Partitions of topics that have a subscriber."},
	colMax:        {Title: "Max", Help: "Highest member load: partitions or weight, divided by capacity."},
	colMin:        {Title: "Min", Help: "Lowest member load."},
	colSkew:       {Title: "Skew", Help: "Highest minus lowest member load."},
	colOptimum: {Title: "Optimum", Help: "The skew of the best balanced assignment; unknown for weighted " +
		"partitions, and for a strategy with its own aim or constraints."},
	colRegret: {Title: "Regret", Help: "Sum of squared loads minus its optimum; 0 is the best possible balance. " +
		"It goes by what the strategy balances, within its constraints. ≤ marks a comparison with a lower bound. " +
		"A dash means no verdict: the optimum is not known, partitions are unassigned or withheld, " +
		"or constraints are broken."},
	colMoves:     {Title: "Moves", Help: "Partitions that changed owner, voluntary and forced."},
	colVoluntary: {Title: "Voluntary", Help: "Partitions moved although their owner could have kept them."},
	colMinimum:   {Title: "Minimum", Help: "Fewest voluntary moves for the strategy's own best balance, if known."},
	colExcess:    {Title: "Excess", Help: "Voluntary moves above the minimum."},
	colForced:    {Title: "Forced", Help: "Partitions moved because their owner left or unsubscribed."},
	colPlaced:    {Title: "Placed", Help: "Partitions assigned that had no owner before."},
	colRounds:    {Title: "Rebalances", Help: "Number of rebalances."},
	colUnassigned: {Title: "Unassigned", Help: "Partitions of subscribed topics that have no owner " +
		"and are not withheld for the next round."},
}

// readouts are the metrics shown beside a strategy's name for the selected
// step.
var readouts = []int{colUnassigned, colMoves, colExcess, colSkew, colOptimum, colMax, colMin}

// stepTable returns a table with a row for each column of the charts.
func stepTable(strategy string, columns []column) Table {
	table := Table{Caption: "Steps of " + strategy, Columns: stepColumns, Rows: make([][]Cell, len(columns))}
	for i := range columns {
		step := &columns[i]
		metrics := &step.metrics

		// Balance cannot be judged while partitions wait for the next
		// cooperative round.
		own := verdict.Of(metrics)
		own.Withheld = step.withheld

		row := make([]Cell, len(stepColumns))
		row[colStep] = Text(grouped(step.from))
		if step.to > step.from {
			row[colStep] = Text(grouped(step.from) + "–" + grouped(step.to))
		}
		row[colEvent] = Text(step.event)

		for index, value := range [...]float64{
			colMembers: float64(metrics.Members), colPartitions: float64(metrics.Partitions),
			colMax: metrics.Max, colMin: metrics.Min, colSkew: metrics.Skew, colOptimum: step.optimum,
			colMoves: float64(metrics.Voluntary + metrics.Forced), colVoluntary: float64(metrics.Voluntary),
			colMinimum: float64(own.VoluntaryMinimum),
			colExcess:  float64(own.Excess),
			colForced:  float64(metrics.Forced), colPlaced: float64(metrics.Placed), colRounds: float64(step.rounds),
			colUnassigned: float64(metrics.Unassigned),
		} {
			switch {
			case index < colMembers: // the text columns are already filled in
			case math.IsNaN(value):
				row[index] = Unknown()
			default:
				row[index] = Number(value)
			}
		}

		// Regret is the distance from the best balance, and excess counts the
		// moves beyond the minimum. Bound means that only a lower bound of that
		// minimum is known, which must not pass for the figure.
		row[colRegret] = Regret(own)
		if own.Bound {
			row[colMinimum] = Unknown()
		}
		if !own.HasExcess() {
			row[colExcess] = Unknown()
		}

		if own.Wasteful() {
			row[colExcess].Mark = Bad
		}
		if metrics.Unassigned > 0 {
			row[colUnassigned].Mark = Bad
		}
		table.Rows[i] = row
	}
	return table
}

// Regret returns the cell for a verdict's regret.
func Regret(v verdict.Verdict) Cell {
	if !v.HasRegret() {
		return Unknown()
	}
	c := Number(v.Regret)
	if !v.Known {
		c.Text = "≤"
	}
	return c
}

// A term is a glossary entry.
type term struct{ Title, Help string }

// glossary returns one entry for each distinct column title that has help text.
func glossary(tables ...[]Column) []term {
	var terms []term
	seen := map[string]bool{}
	for _, columns := range tables {
		for _, c := range columns {
			if c.Help != "" && !seen[c.Title] {
				seen[c.Title] = true
				terms = append(terms, term{output.Clean(c.Title), output.Clean(c.Help)})
			}
		}
	}
	return terms
}
