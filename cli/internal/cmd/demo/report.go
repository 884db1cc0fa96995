package demo

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// maxLines limits the event lines kept for the screen.
const maxLines = 200

// A report prints one line for each event.
type report struct {
	io     *iostreams.Streams
	format output.Format
	quiet  bool // do not print the lines, because the live screen shows them
	lines  []string
}

// A record is one JSON object of the output.
type record struct {
	Event     string `json:"event"` // "change", "rest" (the group is stable) or "end"
	Time      string `json:"time"`
	ElapsedMS int64  `json:"elapsed_ms"`

	Change     string           `json:"change,omitempty"`
	Members    []string         `json:"members,omitempty"`
	Topics     map[string]int32 `json:"topics,omitempty"`
	Strategies []string         `json:"strategies,omitempty"`
	Seed       *uint64          `json:"seed,omitempty"`

	Strategy   string                        `json:"strategy,omitempty"`
	Late       bool                          `json:"late,omitempty"`
	TookMS     *int64                        `json:"took_ms,omitempty"`
	GapMS      *int64                        `json:"gap_ms,omitempty"`
	Rebalances *int                          `json:"rebalances,omitempty"`
	Metrics    *strategy.Metrics             `json:"metrics,omitempty"`
	Assignment map[string]map[string][]int32 `json:"assignment,omitempty"`

	KilledGapMS *int64   `json:"killed_gap_ms,omitempty"`
	Changes     *int     `json:"changes,omitempty"`
	Voluntary   *int     `json:"voluntary,omitempty"`
	Forced      *int     `json:"forced,omitempty"`
	Excess      *int     `json:"excess,omitempty"`
	Skew        *float64 `json:"skew,omitempty"`
	WorstSkew   *float64 `json:"worst_skew,omitempty"`
	Unassigned  int      `json:"worst_unassigned,omitempty"`
	Records     *int64   `json:"records,omitempty"`
	Repeated    *int64   `json:"repeated,omitempty"`
}

func (r *report) print(s *show, text string, doc *record) error {
	elapsed := time.Since(s.began)
	if r.format == output.JSON {
		doc.Time, doc.ElapsedMS = time.Now().Format(time.RFC3339Nano), elapsed.Milliseconds()
		line, err := output.EncodeJSON(doc)
		if err != nil {
			return err
		}
		return r.io.Out.Send(line)
	}
	line := r.note(s, text)
	if r.quiet {
		return nil
	}
	return r.io.Out.Send([]byte(line + "\n"))
}

// note adds a line to the live screen's event list without printing it.
func (r *report) note(s *show, text string) (line string) {
	line = fmt.Sprintf("%7.1fs  %s", time.Since(s.began).Seconds(), text)
	r.lines = append(r.lines, line)
	if len(r.lines) > maxLines {
		r.lines = slices.Delete(r.lines, 0, len(r.lines)-maxLines)
	}
	return line
}

// change reports the start of a membership change.
func (r *report) change(s *show) error {
	doc := &record{Event: "change", Change: s.current.kind, Members: s.members}
	text := s.current.String()
	if s.current.kind == start {
		var topics []string
		doc.Topics = map[string]int32{}
		doc.Strategies = s.options.strategies
		doc.Seed = &s.options.seed
		for i := range s.options.topics {
			t := &s.options.topics[i]
			doc.Topics[t.Name] = t.Partitions
			topics = append(topics, fmt.Sprintf("%s=%d", output.Clean(t.Name), t.Partitions))
		}
		text = fmt.Sprintf("start  %s, %s, seed %d", strings.Join(topics, ","), words.Count(len(s.members), "member"), s.options.seed)
	} else {
		doc.Change = text
	}
	return r.print(s, text, doc)
}

// stable reports that group i has become stable.
func (r *report) stable(s *show, i int, o *outcome) error {
	g, m := s.groups[i], &o.step.Metrics
	took, gap := o.took.Milliseconds(), o.gap.Milliseconds()
	doc := &record{
		Event: "rest", Change: strings.TrimSpace(s.current.String()), Strategy: g.spec, Late: o.late, TookMS: &took, GapMS: &gap, Rebalances: &o.step.Rounds, Metrics: m,
		Assignment: map[string]map[string][]int32{},
	}
	for name, list := range s.had[i] {
		doc.Assignment[name] = partitionlist.ToMap(list)
	}
	text := fmt.Sprintf("  %s  ", r.padded(s, i))
	if s.current.kind != start {
		text += fmt.Sprintf("moved %d, excess %s, gap %s, ",
			o.moved(), excess(m.Excess, verdict.Of(m).Bound), seconds(o.gap))
	}
	text += "skew " + output.Number(m.Skew)
	if m.Unassigned > 0 {
		text += fmt.Sprintf(", %d unassigned", m.Unassigned)
	}
	if o.late {
		text += ", not stable"
	}
	return r.print(s, text+", in "+seconds(o.took), doc)
}

const unknownExcess = "?"

// excess formats the number of avoidable moves, which may be unknown.
func excess(n int, bound bool) string {
	if bound {
		return unknownExcess
	}
	return strconv.Itoa(n)
}

