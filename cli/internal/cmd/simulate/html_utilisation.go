package simulate

import (
	"math"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/source"
)

// addUtilisation adds the members' utilisation under each strategy, if the group
// has load measurements.
func (b *htmlReport) addUtilisation(out *outcomes) {
	columns, last := utilisationColumns(out.results)
	if len(columns) == 0 {
		return
	}
	prefix := source.Prefix(out.name)
	t := page.Table{Caption: prefix + "Utilisation by measured load, in percent"}
	t.Columns = []page.Column{{Title: "Member"}}
	for _, c := range columns {
		title := strings.ToLower(c.title)
		if c.strategy != "" {
			title = c.strategy + ": " + title
		}
		t.Columns = append(t.Columns, page.Column{Title: title, Help: utilisationHelp[c.title]})
	}
	rows, _ := utilisationRows(columns, false)
	for _, r := range rows {
		cells := []page.Cell{page.Text(r.title)}
		for _, share := range r.shares {
			cells = append(cells, percentCell(share))
		}
		t.Rows = append(t.Rows, cells)
	}
	b.data.Tables = append(b.data.Tables, t)
	b.facts = append(b.facts, prefix+"Skew and regret do not measure utilisation. In all, "+
		output.MembersNeeded(last.MembersNeeded, len(last.After))+".")
	if len(last.hot) > 0 {
		b.facts = append(b.facts, prefix+output.TooHot(last.hot, false)+".")
	}
}

var utilisationHelp = map[string]string{
	"NOW":    "Utilisation with the partitions that members own in the input.",
	"BEFORE": "Utilisation after the first step.",
	"AFTER":  "Utilisation after the last step. At 100 percent, a member cannot keep up.",
}

func percentCell(share float64) page.Cell {
	if math.IsNaN(share) {
		return page.Unknown()
	}
	c := page.Number(math.RoundToEven(100 * share))
	if share >= 1 {
		c.Mark = page.Bad
	}
	return c
}
