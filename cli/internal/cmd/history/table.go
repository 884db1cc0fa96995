package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// shown is the default number of generations in the table.
const shown = 20

func (o *options) print(a *findings) error {
	if o.format.Structured() {
		return output.Stream(o.io.Out, o.format, parts(a))
	}
	r := &report{findings: a, term: o.io.TerminalFor(o.format), wide: o.format == output.Wide}
	r.list = a.Selected()
	if more := len(r.list) - shown; more > 0 && o.last == 0 && !r.wide {
		r.list, r.hidden = r.list[more:], more
	}
	_, err := o.io.Out.Write(r.append(nil))
	return err
}

// A report formats findings as text.
type report struct {
	*findings
	term   output.Terminal
	wide   bool
	list   []*history.Generation // generations to show
	hidden int
	names  *output.Names
}

// append formats the summary, the generations and the latest known members.
func (r *report) append(dst []byte) []byte {
	for i, text := range sentences(r.findings) {
		style := output.Plain
		if i == 0 {
			style = output.Bold
		}
		dst = r.term.Line(dst, style, text)
	}
	for _, text := range flags(r.findings, r.wide) {
		dst = r.term.Line(dst, output.Bad, text)
	}
	for _, text := range r.remarks {
		dst = r.term.Line(dst, output.Changed, "remark: "+output.Clean(text))
	}
	if len(r.list) == 0 {
		return dst
	}

	r.shorten()
	grid := r.generations()
	dst = append(dst, '\n')
	dst = grid.Append(dst, r.term)
	if r.hidden > 0 {
		dst = r.term.Line(dst, output.Faint,
			words.Count(r.hidden, "earlier generation")+" not shown; --last or -o wide shows more.")
	}
	dst = legend.Append(dst, r.term, grid)

	// The last generations may be empty, so show the latest one with members.
	for _, g := range slices.Backward(r.list) {
		if len(g.Members) > 0 {
			title := fmt.Sprintf("Generation %d, %s:", g.Generation, words.Count(len(g.Members), "member"))
			dst = append(dst, '\n')
			dst = r.term.Line(dst, output.Bold, title)
			return r.members(g).Append(dst, r.term)
		}
	}
	return dst
}

// shorten chooses short forms of member ids.
func (r *report) shorten() {
	r.names = output.FullNames()
	if r.wide {
		return
	}
	var all []string
	for _, g := range r.list {
		all = append(all, ids(g)...)
	}
	slices.Sort(all)
	r.names = output.CompactNames(slices.Compact(all), r.term.Width)
}

// sentences summarizes the history.
func sentences(found *findings) []string {
	selected := found.Selected()
	name := output.Clean(found.Group)
	if len(selected) == 0 {
		return []string{fmt.Sprintf("%s had no rebalance in that period; its last known generation is from %s.", name,
			stamp(found.Generations[len(found.Generations)-1].Time))}
	}

	sum := found.Summarise()
	first := fmt.Sprintf("%s: %s from %s to %s, using the %s protocol.", name,
		words.Count(sum.Generations, "generation"), stamp(sum.From), stamp(sum.To), protocols(selected))
	if sum.Missing > 0 {
		first += fmt.Sprintf(" No data for %d more in between.", sum.Missing)
	}

	var words []string
	for _, c := range []struct {
		n    int
		what string
	}{
		{sum.Joined, "joined"}, {sum.Returned, "rejoined"},
		{sum.Left, "left"}, {sum.Lost, "lost"}, {sum.Gone, "gone (left or lost)"},
	} {
		if c.n > 0 {
			words = append(words, fmt.Sprintf("%d %s", c.n, c.what))
		}
	}

	list := []string{first}
	if len(words) > 0 {
		list = append(list, "Members: "+strings.Join(words, ", ")+".")
	}
	if moved := sum.Voluntary + sum.Forced; moved > 0 {
		list = append(list,
			fmt.Sprintf("Partitions: %d moved, %d of them because their owner was gone.", moved, sum.Forced))
	}

	// Moves are judged by partition counts, which not every assignor balances.
	i := slices.IndexFunc(selected, func(g *history.Generation) bool {
		return g.Measured && !judge.ByCounts(g.Assignor)
	})
	if i >= 0 {
		list = append(list, "Moves are "+judge.NotByCounts(output.Clean(selected[i].Assignor))+".")
	}
	return list
}

func protocols(selected []*history.Generation) string {
	first, last := selected[0].Protocol, selected[len(selected)-1].Protocol
	if first != last {
		return fmt.Sprintf("%s, then the %s", first, last)
	}
	return string(first)
}

// maxFlags is how many anomalies of each kind are shown by default.
const maxFlags = 5

