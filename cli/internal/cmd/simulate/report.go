package simulate

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
)

// appendReport writes one case as text: a summary of each strategy, a table of
// their totals, and who gets what. -o wide has each step in place of the totals,
// and further tables.
func (o *options) appendReport(dst []byte, c *outcomes) []byte {
	term := o.IO.Terminal()
	if c.name != "" {
		dst = term.Wrap(dst, output.Cell{Text: "case " + output.Clean(c.name), Style: output.Bold})
		dst = append(dst, "\n\n"...)
	}
	names := o.names(c.results[0], term)
	dst = append(c.appendSummary(dst, names, term), '\n')

	wide := o.format == output.Wide
	if wide {
		steps := &report.StepTable{Results: c.results, Names: names, Wide: true, Full: o.full, Lag: c.lag}
		dst = steps.Append(dst, term)
	} else {
		dst = c.totalsGrid().Append(dst, term)
	}
	dst = o.appendChanges(append(dst, '\n'), c, names, term)
	dst = bytes.TrimSuffix(dst, []byte("\n")) // each further part begins with its own empty line

	if wide {
		dst = c.hostTable(o.full).append(dst, term)
	}
	dst = o.appendUtilisation(dst, c.results, names)
	if wide {
		dst = c.deployTable("").Append(dst, term)
	}
	dst = report.AppendCosts(dst, c.results, c.costs(), names, wide, term)
	return o.appendExplained(dst, c, term)
}

// appendSummary writes the sentences with which a report begins.
func (c *outcomes) appendSummary(dst []byte, names *output.Names, term output.Terminal) []byte {
	dst = c.appendVerdict(dst, term)
	for _, note := range c.notes(names) {
		dst = term.Line(dst, output.Changed, note)
	}
	return dst
}

// appendVerdict writes a sentence on each strategy, and the rejected edits.
func (c *outcomes) appendVerdict(dst []byte, term output.Terminal) []byte {
	for i, r := range c.results {
		dst = report.Summary{Result: r, Missing: c.findings[i].missing, Chance: c.findings[i].chance}.Append(dst, term)
	}
	return appendRejections(dst, c.rejections, term)
}

// notes returns the sentences that qualify the summary.
func (c *outcomes) notes(names *output.Names) []string {
	notes := slices.Clone(c.remarks)
	if c.standsIn { // advice about sticky would drop the group's policy
		return append(notes, "sticky only stands in for the group's own strategy, which may move other partitions.")
	}

	if _, text := c.lopsided(names); text != "" {
		notes = append(notes, strings.TrimSpace(text+" "+c.spread))
	}
	return notes
}

// names chooses display names for the members of all steps.
func (o *options) names(r *simulation.Result, term output.Terminal) *output.Names {
	if o.format == output.Wide {
		return output.FullNames()
	}
	ids := map[string]bool{}
	for _, step := range r.Expand(simulation.Members) {
		for i := range step.Group.Members {
			ids[step.Group.Members[i].ID] = true
		}
	}
	return output.ShortNames(slices.Collect(maps.Keys(ids)), term.Width).Prefixed(o.clients)
}

// printText prints a report after the group's description and the doubts, and
// before the notes and the advice.
func (o *options) printText(r *runner, tables []byte) error {
	term := o.IO.Terminal()
	text := r.group.Append(nil, term)
	text = o.doubts.AppendHeadline(text, term)
	text = append(text, tables...)
	text = r.appendNotes(text, term)
	if r.advice != nil {
		text = report.AppendAdvice(append(text, '\n'), r.advice, term)
	}

	_, err := o.IO.Out.Write(text)
	return err
}
