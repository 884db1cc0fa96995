package simulate

import (
	"fmt"
	"io"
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
	if err := output.WriteFile(o.html, func(w io.Writer) error { return page.Write(w, d) }); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}
