package simulate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/words"
)

// An htmlReport collects the cases for --html.
type htmlReport struct {
	wanted  bool
	cases   int // how many will be added; all have the same number of results
	data    page.Data
	deploys report.Deploys
	facts   []string
}

// add converts one case's results. It does not retain them.
func (b *htmlReport) add(out *outcomes) error {
	c, err := page.OfResults(out.name, out.results, b.cases*len(out.results))
	if err != nil {
		return err
	}
	sentences := out.appendVerdict(nil, output.Terminal{})
	c.Lead = strings.Split(strings.TrimSuffix(string(sentences), "\n"), "\n")
	c.Lead = append(c.Lead, out.assertionSentences()...)
	c.Notes = out.notes(output.FullNames())
	c.Summary = report.SummaryTable(out.results)
	if costs := slices.Concat(out.costs()...); len(costs) > 0 {
		caption := "Rebalance cost by protocol"
		if out.name != "" {
			caption += ": " + out.name
		}
		b.data.Tables = append(b.data.Tables, protocols.Table(caption, costs))
	}
	b.deploys = append(b.deploys, out.deployTable(source.Prefix(out.name))...)
	b.addUtilisation(out)
	b.addLags(out)
	b.addFindings(out)
	if hosts := out.hostTable(false); hosts != nil {
		b.data.Tables = append(b.data.Tables, hosts.page())
	}
	b.data.Add(c)
	return nil
}

// writeHTML writes the report requested with --html.
func (o *options) writeHTML(r *runner) error {
	d := &r.htmlReport.data
	d.Title, d.Command = "Simulation", o.IO.Command()
	if n := len(d.Cases); n > 1 {
		d.Facts = []string{words.Count(n, "case") + "."}
	}
	d.Description = r.group.Facts()
	d.Doubts = o.doubts.Shown()
	d.Advice = report.PageAdvice(r.advice)
	d.Facts = slices.Concat(d.Facts, r.htmlReport.facts, r.notes)
	r.htmlReport.deploys.AddTo(d)
	return page.WriteFile(o.html, d)
}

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