// padded returns the name of group i's strategy, padded to the width of the
// longest name.
func (r *report) padded(s *show, i int) string {
	most := 0
	for _, g := range s.groups {
		most = max(most, output.Columns(output.Clean(g.spec)))
	}
	return pad(output.Clean(s.groups[i].spec), most)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2fs", d.Seconds()) }

// end prints the final summary.
func (r *report) end(s *show) error {
	if r.format != output.JSON {
		text := append([]byte{'\n'}, summary(s).Append(nil, r.io.Terminal())...)
		return r.io.Out.Send(text)
	}
	for i, g := range s.groups {
		t := &s.sums[i]
		records, repeated := g.counts()
		if err := r.print(s, "", &record{
			Event: "end", Strategy: g.spec, Changes: &t.changes, Voluntary: &t.voluntary, Forced: &t.forced, Excess: &t.excess, Rebalances: &t.rounds,
			Skew: &t.skew, WorstSkew: &t.worstSkew, Records: &records, Repeated: &repeated, Unassigned: t.unassigned,
			GapMS: new(t.gap.Milliseconds()), KilledGapMS: new(t.killed.Milliseconds()), TookMS: new(t.took.Milliseconds()),
		}); err != nil {
			return err
		}
	}
	return nil
}

// summary returns the final table, with a row for each strategy.
func summary(s *show) *output.Grid {
	grid := &output.Grid{Columns: []output.Column{
		{Title: "STRATEGY"}, {Title: "CHANGES", Right: true}, {Title: "MOVED", Right: true}, {Title: "EXCESS", Right: true}, {Title: "REBALANCES", Right: true},
		{Title: "SKEW", Right: true}, {Title: "GAP", Right: true}, {Title: "KILLED", Right: true}, {Title: "RECORDS", Right: true}, {Title: "REPEATED", Right: true},
	}}
	grid.Legend = maps.Clone(legend)
	for i, g := range s.groups {
		t := &s.sums[i]
		records, repeated := g.counts()
		over := output.Faults(t.excess)
		switch {
		case t.bound:
			over = output.Cell{Text: unknownExcess}
		case t.excess == 0 && t.unassigned == 0:
			over.Style = output.Good
		}
		grid.Row(
			output.Cell{Text: output.Clean(g.spec)}, output.Figure(t.changes), output.Figure(t.moved()), over,
			output.Figure(t.rounds), output.Figure(t.skew), secondsCell(t.gap), secondsCell(t.killed),
			output.Figure(records), output.Figure(repeated),
		)
		if t.unassigned > 0 {
			grid.Heading(fmt.Sprintf("  up to %d unassigned", t.unassigned))
		}
	}
	return grid
}

func secondsCell(d time.Duration) output.Cell { return output.Formatted(seconds(d), d.Seconds()) }

// counts returns the numbers of processed and of repeated records.
func (g *group) counts() (records, repeated int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.records, g.repeated
}

// legend explains the columns of the summary.
var legend = output.Legend{
	"CHANGES":    "joins, leaves and kills",
	"MOVED":      "partitions that changed owner",
	"EXCESS":     "moves beyond those needed for the best possible balance",
	"REBALANCES": "rounds in which the group assigned its partitions",
	"SKEW":       "highest minus lowest member load, at the end",
	"GAP":        "longest time that a partition went unprocessed after a join or leave",
	"KILLED":     "the same after a kill, including the session timeout",
	"RECORDS":    "records processed",
	"REPEATED":   "records processed again",
}

// writeHTML writes a report of the membership changes that all groups have
// completed.
func (s *show) writeHTML() error {
	if s.options.html == "" {
		return nil
	}

	// The demo may have ended before the last change was complete in every
	// group.
	completed := len(s.steps[0])
	for i := range s.steps {
		completed = min(completed, len(s.steps[i]))
	}

	data := &page.Data{Title: "Demo", Command: s.options.io.Command(), Facts: []string{
		"The members were real consumers on an in-memory cluster. Each step shows the assignment once the group was " +
			"stable after a change. A gap is the longest time that any partition went unprocessed.",
	}}
	if s.dropped > 0 {
		data.Facts = append(data.Facts,
			fmt.Sprintf("Charts begin after the first %s.", words.Count(s.dropped, "change")))
	}

	if completed == 0 {
		data.Tables = []output.Grid{s.table()}
		data.Facts = append(data.Facts, "The demo ended before all groups had become stable.")
	} else {
		var results []*simulation.Result
		for i, g := range s.groups {
			results = append(results, &simulation.Result{Strategy: g.spec, Steps: s.steps[i][:completed]})
		}
		section, err := page.OfResults("", results, 0)
		if err != nil {
			return fmt.Errorf("--html: %w", err)
		}
		section.Summary = s.table()
		data.Add(section)
	}

	return page.WriteFile(s.options.html, data)
}

// table returns the summary, with the figures that a terminal has no room for.
func (s *show) table() output.Grid {
	table := summary(s)
	table.Caption = "Strategies"
	table.AddFigures("VOLUNTARY", measure.VoluntaryHelp,
		func(i int) output.Cell { return output.Figure(s.sums[i].voluntary) })
	table.AddFigures("FORCED", measure.ForcedHelp, func(i int) output.Cell { return output.Figure(s.sums[i].forced) })
	table.AddFigures("WORST SKEW", "the highest skew of the stable group, including the start",
		func(i int) output.Cell { return output.Figure(s.sums[i].worstSkew) })
	table.AddFigures("UNTIL STABLE", "longest time from a change until every partition was consumed by its new owner",
		func(i int) output.Cell { return secondsCell(s.sums[i].took) })
	return *table
}
