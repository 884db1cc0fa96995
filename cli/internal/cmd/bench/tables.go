package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// tables is a [writer] that collects the totals of each run. At the end, it
// prints a row for each strategy. -o wide has a table for each group of workloads.
type tables struct {
	*options
	suite *bench.Suite
	rows  []*row

	partial bool // the suite has only some of the workloads that ran
}

// A row holds each seed's total for one workload and strategy.
type row struct {
	workload, strategy string
	totals             []bench.Total
	deploys            []simulation.DeployMoves
	missingInputs      []string
	reasons            []string // why partitions were unassigned
}

func (t *tables) result(r *bench.Result) error {
	t.add(r)
	return nil
}

func (t *tables) add(r *bench.Result) {
	last := len(t.rows) - 1
	label := t.labels.Of(r.Strategy)
	if last < 0 || t.rows[last].workload != r.Workload || t.rows[last].strategy != label {
		t.rows = append(t.rows, &row{workload: r.Workload, strategy: label})
		last++
	}
	t.rows[last].totals = append(t.rows[last].totals, r.Total)
	t.rows[last].deploys = append(t.rows[last].deploys, r.Deploys...)
	t.rows[last].missingInputs = append(t.rows[last].missingInputs, r.MissingInputs...)
	for _, reason := range r.Reasons {
		t.rows[last].reasons = append(t.rows[last].reasons, string(reason))
	}
}

// end prints the group's description, the opening sentences, the tables, the
// notes and the advice.
func (t *tables) end() error {
	if len(t.rows) == 0 {
		return nil
	}

	term := t.io.TerminalFor(t.format)
	text := t.own.described().Append(nil, term)
	text = t.doubts.AppendHeadline(text, term)
	text = term.Line(text, output.Plain, t.opening())

	// Times are comparable only within a workload.
	if t.format == output.Wide || t.time {
		text = t.appendDetails(text, term)
	} else {
		text = t.appendOverview(append(text, '\n'), term)
	}

	for _, note := range t.remarks {
		text = term.Line(append(text, '\n'), output.Plain, note)
	}
	if advice := t.advice(); advice != nil {
		text = report.AppendAdvice(append(text, '\n'), advice, term)
	}

	_, err := t.io.Out.Write(text)
	return err
}

// appendDetails writes the totals, each workload's figures, and their legend.
func (t *tables) appendDetails(text []byte, term output.Terminal) []byte {
	var grids []*output.Grid
	if len(t.suite.Workloads) > 1 {
		totals := t.summary()
		grids = append(grids, totals)
		text = append(totals.Append(append(text, '\n'), term), '\n')
		text = term.Line(text, output.Plain, summaryNote)
	}
	for _, workloads := range t.groups() {
		grid := t.groupGrid(workloads, term)
		grids = append(grids, grid)
		text = grid.Append(append(text, '\n'), term)
	}

	text = legend().Append(text, term, grids...)
	for _, note := range t.notes() {
		text = term.Line(text, output.Faint, note)
	}
	if t.format == output.Wide {
		text = t.deployTable().Append(text, term)
	}
	return text
}

// summaryOf returns a workload's summary, without what the description of the
// user's group has said.
func (t *tables) summaryOf(w *bench.Workload) string {
	if t.own == nil {
		return w.Summary
	}
	_, events, _ := strings.Cut(w.Summary, ": ")
	return events
}

// groups returns the workloads that have results, grouped by table. Those of
// the user's group share one.
func (t *tables) groups() (list [][]bench.Workload) {
	for _, w := range t.suite.Workloads {
		if !slices.ContainsFunc(t.rows, func(r *row) bool { return r.workload == w.Name }) {
			continue
		}
		i := slices.IndexFunc(list, func(g []bench.Workload) bool {
			return t.own != nil || group(g[0].Name) == group(w.Name)
		})
		if i < 0 {
			list = append(list, nil)
			i = len(list) - 1
		}
		list[i] = append(list[i], w)
	}
	return list
}

// notes explains the cells that are not plain numbers.
func (t *tables) notes() (list []string) {
	if len(t.rows[0].totals) > 1 {
		list = append(list, `Workload rows show the median over seeds; "(N)" or "worst" is the worst seed.`)
	}
	list = append(list, rangeNotes(t.suite)...)
	list = append(list, unrankedNotes(t.rows)...)
	var all []verdict.Verdict
	for _, r := range t.rows {
		for i := range r.totals {
			all = append(all, verdictOf(&r.totals[i]))
		}
	}
	return append(list, judge.Notes(all)...)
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
				if x, _ := f.own(&r.totals[i]); x != 0 {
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
		g.Heading(output.Clean(w.Name) + ": " + t.summaryOf(&w))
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

// cell returns a figure's median, in the colour of its worst value. It also
// returns that value, unless both print as the same text.
func (r *row) cell(f *figure) (c output.Cell, other string) {
	median, worst := r.cells(f)
	if worst.Text != median.Text {
		other = strings.TrimPrefix(worst.Text, unrankedMark)
	}
	return median.In(worst.Style), other
}

// deployTable has a row for each strategy and workload with a deploy.
func (t *tables) deployTable() (table report.Deploys) {
	for _, r := range t.rows {
		if len(r.deploys) == 0 {
			continue
		}
		name := fmt.Sprintf("%s: whole deploy, CloseTimeout %g s", r.workload, bench.CloseTimeout.Seconds())
		if len(r.deploys) > 1 {
			name += fmt.Sprintf(", mean of %d", len(r.deploys))
		}
		table = append(table, report.Deploy{Name: name, Strategy: r.strategy, DeployMoves: sumDeploys(r.deploys)})
	}
	return table
}

// sumDeploys adds up one or more deploys of a strategy.
func sumDeploys(list []simulation.DeployMoves) (sum simulation.DeployMoves) {
	var with simulation.RevisionMoves
	for _, d := range list {
		sum.Partitions += d.Partitions
		sum.Moves += d.Moves
		sum.Problem = cmp.Or(sum.Problem, d.Problem)
		if w := d.WithRevisions; w != nil {
			with.Moves += w.Moves
			with.CooperativeForm = w.CooperativeForm
		}
	}
	sum.PerPartition = float64(sum.Moves) / float64(sum.Partitions)
	with.PerPartition = float64(with.Moves) / float64(sum.Partitions)
	if sum.Problem == "" {
		sum.WithRevisions = &with
	}
	return sum
}

// deployColumns returns the CSV columns of a run's deploys.
func deployColumns(list []simulation.DeployMoves) (names, values []string) {
	names = []string{"deploy_partitions", "deploy_moves", "deploy_moves_with_revisions", "deploy_cooperative_form"}
	values = make([]string, len(names))
	if len(list) == 0 {
		return names, values
	}
	sum := sumDeploys(list)
	values[0], values[1] = strconv.Itoa(sum.Partitions), strconv.Itoa(sum.Moves)
	if w := sum.WithRevisions; w != nil {
		values[2], values[3] = strconv.Itoa(w.Moves), strconv.FormatBool(w.CooperativeForm)
	}
	return names, values
}
