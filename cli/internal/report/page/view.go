package page

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
)

// A pageView is the template's input.
type pageView struct {
	Title, Command  string
	Description     []Fact
	Lead            []string // the verdict, or else the lead of the only case
	Advice          []Advice
	Notes           []string // the notes of a case whose lead is the verdict
	Doubts, Facts   []string
	Tables, Details []tableView
	Sequences       []sequenceView
	Cases           []caseView
	Left            string // notice about omitted cases
	Terms           []columnView
}

type caseView struct {
	ID      int
	Name    string
	Lead    []string
	Notes   []string
	Summary *tableView
	Columns int // chart columns; 0 without charts
	Event   string
	Facts   string // how large the group is
	Steps   string // explains columns that combine several steps
	Series  []seriesView
	Legend  legend
}

// A legend says what the colours of the charts mean.
type legend struct {
	Optimum, Needed, Excess, Voluntary, Maps, Draining bool
	Low, High                                          string
	Loads                                              []string
	Many                                               bool // true if there are more members than colours
	Owners                                             []string
}

type seriesView struct {
	ID       string
	Case     int
	Index    int
	Name     string
	Readouts []readout
	Charts   []*chart
	Maps     []*heatmap
	Table    tableView
}

// A readout shows one metric for the selected step.
type readout struct {
	Title  string
	Column int // index in the table of steps
	Text   string
}

// scriptData holds the tooltip data that the script cannot read from the HTML.
type scriptData struct {
	Cases []scriptCase `json:"cases"`
}

type scriptCase struct {
	Steps   []scriptStep   `json:"steps"`
	Last    string         `json:"last"`              // number of the last step
	Members []string       `json:"members,omitempty"` // the row names of the load heatmap
	Owners  []string       `json:"owners,omitempty"`  // a name for each member
	Series  []scriptSeries `json:"series"`
}

type scriptStep struct {
	Name  string `json:"name"`
	Event string `json:"event"`
}

type scriptSeries struct {
	// Loads holds each row of the load heatmap, run-length encoded. A run is
	// three numbers: the partition count, the load in thousandths, and the
	// number of columns.
	Loads [][]int64 `json:"loads,omitempty"`
	Rows  []string  `json:"rows,omitempty"`  // row names of the owner heatmap
	Sizes []int     `json:"sizes,omitempty"` // partitions per row; omitted if always 1
	// Owners holds each row of the owner heatmap, run-length encoded. A run is
	// three numbers: the owner, how many of the row's partitions it owns, and
	// the number of columns.
	Owners [][]int64 `json:"owners,omitempty"`
}

// A builder converts Data to a pageView within the size limits.
type builder struct {
	page   *pageView
	data   *scriptData
	budget plan
	rows   int // how many more table rows the page may have

	terms         []columnView // the columns of all tables
	undrawn, left int          // undrawn counts cases without charts; left counts cases omitted entirely
}

// build converts a report to the inputs of the template and of the page's
// script.
func build(report *Data) (*pageView, *scriptData, error) {
	out := &builder{
		page: &pageView{Title: output.Clean(report.Title)}, data: &scriptData{Cases: []scriptCase{}},
		budget: newPlan(report), rows: maxTableRows,
	}
	out.page.Command = cleanOptional(report.Command)
	out.page.open(report)

	// These tables and the cases' summaries share one limit on rows, so those
	// added first have priority.
	for i := range report.Tables {
		table := out.table(&report.Tables[i])
		out.page.Tables = append(out.page.Tables, *table)
	}
	for i := range report.Details {
		table := out.table(&report.Details[i])
		out.page.Details = append(out.page.Details, *table)
	}
	for i := range report.Sequences {
		out.page.Sequences = append(out.page.Sequences, drawSequence(&report.Sequences[i]))
	}

	for i := range report.Cases {
		// Pass a copy, because add may strip the case of its maps.
		c := report.Cases[i]
		if err := c.check(); err != nil {
			return nil, nil, err
		}
		out.add(&c)
	}
	if len(report.Cases) == 1 && len(out.page.Cases) == 1 && report.Verdict == "" {
		only := &out.page.Cases[0]
		out.page.Lead = only.Lead
		out.page.Notes = only.Notes
		only.Lead = nil
		only.Notes = nil
	}
	out.page.dropRepeatedNotes()
	out.page.Left = missing(out.undrawn, out.left)

	// The tables of steps all have the same columns.
	if i := slices.IndexFunc(out.page.Cases, func(c caseView) bool { return len(c.Series) > 0 }); i >= 0 {
		out.terms = append(out.terms, out.page.Cases[i].Series[0].Table.Columns...)
	}
	out.page.Terms = glossary(out.terms)
	return out.page, out.data, nil
}

