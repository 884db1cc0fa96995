package bench

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
)

// An htmlReport collects the data for the --html report. It keeps the totals of
// every run, but per-step results only for the first seed.
type htmlReport struct {
	tables
	data  page.Data
	first []*bench.Result // the current workload's results for the first seed
}

// newHTMLReport returns nil if --html is not set.
func (o *options) newHTMLReport(s *bench.Suite) *htmlReport {
	if o.html == "" {
		return nil
	}
	return &htmlReport{options: o, suite: s}
}

// add adds a result. Results arrive grouped by workload.
func (h *htmlReport) add(r *bench.Result) error {
	if h == nil {
		return nil
	}
	if len(h.first) > 0 && h.first[0].Workload != r.Workload {
		if err := h.close(); err != nil {
			return err
		}
	}
	if r.Seed == h.suite.First {
		h.first = append(h.first, r)
	}
	return h.result(r)
}

// close adds the current workload to the page.
func (h *htmlReport) close() error {
	name := h.first[0].Workload
	c, err := caseOf(h.first, len(h.suite.Workloads)*len(h.suite.Strategies))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for i := range c.Series {
		c.Series[i].Name = h.labels.Of(c.Series[i].Name)
	}
	c.Summary = h.ofSeeds(name)
	h.data.Add(c)
	h.first = nil
	return nil
}

// caseOf converts one workload's results to a section of the HTML report. The
// section shows each step's assignment if the results include assignments. For
// total, see [page.OfResults].
func caseOf(results []*bench.Result, total int) (section page.Case, err error) {
	var kept []*simulation.Result
	for _, r := range results {
		if r.Simulation != nil {
			kept = append(kept, r.Simulation)
		}
	}

	if len(kept) == len(results) {
		section, err = page.OfResults("", kept, total)
		if err != nil {
			return section, err
		}
		section.Events = nil // they are rebuilt below, with the assignor of each step
	} else {
		for _, r := range results {
			series := page.Series{Name: r.Strategy, Steps: make([]page.Step, len(r.Steps))}
			for i := range r.Steps {
				step := &r.Steps[i]
				series.Steps[i] = page.Step{Metrics: step.Metrics, Rounds: step.Rounds, Intended: step.Intended}
			}
			section.Series = append(section.Series, series)
		}
	}

	section.Name = results[0].Workload
	for i := range results[0].Steps {
		step := &results[0].Steps[i]
		event := step.Event
		if step.By != "" {
			event += " (assigned by " + step.By + ")"
		}
		section.Events = append(section.Events, event)
	}
	return section, nil
}

func (h *htmlReport) write() error {
	if h == nil {
		return nil
	}
	if len(h.first) > 0 {
		if err := h.close(); err != nil {
			return err
		}
	}
	h.data.Title, h.data.Command = "Strategy benchmark", h.io.Command()
	h.data.Doubts = h.doubts.Shown()
	h.data.Description = h.own.described().Facts()
	h.data.Verdict = h.opening()
	h.data.Advice = report.PageAdvice(h.advice())
	h.data.Facts = slices.Concat([]string{h.facts()}, rangeNotes(h.suite), h.remarks)
	if len(h.suite.Workloads) > 1 {
		h.data.Tables = []output.Grid{h.ofAll()}
	}
	h.deployTable().AddTo(&h.data)
	return page.WriteFile(h.html, &h.data)
}

// facts describes the number of workloads and the seeds.
func (h *htmlReport) facts() string {
	text := words.Count(len(h.suite.Workloads), "workload")
	if h.suite.Seeds <= 1 {
		return fmt.Sprintf("%s, generated from seed %d.", text, h.suite.First)
	}
	return fmt.Sprintf("%s, generated from seeds %d to %d. Tables show the median and the worst seed. Charts show "+
		"the steps for seed %[2]d.",
		text, h.suite.First, h.suite.First+uint64(h.suite.Seeds)-1)
}

// ofAll returns the table that summarizes all workloads.
func (h *htmlReport) ofAll() output.Grid {
	table := h.summary()
	table.Caption = "All workloads and seeds"
	table.Legend = legend()
	table.Notes = unrankedNotes(h.rows)
	return *table
}

// ofSeeds summarizes a workload with each figure's median and, if different,
// its worst value.
func (h *htmlReport) ofSeeds(workload string) output.Grid {
	rows := h.of(workload)
	table := output.Grid{Caption: workload, Columns: []output.Column{{Title: "STRATEGY"}}, Notes: unrankedNotes(rows)}
	for _, w := range h.suite.Workloads {
		if w.Name == workload {
			table.Caption = h.summaryOf(&w)
		}
	}
	for _, r := range rows {
		table.Row(output.Cell{Text: r.strategy})
	}

	for _, f := range h.shown([]bench.Workload{{Name: workload}}) {
		medians, worsts := make([]output.Cell, len(rows)), make([]output.Cell, len(rows))
		for i, r := range rows {
			medians[i], worsts[i] = r.cells(f)
		}
		table.AddFigures(f.title, f.help, func(i int) output.Cell { return medians[i] })
		if !slices.Equal(medians, worsts) {
			table.AddFigures(f.title+" AT WORST", "", func(i int) output.Cell { return worsts[i] })
		}
	}
	return table
}
