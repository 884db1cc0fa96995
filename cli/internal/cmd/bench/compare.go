package bench

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// comparing is a [writer] that collects the totals of each run. At the end, it
// prints how the totals differ from a baseline.
type comparing struct {
	*options
	suite         *bench.Suite
	before, after *baseline
	v             verdicts
}

func (c *comparing) verdicts() *verdicts { return &c.v }

func (c *comparing) result(r *bench.Result) error {
	c.after.add(key{r.Workload, r.Strategy}, r.Seed, r.Total)
	return nil
}

// A difference is a metric that changed for one workload and strategy.
type difference struct {
	Workload string  `json:"workload"`
	Strategy string  `json:"strategy"`
	Figure   string  `json:"figure"`
	Before   float64 `json:"before"` // median over the seeds that both results share
	Now      float64 `json:"now"`
	Seeds    int     `json:"seeds"`
	Changed  int     `json:"changed"`     // number of seeds for which the figure changed
	P        float64 `json:"p,omitempty"` // p-value, for time and memory
	Verdict  verdict `json:"verdict"`

	figure *figure
}

// A verdict classifies a difference.
type verdict string

const (
	better verdict = "better"
	worse  verdict = "worse"
	mixed  verdict = "mixed"   // better with some seeds, worse with others
	other  verdict = "differs" // the metric changed, but has no better or worse direction
)

// contrast is the comparison of two baselines.
type contrast struct {
	differences    []difference
	runs           int   // number of runs that both baselines contain
	missing, added []key // keys found only in the old results, and only in the new results
	apart          []key // keys found in both sets of results, but with no seed in common
}

func compare(before, after *baseline) *contrast {
	c := &contrast{}
	for _, k := range after.order {
		if before.runs[k] == nil {
			c.added = append(c.added, k)
			continue
		}
		seeds := after.seeds(before, k)
		if len(seeds) == 0 {
			c.apart = append(c.apart, k)
			continue
		}
		c.runs += len(seeds)
		for _, d := range differences(before.totals(k, seeds), after.totals(k, seeds)) {
			d.Workload, d.Strategy = k.workload, k.strategy
			c.differences = append(c.differences, d)
		}
	}
	for _, k := range before.order {
		if after.runs[k] == nil {
			c.missing = append(c.missing, k)
		}
	}
	return c
}

// compare compares a metric's old and new values for the same seeds, and
// returns nil if they do not differ. It reports any change in a deterministic
// metric. A change in time or memory must be statistically significant.
func (f *figure) compare(was, is []float64) *difference {
	d := &difference{Figure: f.name, Before: median(was), Now: median(is), Seeds: len(was), Verdict: other, figure: f}
	ups, downs := 0, 0
	for i := range was {
		switch {
		case is[i] > was[i]:
			ups++
		case is[i] < was[i]:
			downs++
		}
	}
	d.Changed = ups + downs
	if f.kind == cost {
		// A median of 0 means that the metric was not measured.
		d.P = mannWhitney(was, is)
		if d.P >= alpha || d.Before == 0 || d.Now == 0 {
			return nil
		}
		ups, downs = 0, 1
		if d.Now > d.Before {
			ups, downs = 1, 0
		}
	}
	switch {
	case d.Changed == 0:
		return nil
	case !f.lower && !f.higher:
	case ups > 0 && downs > 0:
		d.Verdict = mixed
	case ups > 0 == f.higher:
		d.Verdict = better
	default:
		d.Verdict = worse
	}
	return d
}

func (c *comparing) end() error {
	result := compare(c.before, c.after)
	// After an interrupt, do not report the unfinished runs as missing.
	if len(c.after.order) < len(c.suite.Workloads)*len(c.suite.Strategies) {
		result.missing = nil
	}
	if c.format == output.JSON {
		for i := range result.differences {
			if err := writeLine(c.io.Out, &result.differences[i]); err != nil {
				return err
			}
		}
	} else if _, err := c.io.Out.Write(c.report(result)); err != nil {
		return err
	}
	if c.failWorse {
		return result.err(c.before.name)
	}
	return nil
}

