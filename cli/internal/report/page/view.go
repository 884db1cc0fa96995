package page

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
)

// A pageView is the template's input.
type pageView struct {
	Title, Command  string
	Lead            []string // the lead of the only case
	Doubts, Facts   []string
	Tables, Details []tableView
	Sequences       []sequenceView
	Cases           []caseView
	Left            string // notice about omitted cases
	Terms           []term
}

type caseView struct {
	ID      int
	Name    string
	Lead    []string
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
	page *pageView
	data *scriptData
	room plan
	rows int // how many more table rows the page may have

	terms         [][]Column
	undrawn, left int // undrawn counts cases without charts; left counts cases omitted entirely
}

func build(d *Data) (*pageView, *scriptData, error) {
	b := &builder{page: &pageView{Title: output.Clean(d.Title)}, data: &scriptData{Cases: []scriptCase{}}, room: newPlan(d), rows: maxTableRows}
	if d.Command != "" {
		b.page.Command = output.Clean(d.Command)
	}
	b.page.Doubts = cleanAll(d.Doubts)
	b.page.Facts = cleanAll(d.Facts)
	for i := range d.Tables {
		b.page.Tables = append(b.page.Tables, *b.table(&d.Tables[i]))
	}
	for i := range d.Details {
		b.page.Details = append(b.page.Details, *b.table(&d.Details[i]))
	}
	for i := range d.Sequences {
		b.page.Sequences = append(b.page.Sequences, drawSequence(&d.Sequences[i]))
	}
	for i := range d.Cases {
		c := d.Cases[i]
		if err := c.check(); err != nil {
			return nil, nil, err
		}
		b.add(&c)
	}
	if len(d.Cases) == 1 && len(b.page.Cases) == 1 {
		only := &b.page.Cases[0]
		b.page.Lead, only.Lead = only.Lead, nil
	}
	b.page.Left = missing(b.undrawn, b.left)
	if len(b.page.Cases) > b.undrawn {
		b.terms = append(b.terms, stepColumns)
	}
	b.page.Terms = glossary(b.terms...)
	return b.page, b.data, nil
}

func cleanAll(sentences []string) (list []string) {
	for _, s := range sentences {
		list = append(list, output.Clean(s))
	}
	return list
}

// table formats t, truncating it if the page reaches its limit on table rows.
func (b *builder) table(t *Table) *tableView {
	b.terms = append(b.terms, t.Columns)
	v := view(cut(t, &b.rows))
	v.Notes = cleanAll(t.Notes)
	return &v
}

// add adds a case, with charts if there is room for all of its strategies.
func (b *builder) add(c *Case) {
	if !b.room.mapped {
		c.strip()
	}
	draw := len(c.Series) > 0 && len(c.Series) <= b.room.series
	if b.rows < len(c.Summary.Rows) || !draw && len(c.Summary.Rows) == 0 {
		b.left++
		return
	}
	v := caseView{ID: len(b.page.Cases), Lead: cleanAll(c.Lead)}
	if c.Name != "" {
		v.Name = output.Clean(c.Name)
	}
	if len(c.Summary.Rows) > 0 {
		v.Summary = b.table(&c.Summary)
	}
	drawn := scriptCase{Series: []scriptSeries{}}
	if draw {
		b.room.series -= len(c.Series)
		drawn = v.draw(c, &b.room)
	} else {
		b.room.series = 0 // omit the charts of all later cases, even if they would fit
		b.undrawn++
	}
	b.data.Cases, b.page.Cases = append(b.data.Cases, drawn), append(b.page.Cases, v)
}

// cut truncates t to at most *rows rows, and subtracts the number of kept rows
// from *rows.
func cut(t *Table, rows *int) *Table {
	short := *t
	short.Rows = t.Rows[:min(len(t.Rows), max(0, *rows))]
	*rows -= len(short.Rows)
	return &short
}

func missing(undrawn, left int) string {
	text := ""
	if undrawn > 0 {
		text = fmt.Sprintf("Charts are omitted for %s to limit the size of the page.", count(undrawn, "further case"))
	}
	if left > 0 {
		if text != "" {
			text += " "
		}
		text += fmt.Sprintf("The page omits %s entirely.", count(left, "further case"))
	}
	return text
}

// check validates the step counts and the member and partition indexes.
func (c *Case) check() error {
	for i := range c.Series {
		s := &c.Series[i]
		if len(s.Steps) != len(c.Events) || len(c.Events) == 0 {
			return fmt.Errorf("page: %s has %d steps, and the case %s %d events", s.Name, len(s.Steps), c.Name, len(c.Events))
		}
		partitions := c.partitions()
		for k := range s.Steps {
			for _, l := range s.Steps[k].Loads {
				if l.Member < 0 || int(l.Member) >= len(c.Members) {
					return fmt.Errorf("page: %s, step %d: member %d is none of %d", s.Name, k, l.Member, len(c.Members))
				}
			}
			for _, o := range s.Steps[k].Owners {
				if o.Partition < 0 || int(o.Partition) >= partitions || o.Member < Gone || int(o.Member) >= len(c.Members) {
					return fmt.Errorf("page: %s, step %d: partition %d of member %d; there are %d and %d", s.Name, k, o.Partition, o.Member, partitions, len(c.Members))
				}
			}
		}
	}
	return nil
}

