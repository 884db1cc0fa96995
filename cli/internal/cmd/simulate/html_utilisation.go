package simulate

import (
	"github.com/assignkit/assignkit/cli/internal/output"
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
	t, _ := utilisationGrid(columns, output.FullNames(), false)
	t.Caption = prefix + "Utilisation by measured load"
	t.Legend["BEFORE"] = "utilisation after the first step"
	t.Legend["AFTER"] = "utilisation after the last step. At 100%, a member cannot keep up"
	b.data.Tables = append(b.data.Tables, *t)
	b.facts = append(b.facts, prefix+"Skew and regret do not measure utilisation. In all, "+
		output.MembersNeeded(last.MembersNeeded, len(last.After))+".")
	if len(last.hot) > 0 {
		b.facts = append(b.facts, prefix+output.TooHot(last.hot, false)+".")
	}
}
