package bench

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/words"
)

// print writes the comparison. Each line of JSON is a difference, and programs
// rely on that. So only --strict adds a line with the doubts.
func (c *comparing) print(r *contrast, complete bool) error {
	if c.format != output.JSON {
		_, err := c.io.Out.Write(c.report(r, complete))
		return err
	}
	for i := range r.differences {
		if err := output.PrintValue(c.io.Out, output.JSON, &r.differences[i]); err != nil {
			return err
		}
	}
	if len(r.missing) > 0 {
		fmt.Fprintf(c.io.Err, "%s: only in %s: %s\n", c.io.Name, output.Clean(c.before.name), keys(r.missing))
	}
	if r.unrecorded {
		source.Say(c.io, c.io.Name+": "+c.unrecordedNote())
	}
	if doubts := c.doubts.All(); doubts != nil && c.doubts.Strict() {
		return output.PrintValue(c.io.Out, output.JSON, map[string][]string{"doubts": doubts})
	}
	return nil
}

// report formats the differences as text.
func (c *comparing) report(result *contrast, complete bool) (dst []byte) {
	term := c.io.TerminalFor(c.format)
	dst = c.own.described().Append(dst, term)
	dst = c.doubts.AppendHeadline(dst, term)
	say := func(format string, args ...any) {
		dst = term.Line(dst, output.Plain, fmt.Sprintf(format, args...))
	}

	counts := map[trend]int{}
	grid := &output.Grid{Columns: []output.Column{
		{Title: "STRATEGY"}, {Title: "FIGURE"}, {Title: "BEFORE", Right: true}, {Title: "NOW", Right: true},
		{Title: "CHANGE", Right: true}, {Title: "VERDICT"},
	}}
	grid.Legend = output.Legend{"FIGURE": "the metric that differs; 'help bench' defines each one"}
	workload := ""
	for i := range result.differences {
		diff := &result.differences[i]
		counts[diff.Verdict]++
		if diff.Workload != workload {
			workload = diff.Workload
			grid.Heading(output.Clean(workload))
		}
		grid.Row(diff.cells()...)
	}

	name := output.Clean(c.before.name)
	runs := words.Count(result.runs, "run")
	if result.withoutInput > 0 {
		runs += fmt.Sprintf(" (%d with a missing input)", result.withoutInput)
	}
	switch {
	case len(result.differences) == 0 && complete:
		say("no differences from %s in %s", name, runs)
	case len(result.differences) == 0:
		say("incomplete comparison: what could be compared with %s is the same, in %s", name, runs)
	default:
		dst = append(grid.Append(dst, term), '\n')
		var parts []string
		for _, v := range []trend{better, worse, mixed, other} {
			if n := counts[v]; n > 0 {
				label := string(v)
				if v == other {
					label = "changed (neither better nor worse)"
				}
				parts = append(parts, fmt.Sprintf("%d %s", n, label))
			}
		}
		say("compared with %s in %s: %s", name, runs, strings.Join(parts, ", "))
	}

	if len(result.missing) > 0 {
		say("only in %s: %s", name, keys(result.missing))
	}
	if result.unrecorded {
		say("%s", c.unrecordedNote())
	}
	return dst
}

// unrecordedNote is no doubt, because a baseline that does not record its
// topics may well have the same ones.
func (c *comparing) unrecordedNote() string {
	return output.Clean(c.before.name) + " does not record its topics, so they are taken to be the same; " +
		"save a new baseline to have them checked"
}

// additions lists what ran, but was not compared with the named baseline.
func (c *contrast) additions(name string) (list []string) {
	if len(c.added) > 0 {
		list = append(list, "not in "+output.Clean(name)+": "+keys(c.added))
	}
	if len(c.apart) > 0 {
		list = append(list, "run with different seeds in "+output.Clean(name)+": "+keys(c.apart))
	}
	if len(c.partly) > 0 {
		list = append(list, "some seeds are not in "+output.Clean(name)+": "+keys(c.partly))
	}
	return list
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
	style := map[trend]output.Style{
		better: output.Good, worse: output.Bad, mixed: output.Changed, other: output.Changed,
	}[d.Verdict]
	change := ""
	if d.Before != 0 {
		change = fmt.Sprintf("%+.1f %%", 100*(d.Now-d.Before)/d.Before)
	}
	how := fmt.Sprintf(", %d of %s", d.Changed, words.Count(d.Seeds, "seed"))
	if d.figure.kind == cost {
		how = fmt.Sprintf(", p=%.3f", d.P)
	}
	title := strings.ToLower(d.figure.title)
	return []output.Cell{
		{Text: "  " + output.Clean(d.Strategy)}, {Text: title},
		{Text: d.figure.format(d.Before)}, {Text: d.figure.format(d.Now)},
		{Text: change}, {Text: string(d.Verdict) + how, Style: style},
	}
}
