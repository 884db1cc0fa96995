package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// utilisations maps member IDs to their utilisation at one moment.
type utilisations map[string]float64

// A measuredLoad is the JSON form of a result's utilisation, as computed from
// load signals.
type measuredLoad struct {
	Now utilisations `json:"now,omitempty"` // utilisation with the assignment given in the input
	// utilisation after step 0; set only if more steps follow
	Before        utilisations       `json:"before,omitempty"`
	After         utilisations       `json:"after"`
	MembersNeeded float64            `json:"members_needed"`
	TooHot        map[string][]int32 `json:"too_hot"`
	Advice        string             `json:"advice,omitempty"`

	hot []strategy.TopicPartitions
}

// measureLoad computes a result's utilisation. It returns nil if the group has
// no load measurements in the last step.
func measureLoad(r *simulation.Result) *measuredLoad {
	start, last := &r.Steps[0], report.LastStep(r)
	t, model := source.Measured(last.Group)
	if model == nil {
		return nil
	}
	l := &measuredLoad{
		After: utilisationOf(t, model, t.Owners(&last.Assignment)), MembersNeeded: model.MembersNeeded(),
	}
	var hot []strategy.TopicPartition
	for _, i := range slices.Sorted(slices.Values(model.TooHot())) {
		hot, l.Advice = append(hot, t.Name(i)), workload.HotAdvice
	}
	l.hot = strategy.ByTopic(hot)
	l.TooHot = partitionlist.ToMap(l.hot)
	t, model = source.Measured(start.Group)
	if model == nil {
		return l
	}
	if slices.ContainsFunc(t.Keepers(), func(m int32) bool { return m >= 0 }) {
		l.Now = utilisationOf(t, model, t.Keepers())
	}
	if len(r.Steps) > 1 {
		l.Before = utilisationOf(t, model, t.Owners(&start.Assignment))
	}
	return l
}

func utilisationOf(t *strategy.Table, model *workload.Model, owner []int32) utilisations {
	byID := utilisations{}
	for m, n := range model.Utilisation(owner) {
		byID[t.Group.Members[m].ID] = n
	}
	return byID
}

// A utilisationColumn holds the utilisations at one moment.
type utilisationColumn struct {
	title    string
	strategy string // "" if there is no other to tell it from
	of       utilisations
}

// utilisationColumns returns the columns of all results, and the last result's
// load. It returns none if the group has no load measurements.
func utilisationColumns(results []*simulation.Result) (columns []utilisationColumn, last *measuredLoad) {
	add := func(title, spec string, u utilisations) {
		if len(u) > 0 {
			columns = append(columns, utilisationColumn{title, spec, u})
		}
	}
	for _, r := range results {
		l, spec := measureLoad(r), ""
		if l == nil {
			continue
		}
		if last == nil {
			add("NOW", "", l.Now)
		}
		last = l
		if len(results) > 1 {
			spec = output.Clean(r.Strategy)
		}
		add("BEFORE", spec, l.Before)
		add("AFTER", spec, l.After)
	}
	return columns, last
}

// A utilisationRow has a value for each column, or NaN for an absent member.
type utilisationRow struct {
	title  string // a member id, or the name of a statistic
	shares []float64
}

// utilisationRows returns a row for each member. For a large group it returns a
// summary, and the number of members that this stands for.
func utilisationRows(columns []utilisationColumn, full bool) (rows []utilisationRow, summarised int) {
	all := utilisations{}
	for _, c := range columns {
		maps.Copy(all, c.of)
	}
	add := func(title string, share func(utilisations) float64) {
		row := utilisationRow{title: title}
		for _, c := range columns {
			row.shares = append(row.shares, share(c.of))
		}
		rows = append(rows, row)
	}
	if full || len(all) <= report.MaxRows {
		for _, id := range slices.SortedFunc(maps.Keys(all), words.CompareNatural) {
			add(id, func(u utilisations) float64 {
				if n, ok := u[id]; ok {
					return n
				}
				return math.NaN()
			})
		}
		return rows, 0
	}
	for i, title := range []string{"highest", "median", "lowest"} {
		add(title, func(u utilisations) float64 {
			sorted := slices.SortedFunc(maps.Values(u), func(a, b float64) int { return cmp.Compare(b, a) })
			return sorted[i*(len(sorted)-1)/2]
		})
	}
	return rows, len(all)
}

// appendUtilisation says what the measured load needs, if the group has any.
// -o wide adds the members' utilisation under each strategy.
func (o *options) appendUtilisation(dst []byte, results []*simulation.Result, names *output.Names) []byte {
	columns, last := utilisationColumns(results)
	if len(columns) == 0 {
		return dst
	}
	term := o.IO.Terminal()
	dst = append(dst, '\n')
	if o.format == output.Wide {
		grid, summarised := utilisationGrid(columns, names, o.full)
		grid.Caption = "utilisation by measured load, which skew and regret above do not measure"
		if summarised > 0 {
			grid.Heading(fmt.Sprintf("--full shows all %d members", summarised))
		}
		dst = append(grid.Append(dst, term), '\n')
	}
	dst = term.Line(dst, output.Plain, output.MembersNeeded(last.MembersNeeded, len(last.After)))
	if len(last.hot) > 0 {
		dst = term.Line(dst, output.Bad, output.TooHot(last.hot, o.full))
	}
	return dst
}

// utilisationGrid returns a row for each member, or statistics for a large
// group. It also returns the number of members that those stand for.
func utilisationGrid(columns []utilisationColumn, names *output.Names, full bool) (*output.Grid, int) {
	grid := &output.Grid{Columns: []output.Column{{Title: "MEMBER"}}, Legend: output.Legend{
		"NOW": "with the partitions that members own in the input, before any rebalance",
	}}
	for _, c := range columns {
		grid.Columns = append(grid.Columns, output.Column{Title: c.title, Right: true, Group: c.strategy})
	}

	rows, summarised := utilisationRows(columns, full)
	for _, row := range rows {
		cells := []output.Cell{{Text: row.title}}
		if summarised == 0 {
			cells[0].Text = names.Show(row.title)
		}
		for _, share := range row.shares {
			// NaN stands for a member that is not in the group at that moment.
			cell := output.Unknown()
			if !math.IsNaN(share) {
				cell = output.Utilisation(share)
			}
			cells = append(cells, cell)
		}
		grid.Row(cells...)
	}
	if summarised == 0 {
		return grid, 0
	}

	// The statistics do not show how many members cannot keep up.
	cells := []output.Cell{{Text: "at 100% or more"}}
	keepsUp := func(n float64) bool { return n < 1 }
	for _, c := range columns {
		overloaded := slices.DeleteFunc(slices.Collect(maps.Values(c.of)), keepsUp)
		cells = append(cells, membersCell(len(overloaded)))
	}
	grid.Row(cells...)
	return grid, summarised
}

// noteWhatIf warns that --what-if ignores utilisation.
func (r *runner) noteWhatIf(s *source.Case) {
	g := &s.Scenario.Group
	if _, model := source.Measured(g); model != nil {
		r.note("--what-if does not compare utilisation, but --join N does. In all, " +
			output.MembersNeeded(model.MembersNeeded(), len(g.Members)) + ".")
	}
}