// draw makes the charts of a case.
func (v *caseView) draw(c *Case, room *plan) scriptCase {
	at := room.columns(len(c.Events))
	columns, histories := make([][]column, len(c.Series)), make([]*history, len(c.Series))
	var s scale
	for i := range c.Series {
		columns[i] = columnsOf(c, &c.Series[i], at)
		s.fit(columns[i])
		if len(c.Members) > 0 {
			histories[i] = newHistory(c, &c.Series[i], at)
			s.load = max(s.load, histories[i].highest())
		}
	}
	v.Columns = len(at) - 1
	v.Facts = c.facts(columns[0])
	if c.stripped {
		v.Facts += " Member and partition maps are drawn only for reports with fewer cases and strategies."
	}
	v.Event = columns[0][v.Columns-1].title(len(c.Events) - 1)
	if v.Columns < len(c.Events) {
		v.Steps = fmt.Sprintf("%s are drawn in %s columns. Each column shows the total moves, the worst balance and "+
			"the last owners of its steps.",
			count(len(c.Events), "step"), grouped(v.Columns))
	}
	data := v.script(c, columns[0])
	memberRows, partitionRows := room.rows(v.Columns, len(c.Members), c.partitions())
	if len(c.Members) > 0 {
		data.Members = rowNames(c.Members, memberRows)
	}
	for i := range c.Series {
		sv, sd := v.series(i, c, columns[i], histories[i], &s, memberRows, partitionRows)
		v.Series, data.Series = append(v.Series, sv), append(data.Series, sd)
	}
	v.Legend.fill(columns, &s, histories)
	v.Legend.Maps, v.Legend.Many = len(c.Members) > 0, len(c.Members) > ownerColours
	return data
}

func (v *caseView) script(c *Case, columns []column) scriptCase {
	data := scriptCase{Steps: make([]scriptStep, len(columns)), Last: grouped(len(c.Events) - 1), Series: []scriptSeries{}}
	for i := range columns {
		data.Steps[i] = scriptStep{Name: columns[i].name(), Event: output.Clean(columns[i].event)}
	}
	for _, m := range c.Members {
		data.Owners = append(data.Owners, output.Clean(m))
	}
	return data
}

// title returns the column's step number and event, in the same format as
// script.js.
func (c *column) title(last int) string {
	name := c.name()
	return strings.ToUpper(name[:1]) + name[1:] + " of " + grouped(last) + ": " + output.Clean(c.event)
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
func (v *caseView) series(i int, c *Case, columns []column, h *history, s *scale, memberRows, partitionRows int) (seriesView, scriptSeries) {
	t := stepTable(c.Series[i].Name, columns)
	sv := seriesView{ID: fmt.Sprintf("c%d-s%d", v.ID, i), Case: v.ID, Index: i, Name: output.Clean(c.Series[i].Name), Table: view(&t)}
	last := sv.Table.Rows[len(sv.Table.Rows)-1]
	for _, k := range readouts {
		if (k != colOptimum || s.optimum) && (k != colUnassigned || s.unassigned) {
			sv.Readouts = append(sv.Readouts, readout{stepColumns[k].Title, k, last[k].Text})
		}
	}
	start := &c.Series[i].Steps[0].Metrics
	sv.Charts = []*chart{movesChart(columns, s, start.Voluntary+start.Forced), skewChart(columns, s)}
	var data scriptSeries
	if h == nil {
		return sv, data
	}
	members, loads := h.members(c, memberRows, s.load)
	members.About = fmt.Sprintf("%s over %s. The table of members shows the numbers for the selected step.",
		count(len(c.Members), "member"), count(len(c.Events), "step"))
	sv.Maps, data.Loads = append(sv.Maps, members), loads
	if partitionRows > 0 {
		owners, bands, runs := h.partitions(c, partitionRows)
		owners.About = fmt.Sprintf("%s over %s.", count(c.partitions(), "partition"), count(len(c.Events), "step"))
		sv.Maps, data.Owners = []*heatmap{owners, members}, runs
		at := split(c.partitions(), partitionRows)
		for r := range bands {
			data.Rows = append(data.Rows, bands[r].name)
			if partitionRows < c.partitions() {
				data.Sizes = append(data.Sizes, at[r+1]-at[r])
			}
		}
	}
	return sv, data
}

// fill selects the legend entries that the charts use.
func (l *legend) fill(columns [][]column, s *scale, histories []*history) {
	l.Optimum = s.optimum
	l.Low = "0"
	l.High = decimal(s.load)
	for i := range columns {
		for k := range columns[i] {
			v := judge.Of(&columns[i][k].metrics)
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