// open fills in the text above the tables.
func (p *pageView) open(report *Data) {
	for _, fact := range report.Description {
		p.Description = append(p.Description, Fact{Label: cleanOptional(fact.Label), Text: cleanOptional(fact.Text)})
	}
	p.Doubts = cleanAll(report.Doubts)
	if report.Verdict != "" {
		p.Lead = []string{output.Clean(report.Verdict)}
	}
	for _, advice := range report.Advice {
		p.Advice = append(p.Advice, Advice{Text: cleanOptional(advice.Text), Line: cleanOptional(advice.Line)})
	}
	p.Facts = cleanAll(report.Facts)
}

// dropRepeatedNotes keeps each footnote only below the first table that has it.
func (p *pageView) dropRepeatedNotes() {
	shown := map[string]bool{}
	repeated := func(note string) bool {
		seen := shown[note]
		shown[note] = true
		return seen
	}

	for i := range p.Tables {
		p.Tables[i].Notes = slices.DeleteFunc(p.Tables[i].Notes, repeated)
	}
	for i := range p.Cases {
		if summary := p.Cases[i].Summary; summary != nil {
			summary.Notes = slices.DeleteFunc(summary.Notes, repeated)
		}
	}
	for i := range p.Details {
		p.Details[i].Notes = slices.DeleteFunc(p.Details[i].Notes, repeated)
	}
}

// cleanOptional is [output.Clean], but leaves an empty text empty.
func cleanOptional(text string) string {
	if text == "" {
		return ""
	}
	return output.Clean(text)
}

func cleanAll(sentences []string) (list []string) {
	for _, s := range sentences {
		list = append(list, output.Clean(s))
	}
	return list
}

// table formats t, truncating it if the page reaches its limit on table rows.
func (b *builder) table(t *output.Grid) *tableView {
	short := *t
	short.Rows = t.Rows[:min(len(t.Rows), b.rows)]
	b.rows -= len(short.Rows)

	v := view(&short)
	b.terms = append(b.terms, v.Columns...)
	return &v
}

// add adds a case, with charts if there is room for all of its strategies.
func (b *builder) add(c *Case) {
	if !b.budget.mapped {
		c.strip()
	}
	draw := len(c.Series) > 0 && len(c.Series) <= b.budget.series
	if b.rows < len(c.Summary.Rows) || !draw && len(c.Summary.Rows) == 0 {
		b.left++
		return
	}
	v := caseView{ID: len(b.page.Cases), Name: cleanOptional(c.Name), Lead: cleanAll(c.Lead), Notes: cleanAll(c.Notes)}
	if len(c.Summary.Rows) > 0 {
		v.Summary = b.table(&c.Summary)
	}
	drawn := scriptCase{Series: []scriptSeries{}}
	if draw {
		b.budget.series -= len(c.Series)
		drawn = v.draw(c, &b.budget)
	} else {
		b.budget.series = 0 // omit the charts of all later cases, even if they would fit
		b.undrawn++
	}
	b.data.Cases, b.page.Cases = append(b.data.Cases, drawn), append(b.page.Cases, v)
}

