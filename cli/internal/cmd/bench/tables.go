package bench

import (
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
)

// tables is a [writer] that collects the totals of each run. At the end, it
// prints a summary by strategy, and a table for each group of workloads.
type tables struct {
	*options
	suite *bench.Suite
	rows  []*row
	v     verdicts
}

// A row holds each seed's total for one workload and strategy.
type row struct {
	workload, strategy string
	totals             []bench.Total
}

func (t *tables) result(r *bench.Result) error {
	last := len(t.rows) - 1
	if last < 0 || t.rows[last].workload != r.Workload || t.rows[last].strategy != r.Strategy {
		t.rows = append(t.rows, &row{workload: r.Workload, strategy: r.Strategy})
		last++
	}
	t.rows[last].totals = append(t.rows[last].totals, r.Total)
	return nil
}

func (t *tables) verdicts() *verdicts { return &t.v }

func (t *tables) end() error {
	if len(t.rows) == 0 {
		return nil
	}
	term := t.term()
	var grids []*output.Grid
	if len(t.suite.Workloads) > 1 {
		grids = append(grids, t.summary())
	}
	for _, workloads := range t.groups() {
		grids = append(grids, t.groupGrid(workloads, term))
	}
	var text []byte
	for i, g := range grids {
		if i > 0 {
			text = append(text, '\n')
		}
		text = g.Append(text, term)
	}
	text = legend().Append(text, term, grids...)
	for _, note := range t.notes() {
		text = append(term.Wrap(text, output.Cell{Text: note, Style: output.Faint}), '\n')
	}
	_, err := t.io.Out.Write(text)
	return err
}

// groups returns the workloads that have results, grouped by table.
func (t *tables) groups() (list [][]bench.Workload) {
	for _, w := range t.suite.Workloads {
		if !slices.ContainsFunc(t.rows, func(r *row) bool { return r.workload == w.Name }) {
			continue
		}
		i := slices.IndexFunc(list, func(g []bench.Workload) bool { return group(g[0].Name) == group(w.Name) })
		if i < 0 {
			list = append(list, nil)
			i = len(list) - 1
		}
		list[i] = append(list[i], w)
	}
	return list
}

// A sum totals all runs of one strategy.
type sum struct {
	bench.Total
	strategy           string
	runs, even, frugal int // counts of all runs, optimally balanced runs, and runs without excess moves
}

func (t *tables) sums() []sum {
	var list []sum
	for _, s := range t.suite.Strategies {
		all := sum{strategy: s.Spec}
		for _, r := range t.rows {
			if r.strategy != s.Spec {
				continue
			}
			for i := range r.totals {
				x := &r.totals[i]
				all.runs++
				if x.Regret == 0 {
					all.even++
				}
				if x.Excess == 0 {
					all.frugal++
				}
				all.Voluntary, all.Excess = all.Voluntary+x.Voluntary, all.Excess+x.Excess
				all.Rounds, all.Disturbed = all.Rounds+x.Rounds, all.Disturbed+x.Disturbed
			}
		}
		if all.runs > 0 { // an interrupt may leave a strategy without runs
			list = append(list, all)
		}
	}
	return list
}

// summary returns a table with each strategy's totals over all runs.
func (t *tables) summary() *output.Grid {
	g := &output.Grid{Columns: []output.Column{
		{Title: "STRATEGY"}, {Title: "RUNS", Right: true}, {Title: "EVEN", Right: true}, {Title: "NO EXCESS", Right: true},
		{Title: "VOLUNTARY", Right: true}, {Title: "EXCESS", Right: true}, {Title: "ROUNDS", Right: true}, {Title: "DISTURBED", Right: true},
	}}
	for _, s := range t.sums() {
		cells := []output.Cell{{Text: output.Clean(s.strategy)}, {Text: strconv.Itoa(s.runs)}, ofRuns(s.even, s.runs), ofRuns(s.frugal, s.runs)}
		for _, n := range []int{s.Voluntary, s.Excess, s.Rounds, s.Disturbed} {
			cells = append(cells, output.Cell{Text: strconv.Itoa(n)})
		}
		g.Row(cells...)
	}
	return g
}

func ofRuns(n, of int) output.Cell {
	c := output.Cell{Text: strconv.Itoa(n)}
	if n == of && of > 0 {
		c.Style = output.Good
	}
	return c
}