// flags describes the anomalies in the history.
func flags(a *findings, all bool) (list []string) {
	found := a.Flags()
	seen := map[history.FlagKind]int{}
	for i, f := range found {
		seen[f.Kind]++
		switch more := seen[f.Kind] - maxFlags; {
		case all || more <= 0:
			list = append(list, flagged(f))
		case i == len(found)-1 || found[i+1].Kind != f.Kind:
			list = append(list, fmt.Sprintf("%s: and %d more; -o wide shows all", f.Kind, more))
		}
	}
	return list
}

// flagged describes one anomaly.
func flagged(f history.Flag) string {
	took := f.To.Time.Sub(f.From.Time).Round(time.Millisecond)
	between := fmt.Sprintf("from generation %d to %d, in %v", f.From.Generation, f.To.Generation, max(0, took))
	switch f.Kind {
	case history.Flapping:
		return fmt.Sprintf("flapping: %s rejoined %s %s", output.Clean(f.Member), words.Count(f.Times, "time"),
			between)
	case history.Storm:
		text := fmt.Sprintf("storm: %s %s", words.Count(f.Times, "generation"), between)
		if f.Rate > 0 {
			text += fmt.Sprintf(", %s a minute", output.Number(f.Rate))
		}
		return text
	case history.Idle:
		return fmt.Sprintf("idle: %s has had no partitions for %s, since %s", output.Clean(f.Member),
			words.Count(f.Times, "generation"), stamp(f.From.Time))
	}
	m := &f.From.Metrics
	return fmt.Sprintf("avoidable: %s moved unnecessarily; the worst was generation %d, where %d moved and %d would "+
		"have been enough", words.Count(f.Times, "partition"), f.From.Generation, m.Voluntary, m.VoluntaryMinimum)
}

// generations returns a table with one row per generation.
func (r *report) generations() *output.Grid {
	grid := &output.Grid{Columns: []output.Column{
		{Title: "GEN", Right: true}, {Title: "TIME (UTC)"}, {Title: "MEMBERS", Right: true},
		{Title: "MOVED", Right: true}, {Title: "EXCESS", Right: true}, {Title: "SKEW", Right: true},
	}}
	if r.wide {
		grid.Columns = append(grid.Columns, output.Column{Title: "FORCED", Right: true},
			output.Column{Title: "WITHHELD", Right: true}, output.Column{Title: "IDLE", Right: true},
			output.Column{Title: "ASSIGNOR"}, output.Column{Title: "LEADER"},
			output.Column{Title: "RECORD", Right: true})
	}
	grid.Columns = append(grid.Columns, output.Column{Title: "WHY", Fold: true})

	for _, gen := range r.list {
		row := []output.Cell{{Text: strconv.Itoa(int(gen.Generation))}, {Text: r.when(gen.Time)},
			number(gen.Count, gen.Count >= 0), number(gen.Voluntary+gen.Forced, !gen.Noted),
			number(gen.Metrics.Excess, gen.Judged()), output.Unknown()}
		if gen.Deleted {
			row[0] = output.Unknown()
		}
		if gen.Judged() && gen.Metrics.Excess > 0 {
			row[4].Style = output.Bad
		}
		if gen.Measured {
			row[5] = output.Cell{Text: output.Number(gen.Metrics.Skew)}
		}

		if r.wide {
			record := output.Unknown()
			if gen.Offset >= 0 {
				record = output.Cell{Text: strconv.FormatInt(gen.Offset, 10)}
			}
			row = append(row, number(gen.Forced, !gen.Noted), number(gen.Withheld, !gen.Noted),
				number(gen.Idle, !gen.Noted), output.Optional(gen.Assignor), output.Optional(gen.Leader), record)
		}
		row = append(row, output.Cell{Text: why(gen, r.names)})
		grid.Row(row...)
	}
	return grid
}

// when formats a time, shortened unless the output is wide.
func (r *report) when(t time.Time) string {
	if r.wide {
		return stamp(t)
	}
	return t.UTC().Format("01-02 15:04:05")
}

// causes holds the display text for rebalance causes.
var causes = map[history.Cause]string{
	history.Deleted: "deleted", history.Made: "created without members", history.Emptied: "the group became empty",
	history.First:    "first known generation",
	history.Switched: "assignor changed", history.Round: "follow-up rebalance for withheld partitions",
	history.Policy:  "the leader has another policy version",
	history.Unknown: "no visible change",
}

// maxNames limits the members named in a row for each kind of change.
const maxNames = 4

