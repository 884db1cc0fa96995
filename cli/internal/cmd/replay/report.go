package replay

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// print writes the --save, --junit and --html files, and prints the report only
// if that succeeds.
func (o *options) print(r *replayed) error {
	if o.save != "" {
		if err := output.WriteFile(o.save,
			func(w io.Writer) error { _, err := io.Copy(w, r.loaded.Anonymous.Open()); return err }); err != nil {
			return fmt.Errorf("--save: %w", err)
		}
	}
	if o.junit != "" {
		if err := r.verdicts.Write(o.junit, "assignctl replay"); err != nil {
			return err
		}
	}
	if o.html != "" {
		if err := o.writeHTML(r); err != nil {
			return err
		}
	}
	if o.format.Structured() {
		doc, err := r.document(o.doubts.All())
		if err != nil {
			return err
		}
		return output.Print(o.IO.Out, o.format, doc)
	}
	_, err := o.IO.Out.Write(o.appendReport(nil, r))
	return err
}

// appendReport formats each strategy's verdict and the totals. -o wide adds the
// steps, and more totals.
func (o *options) appendReport(dst []byte, r *replayed) []byte {
	term := o.IO.Terminal()
	wide := o.format == output.Wide
	names := output.FullNames()
	if !wide {
		names = output.ShortNames(members(&r.loaded.Scenario), term.Width)
	}

	dst = o.doubts.AppendHeadline(dst, term)
	for i, result := range r.results {
		dst = report.Summary{Result: result, Missing: r.missing[i]}.Append(dst, term)
	}

	if wide || o.full {
		steps := &report.StepTable{Results: r.results, Names: names, Titles: titles, Wide: wide, Full: o.full}
		dst = steps.Append(append(dst, '\n'), term)
	}
	if len(r.results[0].Steps) > 1 {
		dst = term.Wrap(append(dst, '\n'), output.Cell{Text: totalsTitle(r), Style: output.Bold})
		dst = sumTable(r, wide).Append(append(dst, '\n'), term)
	}
	return report.AppendCosts(dst, r.results, r.costs, names, wide, term)
}

// members returns every member id in the scenario.
func members(s *simulation.Scenario) []string {
	joined := slices.Clone(s.Group.Members)
	for _, e := range s.Events {
		change, _ := e.(simulation.Change)
		joined = append(joined, change.Join...)
	}

	ids := map[string]bool{}
	for i := range joined {
		ids[joined[i].ID] = true
	}
	return slices.Sorted(maps.Keys(ids))
}

// writeHTML writes the report requested with --html.
func (o *options) writeHTML(r *replayed) error {
	c, err := page.OfResults("", r.results, len(r.results))
	if err != nil {
		return err
	}
	c.Summary = report.SummaryTable(r.results)
	d := &page.Data{Title: "Replay", Command: o.IO.Command(), Facts: []string{source.PastNote(r.loaded.Past) + "."}}
	d.Doubts = o.doubts.Shown()
	if o.Anonymise {
		d.Command = "" // the command line would reveal file and group names
	}
	d.Add(c)
	if costs := slices.Concat(r.costs...); len(costs) > 0 {
		d.Tables = append(d.Tables, protocols.Table("Rebalance cost by protocol, over the steps after the start",
			costs))
	}
	return page.WriteFile(o.html, d)
}

// A document is the output of -o json. It contains the cost of each step but no
// assignments, which simulate --trace prints.
type document struct {
	Trace   facts    `json:"trace"`
	Results []result `json:"results"`
	Doubts  []string `json:"doubts,omitempty"`
}

// facts summarizes the trace.
type facts struct {
	Group       string    `json:"group"`
	Generations int       `json:"generations"`
	Missing     int       `json:"missing"`
	Backwards   int       `json:"backwards"`
	First       int32     `json:"first"`
	Last        int32     `json:"last"`
	From        time.Time `json:"from"`
	To          time.Time `json:"to"`
	Assignors   []string  `json:"assignors"`
}

type result struct {
	Strategy string             `json:"strategy"`
	Steps    []step             `json:"steps"`
	Total    sums               `json:"total"`
	Failed   []verdict.Document `json:"failed,omitzero"`
}

type step struct {
	Event      string           `json:"event"`
	Generation int32            `json:"generation"`
	Time       time.Time        `json:"time"`
	Metrics    strategy.Metrics `json:"metrics"`
	Rounds     int              `json:"rounds"`
	Protocols  []protocols.Cost `json:"protocols,omitempty"`
}

func (r *replayed) document(doubts []string) ([]byte, error) {
	p := r.loaded.Past
	d := document{Doubts: doubts, Trace: facts{
		Group: p.Group, Generations: p.Generations, Missing: p.Missing, Backwards: p.Backwards, First: p.First, Last: p.Last, From: p.From, To: p.To,
		Assignors: p.Assignors,
	}}
	for k, of := range r.results {
		out := result{Strategy: of.Strategy, Steps: make([]step, len(of.Steps)), Total: sum(of)}
		if r.failed[k] != nil {
			out.Failed = verdict.Documents(r.failed[k])
		}
		for i := range of.Steps {
			s, moment := &of.Steps[i], p.Moments[i]
			out.Steps[i] = step{Event: s.Event, Generation: moment.Generation, Time: moment.Time, Metrics: s.Metrics, Rounds: s.Rounds, Protocols: protocols.Documents(r.costs[k], i)}
		}
		d.Results = append(d.Results, out)
	}
	return json.Marshal(d)
}
