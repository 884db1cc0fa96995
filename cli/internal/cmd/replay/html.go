package replay

import (
	"fmt"
	"io"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
)

// writeHTML writes the report requested with --html.
func (o *options) writeHTML(r *replayed) error {
	c, err := page.OfResults("", r.results, len(r.results))
	if err != nil {
		return err
	}
	c.Summary = report.SummaryTable(r.results)
	d := &page.Data{Title: "Replay", Command: o.IO.Command(), Facts: []string{o.Note(r.loaded.Past) + "."}}
	d.Doubts = o.doubts.Shown()
	if o.Anonymise {
		d.Command = "" // the command line would reveal file and group names
	}
	d.Add(c)
	if costs := slices.Concat(r.costs...); len(costs) > 0 {
		d.Tables = append(d.Tables, protocols.Table("Rebalance cost by protocol, over the steps after the start",
			costs))
	}
	if err := output.WriteFile(o.html, func(w io.Writer) error { return page.Write(w, d) }); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}
