package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/group/workload"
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
		TooHot: map[string][]int32{},
	}
	var hot []strategy.TopicPartition
	for _, i := range slices.Sorted(slices.Values(model.TooHot())) {
		hot, l.Advice = append(hot, t.Name(i)), workload.HotAdvice
	}
	l.hot = strategy.ByTopic(hot)
	for _, tp := range l.hot {
		l.TooHot[tp.Topic] = tp.Partitions
	}
	if t, model = source.Measured(start.Group); model == nil {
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

// appendUtilisation writes the members' utilisation under each strategy, if the
// group has load measurements.
func (o *options) appendUtilisation(dst []byte, results []*simulation.Result, names *output.Names) []byte {
	g := &output.Grid{Columns: []output.Column{{Title: "MEMBER"}}, Legend: output.Legend{
		"NOW": "with the partitions that members own in the input, before any rebalance",
	}}
	var columns []utilisations
	add := func(title, group string, u utilisations) {
		if len(u) > 0 {
			g.Columns, columns = append(g.Columns, output.Column{Title: title, Right: true, Group: group}),
				append(columns, u)
		}
	}
	var last *measuredLoad
	for _, r := range results {
		l, group := measureLoad(r), ""
		if l == nil {
			continue
		}
		if last == nil {
			add("NOW", "", l.Now)
		}
		if last = l; len(results) > 1 {
			group = output.Clean(r.Strategy)
		}
		add("BEFORE", group, l.Before)
		add("AFTER", group, l.After)
	}
	if len(columns) == 0 {
		return dst
	}
	utilisationRows(g, columns, names, o.full)
	term := o.term()
	say := func(text string, style output.Style) {
		dst = append(term.Wrap(dst, output.Cell{Text: text, Style: style}), '\n')
	}
	dst = append(dst, '\n')
	say("utilisation by measured load, which skew and regret above do not measure:", output.Bold)
	dst = append(g.Append(dst, term), '\n')
	say(output.MembersNeeded(last.MembersNeeded, len(last.After)), output.Plain)
	if len(last.hot) > 0 {
		say(output.TooHot(last.hot, o.full), output.Bad)
	}
	return dst
}

// utilisationRows adds a row for each member, or a summary of a large group.
func utilisationRows(g *output.Grid, columns []utilisations, names *output.Names, full bool) {
	all := utilisations{}
	for _, u := range columns {
		maps.Copy(all, u)
	}
	row := func(title string, cell func(utilisations) output.Cell) {
		cells := []output.Cell{{Text: title}}
		for _, u := range columns {
			cells = append(cells, cell(u))
		}
		g.Row(cells...)
	}
	if full || len(all) <= report.MaxRows {
		for _, id := range slices.SortedFunc(maps.Keys(all), output.CompareNames) {
			row(names.Show(id), func(u utilisations) output.Cell {
				if n, ok := u[id]; ok {
					return output.Utilisation(n)
				}
				return output.Cell{Text: "-", Style: output.Faint}
			})
		}
		return
	}
	for i, title := range []string{"highest", "median", "lowest"} {
		row(title, func(u utilisations) output.Cell {
			sorted := slices.SortedFunc(maps.Values(u), func(a, b float64) int { return cmp.Compare(b, a) })
			return output.Utilisation(sorted[i*(len(sorted)-1)/2])
		})
	}
	row("at 100% or more", func(u utilisations) output.Cell {
		keepsUp := func(n float64) bool { return n < 1 }
		return membersCell(len(slices.DeleteFunc(slices.Collect(maps.Values(u)), keepsUp)))
	})
	g.Heading(fmt.Sprintf("--full shows all %d members", len(all)))
}

// noteWhatIf warns that --what-if ignores utilisation.
func (r *runner) noteWhatIf(s *source.Case) {
	g := &s.Scenario.Group
	if _, model := source.Measured(g); model != nil {
		r.note("--what-if does not compare utilisation, but --join N does. In all, " +
			output.MembersNeeded(model.MembersNeeded(), len(g.Members)) + ".")
	}
}