// err returns an error if any figure other than time and memory got worse.
func (c *contrast) err(name string) error {
	var told []string
	n := 0
	for i := range c.differences {
		d := &c.differences[i]
		if d.figure.kind == cost || d.Verdict != worse && d.Verdict != mixed {
			continue
		}
		n++
		if n <= maxTold {
			told = append(told, fmt.Sprintf("%s: %s: %s changed from %s to %s", d.Workload, d.Strategy, d.Figure,
				d.figure.format(d.Before), d.figure.format(d.Now)))
		}
	}
	if n == 0 {
		return nil
	}
	if n > maxTold {
		told = append(told, fmt.Sprintf("and %d more", n-maxTold))
	}
	return cmdutil.Assertion("%s than in %s:\n  %s",
		output.Count(n, "figure")+map[bool]string{true: " is worse", false: " are worse"}[n == 1],
		name, strings.Join(told, "\n  "))
}

// report formats the differences as text.
func (c *comparing) report(r *contrast) (dst []byte) {
	term := c.term()
	say := func(format string, args ...any) {
		dst = append(term.Wrap(dst, output.Cell{Text: fmt.Sprintf(format, args...)}), '\n')
	}
	counts := map[verdict]int{}
	g := &output.Grid{Columns: []output.Column{
		{Title: "STRATEGY"}, {Title: "FIGURE"}, {Title: "BEFORE", Right: true}, {Title: "NOW", Right: true}, {Title: "CHANGE", Right: true}, {Title: "VERDICT"},
	}}
	g.Legend = output.Legend{"FIGURE": "the metric that differs; bench --help defines each one"}
	at := ""
	for i := range r.differences {
		d := &r.differences[i]
		counts[d.Verdict]++
		if d.Workload != at {
			at = d.Workload
			g.Heading(output.Clean(at))
		}
		g.Row(d.cells()...)
	}
	name := output.Clean(c.before.name)
	if len(r.differences) == 0 {
		say("no differences from %s in %s", name, output.Count(r.runs, "run"))
	} else {
		dst = append(g.Append(dst, term), '\n')
		var parts []string
		for _, v := range []verdict{better, worse, mixed, other} {
			if n := counts[v]; n > 0 {
				parts = append(parts, fmt.Sprintf("%d %s", n,
					map[bool]string{true: "changed (neither better nor worse)", false: string(v)}[v == other]))
			}
		}
		say("compared with %s in %s: %s", name, output.Count(r.runs, "run"), strings.Join(parts, ", "))
	}
	for _, x := range []struct {
		text string
		list []key
	}{{"only in " + name, r.missing}, {"not in " + name, r.added}, {"run with different seeds in " + name, r.apart}} {
		if len(x.list) > 0 {
			say("%s: %s", x.text, keys(x.list))
		}
	}
	return dst
}

// keys formats the first few keys.
func keys(list []key) string {
	const shown = 5
	var parts []string
	for _, k := range list[:min(len(list), shown)] {
		parts = append(parts, output.Clean(k.workload)+" under "+output.Clean(k.strategy))
	}
	if n := len(list) - shown; n > 0 {
		parts = append(parts, fmt.Sprintf("%d more", n))
	}
	return strings.Join(parts, ", ")
}

func (d *difference) cells() []output.Cell {
	style := map[verdict]output.Style{better: output.Good, worse: output.Bad, mixed: output.Changed, other: output.Changed}[d.Verdict]
	change := ""
	if d.Before != 0 {
		change = fmt.Sprintf("%+.1f %%", 100*(d.Now-d.Before)/d.Before)
	}
	how := fmt.Sprintf(", %d of %s", d.Changed, output.Count(d.Seeds, "seed"))
	if d.figure.kind == cost {
		how = fmt.Sprintf(", p=%.3f", d.P)
	}
	title := strings.ToLower(d.figure.title)
	return []output.Cell{
		{Text: "  " + output.Clean(d.Strategy)}, {Text: title}, {Text: d.figure.format(d.Before)}, {Text: d.figure.format(d.Now)},
		{Text: change}, {Text: string(d.Verdict) + how, Style: style},
	}
}