// why describes the cause of the rebalance that produced a generation.
func why(current *history.Generation, names *output.Names) string {
	// A recorded reason, added below, replaces the text for an unknown cause.
	var words []string
	if text := causes[current.Cause]; text != "" && (current.Cause != history.Unknown || current.Reason == "") {
		// If only a log or a trace mentions the generation, its members are
		// unknown, so they may have changed.
		if current.Cause == history.Unknown && (current.Noted || len(current.Changed) > 0) {
			text = "cause not recorded"
		}
		words = append(words, text)
	}

	// The first known generation has no predecessor to compare with.
	if current.Cause != history.First {
		words = append(words, members(current, names)...)
	}

	for _, t := range current.Grown {
		if current.Cause != history.First && current.Cause != history.Round {
			verb := "grew"
			if t.To < t.From {
				verb = "shrank"
			}
			words = append(words, fmt.Sprintf("%s %s from %d to %d", output.Clean(t.Topic), verb, t.From, t.To))
		}
	}

	if current.Reason != "" {
		words = append(words, "reason: "+reason(current, names))
	}
	if current.Recreated {
		words = append(words, "group recreated")
	}
	if current.Missing > 0 {
		words = append(words, fmt.Sprintf("no data for the %d before it", current.Missing))
	}
	return strings.Join(words, "; ")
}

// reason returns the rebalance reason, with member ids shortened.
func reason(g *history.Generation, names *output.Names) string {
	text := output.Clean(g.Reason)
	for _, id := range ids(g) {
		text = strings.ReplaceAll(text, id, names.Show(id))
	}
	return text
}

// ids returns all member ids that a generation mentions, with duplicates.
func ids(g *history.Generation) (list []string) {
	for _, m := range g.Members {
		list = append(list, m.ID)
	}
	for _, a := range g.Joined {
		list = append(list, a.ID)
	}
	for _, d := range g.Gone {
		list = append(list, d.ID)
	}
	return list
}

// members describes which members joined, left or changed in a generation.
func members(current *history.Generation, names *output.Names) (words []string) {
	byChange := map[string][]string{}
	for _, a := range current.Joined {
		what := "joined"
		if a.Returned {
			what = "rejoined"
		}
		byChange[what] = append(byChange[what], names.Show(a.ID))
	}
	for _, departure := range current.Gone {
		what := "gone"
		if departure.How != history.NotTold {
			what = string(departure.How)
		}
		name := names.Show(departure.ID)
		if departure.Why != "" {
			name += " (" + output.Clean(departure.Why) + ")"
		}
		byChange[what] = append(byChange[what], name)
	}
	for _, m := range current.Changed {
		byChange["changed"] = append(byChange["changed"], names.Show(m.ID)+" ("+output.Clean(m.What)+")")
	}

	for _, what := range []string{"joined", "rejoined", "left", "lost", "gone", "changed"} {
		list := byChange[what]
		if len(list) == 0 {
			continue
		}
		rest := len(list) - maxNames
		if rest > 0 {
			list = append(list[:maxNames:maxNames], fmt.Sprintf("%d more", rest))
		}
		words = append(words, what+" "+strings.Join(list, ", "))
	}
	return words
}

// members lists one generation's members.
func (r *report) members(x *history.Generation) *output.Grid {
	g := &output.Grid{Columns: []output.Column{
		{Title: "CONSUMER-ID"}, {Title: "HOST"}, {Title: "PARTITIONS", Right: true}, {Title: "ASSIGNMENT", Fold: true},
	}}
	for _, m := range x.Members {
		n := strategy.Count(m.Assigned)
		cell := output.Unknown()
		switch {
		case m.Problem != "":
			cell = output.Cell{Text: output.Clean(m.Problem), Style: output.Bad}
		case n > 0:
			cell = output.Cell{Text: output.Partitions("", m.Assigned)}
		}
		g.Row(output.Cell{Text: r.names.Show(m.ID)}, output.Optional(m.Host), output.Cell{Text: strconv.Itoa(n)}, cell)
	}
	return g
}

func number(n int, known bool) output.Cell {
	if !known {
		return output.Unknown()
	}
	return output.Cell{Text: strconv.Itoa(n)}
}

// stamp formats a time with Kafka's millisecond precision.
func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// legend explains the columns of the table of generations.
var legend = output.Legend{
	"GEN":      "generation, or group epoch under the consumer protocol",
	"MOVED":    "partitions that changed owner",
	"EXCESS":   "moves beyond those needed for the best possible balance",
	"SKEW":     "highest minus lowest member load",
	"FORCED":   "partitions moved because their owner left or unsubscribed",
	"WITHHELD": "partitions of subscribed topics that have no owner in this generation",
	"IDLE":     "members without partitions",
	"RECORD":   "offset of the generation's record in __consumer_offsets",
}