func missing(undrawn, left int) string {
	text := ""
	if undrawn > 0 {
		text = fmt.Sprintf("Charts are omitted for %s to limit the size of the page.", count(undrawn, "further case"))
	}
	if left > 0 {
		text += fmt.Sprintf(" The page omits %s entirely.", count(left, "further case"))
	}
	return strings.TrimSpace(text)
}

// check validates the step counts and the member and partition indexes.
func (c *Case) check() error {
	for i := range c.Series {
		s := &c.Series[i]
		if len(s.Steps) != len(c.Events) || len(c.Events) == 0 {
			return fmt.Errorf("page: %s has %d steps, and the case %s %d events",
				s.Name, len(s.Steps), c.Name, len(c.Events))
		}
		partitions := c.partitions()
		for k := range s.Steps {
			for _, l := range s.Steps[k].Loads {
				if l.Member < 0 || int(l.Member) >= len(c.Members) {
					return fmt.Errorf("page: %s, step %d: member %d is none of %d", s.Name, k, l.Member, len(c.Members))
				}
			}
			for _, o := range s.Steps[k].Owners {
				if o.Partition < 0 || int(o.Partition) >= partitions ||
					o.Member < Gone || int(o.Member) >= len(c.Members) {
					return fmt.Errorf("page: %s, step %d: partition %d of member %d; there are %d and %d",
						s.Name, k, o.Partition, o.Member, partitions, len(c.Members))
				}
			}
		}
	}
	return nil
}

// draw makes the charts of a case.
func (v *caseView) draw(source *Case, budget *plan) scriptCase {
	// The strategies share one scale, so all are measured before any is drawn.
	bounds := source.bounds
	if bounds == nil {
		bounds = budget.columns(len(source.Events))
	}
	columns := make([][]column, len(source.Series))
	histories := make([]*history, len(source.Series))
	var limits scale
	for i := range source.Series {
		columns[i] = columnsOf(source, &source.Series[i], bounds)
		limits.fit(columns[i])
		if len(source.Members) > 0 {
			histories[i] = newHistory(source, &source.Series[i], bounds)
			limits.load = max(limits.load, histories[i].highest())
		}
	}

	// All strategies go through the same events, so the first describes the
	// case.
	v.Columns = len(bounds) - 1
	v.Facts = source.facts(columns[0])
	if source.stripped {
		v.Facts += " Member and partition maps are drawn only for reports with fewer cases and strategies."
	}
	v.Event = columns[0][v.Columns-1].title(len(source.Events) - 1)
	if v.Columns < len(source.Events) {
		v.Steps = fmt.Sprintf("%s are drawn in %s columns. Each column shows the total moves, the worst balance and "+
			"the last owners of its steps.",
			count(len(source.Events), "step"), grouped(v.Columns))
	}

	data := v.script(source, columns[0])
	memberRows, partitionRows := budget.rows(v.Columns, len(source.Members), source.partitions())
	if len(source.Members) > 0 {
		data.Members = rowNames(source.Members, memberRows)
	}
	for i := range source.Series {
		drawn, tooltips := v.series(i, source, columns[i], histories[i], &limits, memberRows, partitionRows)
		v.Series = append(v.Series, drawn)
		data.Series = append(data.Series, tooltips)
	}

	v.Legend.fill(columns, &limits, histories)
	v.Legend.Maps = len(source.Members) > 0
	v.Legend.Many = len(source.Members) > ownerColours
	return data
}

func (v *caseView) script(c *Case, columns []column) scriptCase {
	data := scriptCase{
		Steps: make([]scriptStep, len(columns)), Last: grouped(len(c.Events) - 1), Series: []scriptSeries{},
	}
	for i := range columns {
		data.Steps[i] = scriptStep{Name: columns[i].name(), Event: output.Clean(columns[i].event)}
	}
	data.Owners = cleanAll(c.Members)
	return data
}

