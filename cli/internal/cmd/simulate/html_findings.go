package simulate

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/words"
)

// assertionSentences gives the verdict of the assertions on each checked result.
func (c *outcomes) assertionSentences() (sentences []string) {
	for i, f := range c.findings {
		spec := c.results[i].Strategy
		switch {
		case f.failed.Reported == nil:
		case len(f.failed.Reported) == 0:
			sentences = append(sentences, "With "+spec+", all assertions hold.")
		default:
			checks := words.Count(len(f.failed.Reported), "check")
			first := &f.failed.Reported[0]
			sentences = append(sentences, fmt.Sprintf("With %s, %s failed, first in %s", spec, checks, first))
		}
	}
	return sentences
}

// addFindings adds the failed assertions, and the answer to --explain.
func (b *htmlReport) addFindings(out *outcomes) {
	prefix := source.Prefix(out.name)
	failed := output.Grid{Caption: prefix + "Failed assertions"}
	failed.Columns = []output.Column{{Title: "STRATEGY"}, {Title: "FAILURE"}}
	for i, f := range out.findings {
		spec := out.results[i].Strategy
		for k := range f.failed.Reported {
			failed.Row(output.Cell{Text: spec}, output.Cell{Text: f.failed.Reported[k].String()})
		}
		if f.explained != nil {
			b.facts = append(b.facts, prefix+"With "+spec+", "+f.explained.Why)
		}
	}

	if failed.Rows != nil {
		b.data.Details = append(b.data.Details, failed)
	}
}

// addLags adds the lags of a real group's members, which the page's loads ignore.
func (b *htmlReport) addLags(out *outcomes) {
	if !out.lag {
		return
	}

	t := output.Grid{Caption: "Lag per member at the end", Columns: []output.Column{{Title: "STRATEGY"}}}
	var lags [][]float64
	for _, r := range out.results {
		if totals := report.LagsOf(r.Steps[0].Group).Totals(&report.LastStep(r).Assignment); totals != nil {
			t.Row(output.Cell{Text: r.Strategy})
			lags = append(lags, totals)
		}
	}

	t.AddFigures("HIGHEST LAG", "the highest total lag of a member, by the lags in the input",
		func(i int) output.Cell { return output.Figure(slices.Max(lags[i])) })
	t.AddFigures("LOWEST LAG", "the lowest total lag of a member",
		func(i int) output.Cell { return output.Figure(slices.Min(lags[i])) })
	b.data.Tables = append(b.data.Tables, t)
}