// notes explains the cells that are not plain numbers.
func (t *tables) notes() (list []string) {
	if len(t.rows[0].totals) > 1 {
		list = append(list, `Workload rows show the median over seeds; "(N)" or "worst" is the worst seed.`)
	}
	for _, r := range t.rows {
		if slices.ContainsFunc(r.totals, func(x bench.Total) bool { return x.Bound }) {
			return append(list, report.BoundNote)
		}
	}
	return list
}

// groupGrid returns the table for a group of workloads. If the table is too
// wide, the worst values move to their own row below the medians.
func (t *tables) groupGrid(workloads []bench.Workload, term output.Terminal) *output.Grid {
	shown := t.shown(workloads)
	g := t.grid(workloads, shown, false)
	if term.Width > 0 && g.Width() > term.Width {
		g = t.grid(workloads, shown, true)
	}
	return g
}

// shown returns the figures to include in a table.
func (t *tables) shown(workloads []bench.Workload) (list []*figure) {
	for i := range figures {
		f := &figures[i]
		switch {
		case f.kind == cost && !t.time:
		case f.kind == nonzero && t.absent(f, workloads):
		case f.kind == wide && (t.format != output.Wide || t.absent(f, workloads)):
		default:
			list = append(list, f)
		}
	}
	return list
}

// absent reports whether a figure is 0 in every run of the workloads.
func (t *tables) absent(f *figure, workloads []bench.Workload) bool {
	for _, w := range workloads {
		for _, r := range t.of(w.Name) {
			for i := range r.totals {
				if f.of(&r.totals[i]) != 0 {
					return false
				}
			}
		}
	}
	return true
}

// of returns the rows of a workload.
func (t *tables) of(workload string) []*row {
	from := slices.IndexFunc(t.rows, func(r *row) bool { return r.workload == workload })
	to := from
	for to < len(t.rows) && t.rows[to].workload == workload {
		to++
	}
	return t.rows[from:to]
}

func (t *tables) grid(workloads []bench.Workload, shown []*figure, below bool) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}}
	for _, f := range shown {
		g.Columns = append(g.Columns, output.Column{Title: f.title, Right: true})
	}
	for _, w := range workloads {
		g.Heading(output.Clean(w.Name) + ": " + w.Summary)
		for _, r := range t.of(w.Name) {
			cells := []output.Cell{{Text: "  " + output.Clean(r.strategy)}}
			worst := []output.Cell{{Text: "    worst"}}
			differs := false
			for _, f := range shown {
				c, other := r.cell(f)
				differs = differs || other != ""
				switch {
				case !below && other != "":
					c.Text += " (" + other + ")"
				case other == "":
					other = c.Text
				}
				cells, worst = append(cells, c), append(worst, output.Cell{Text: other, Style: c.Style})
			}
			g.Row(cells...)
			if below && differs {
				g.Row(worst...)
			}
		}
	}
	return g
}

// cell formats a metric's median. It also returns the worst value, unless both
// print as the same text.
func (r *row) cell(f *figure) (c output.Cell, worst string) {
	middle, x, bound := r.sum(f)
	c.Text, worst = f.format(middle), f.format(x)
	switch f.name {
	case "regret", "regret_ratio", "excess":
		if c.Style = output.Changed; x == 0 {
			c.Style = output.Good
		}
	case "unassigned", "misplaced", "stopped":
		if x > 0 {
			c.Style = output.Bad
		}
	}
	if bound {
		switch f.name {
		case "regret", "regret_ratio":
			if x > 0 {
				c.Text, worst = "<="+c.Text, "<="+worst
			}
		case "excess", "voluntary_minimum": // these figures are unknown without the exact optimum
			return output.Cell{Text: "-", Style: output.Faint}, ""
		}
	}
	if worst == c.Text {
		worst = ""
	}
	return c, worst
}

// sum returns a metric's median and worst value over the seeds. The last result
// is true if the exact optimum is unknown for at least one seed.
func (r *row) sum(f *figure) (middle, worst float64, bound bool) {
	list := make([]float64, len(r.totals))
	for i := range r.totals {
		list[i] = f.of(&r.totals[i])
		bound = bound || r.totals[i].Bound
	}
	return median(list), f.worst(list), bound
}