// title returns the column's step number and event, in the same format as
// script.js.
func (c *column) title(last int) string {
	return output.Capitalise(c.name()) + " of " + grouped(last) + ": " + output.Clean(c.event)
}

// rowNames labels the rows of the load heatmap.
func rowNames(members []string, rows int) []string {
	at, names := split(len(members), rows), make([]string, rows)
	for i := range names {
		names[i] = output.Clean(members[at[i]])
		if n := at[i+1] - at[i]; n > 1 {
			names[i] = fmt.Sprintf("the most loaded of %s members, %s to %s", grouped(n), names[i],
				output.Clean(members[at[i+1]-1]))
		}
	}
	return names
}

// series makes the charts of one strategy.
func (v *caseView) series(
	index int, source *Case, columns []column, past *history, limits *scale, memberRows, partitionRows int,
) (seriesView, scriptSeries) {
	table := stepTable(source.Series[index].Name, columns)
	drawn := seriesView{
		ID: fmt.Sprintf("c%d-s%d", v.ID, index), Case: v.ID, Index: index,
		Name: output.Clean(source.Series[index].Name), Table: view(table),
	}
	drawn.Readouts = readouts(&drawn.Table, limits)

	start := &source.Series[index].Steps[0].Metrics
	drawn.Charts = []*chart{movesChart(columns, limits, start.Voluntary+start.Forced), skewChart(columns, limits)}

	// A case that lists no members has no history, and gets no heatmaps.
	var data scriptSeries
	if past == nil {
		return drawn, data
	}
	members, loads := past.members(source, memberRows, limits.load)
	members.About = fmt.Sprintf("%s over %s. The table of members shows the numbers for the selected step.",
		count(len(source.Members), "member"), count(len(source.Events), "step"))
	drawn.Maps = append(drawn.Maps, members)
	data.Loads = loads

	if partitionRows > 0 {
		owners, bands, runs := past.partitions(source, partitionRows)
		owners.About = fmt.Sprintf("%s over %s.",
			count(source.partitions(), "partition"), count(len(source.Events), "step"))
		drawn.Maps = []*heatmap{owners, members}
		data.Owners = runs
		bounds := split(source.partitions(), partitionRows)
		for r := range bands {
			data.Rows = append(data.Rows, bands[r].name)
			if partitionRows < source.partitions() {
				data.Sizes = append(data.Sizes, bounds[r+1]-bounds[r])
			}
		}
	}
	return drawn, data
}

// fill selects the legend entries that the charts use.
func (l *legend) fill(columns [][]column, s *scale, histories []*history) {
	l.Optimum = s.optimum
	l.Low = "0"
	l.High = decimal(s.load)
	for i := range columns {
		for k := range columns[i] {
			v := verdict.Of(&columns[i][k].metrics)
			l.Excess = l.Excess || v.Wasteful()
			l.Needed = l.Needed || !v.Bound
			l.Voluntary = l.Voluntary || v.Bound
		}
		if histories[i] != nil {
			for k := range histories[i].loads {
				l.Draining = l.Draining || histories[i].loads[k].Draining
			}
		}
	}
	for i := range loadColours + 1 {
		l.Loads = append(l.Loads, fmt.Sprintf("l%d", i))
	}
	for i := range ownerColours {
		l.Owners = append(l.Owners, fmt.Sprintf("v%d", i))
	}
}

// facts describes the numbers of partitions, members and steps in a case.
func (c *Case) facts(columns []column) string {
	least, most := columns[0].metrics.Members, 0
	for i := range columns {
		n := columns[i].metrics.Members
		least, most = min(least, n), max(most, n)
	}
	text := count(most, "member")
	if least < most {
		text = grouped(least) + " to " + text
	}
	if len(c.Topics) > 0 {
		text = count(c.partitions(), "partition") + " of " + count(len(c.Topics), "topic") + ", " + text
	}
	if n := len(c.Events) - 1; n > 0 {
		text += ", " + count(n, "step") + " after the start"
	}
	return text + "."
}
