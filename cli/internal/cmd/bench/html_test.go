package bench

import (
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// HTML tables show medians and worst values like text tables, and omit unknown
// values.
func TestPageFigures(t *testing.T) {
	r := &row{totals: []bench.Total{{Excess: 1, RegretRatio: 0.5}, {Excess: 4, RegretRatio: 0.25}, {Excess: 3}}}
	for i := range figures {
		f := &figures[i]
		median, worst := r.cells(f)
		want, ok := map[string][2]output.Cell{
			"excess":       {output.Figure(3).In(output.Changed), output.Figure(4).In(output.Changed)},
			"regret_ratio": {output.Figure(25).In(output.Changed), output.Figure(50).In(output.Changed)},
		}[f.name]
		if got := [2]output.Cell{median, worst}; ok && got != want {
			t.Errorf("cells(%s) = %+v, want %+v", f.name, got, want)
		}
	}

	r.totals[2].Bound = true
	for i := range figures {
		f := &figures[i]
		median, worst := r.cells(f)
		want, ok := map[string][2]string{"excess": {"-", "-"}, "regret_ratio": {"<=25", "<=50"}}[f.name]
		if got := [2]string{median.Text, worst.Text}; ok && got != want {
			t.Errorf("with a bound, cells(%s) = %q, want %q", f.name, got, want)
		}
	}
}

// The steps in an HTML report always have metrics. They include assignments
// only if Options.Keep is set.
func TestPageCases(t *testing.T) {
	for _, keep := range []bool{true, false} {
		o := &options{html: "page.html"}
		s := &bench.Suite{Workloads: bench.Profiles()[:1], First: 3, Seeds: 2, Options: bench.Options{Keep: keep}}
		o.strategies = []string{"sticky", "range"}
		if err := o.parse(s); err != nil {
			t.Fatal(err)
		}
		b := o.newHTMLReport(s)
		var first []*bench.Result
		if err := s.Run(t.Context(), func(r *bench.Result) error {
			if r.Seed == 3 {
				first = append(first, r)
			}
			return b.add(r)
		}); err != nil {
			t.Fatal(err)
		}
		if err := b.close(); err != nil {
			t.Fatal(err)
		}
		c := &b.data.Cases[0]
		if len(b.data.Cases) != 1 || c.Name != s.Workloads[0].Name || len(c.Summary.Rows) != 2 || (len(c.Members) > 0) != keep || len(c.Events) != len(first[0].Steps) {
			t.Fatalf("keep %v: %d cases, %d members, %d events", keep, len(b.data.Cases), len(c.Members), len(c.Events))
		}
		for k, r := range first {
			for i := range r.Steps {
				if c.Series[k].Steps[i].Metrics != r.Steps[i].Metrics {
					t.Errorf("%s, step %d: other measures", r.Strategy, i)
				}
			}
		}
	}
}
