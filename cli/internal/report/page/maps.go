package page

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// Palette sizes, which must match style.css.
const (
	loadColours  = 8 // shades for nonzero loads; a load of zero has its own colour
	ownerColours = 18
)

// A heatmap has rows of members or partitions, and columns of time.
type heatmap struct {
	Kind          string // "members" or "partitions"
	Title         string
	About         string // description for screen readers
	Note          string // explains rows that combine several items
	Columns, Rows int
	RowHeight     int
	Paths         []path
	Labels        []label // nil if the rows are too thin for text
	Strip         []path  // a strip beside the rows that shows each member's colour
	First, Last   label   // labels of the first and last row, used if Labels is nil
}

// Height returns the heatmap's height in pixels.
func (m *heatmap) Height() int { return m.Rows * m.RowHeight }

// rowHeight returns a row height in pixels that fits the heatmap on a screen.
func rowHeight(rows int) int {
	switch {
	case rows <= 16:
		return 20
	case rows <= fewPartitions:
		return 15
	case rows <= 80:
		return 5
	case rows <= 130:
		return 3
	case rows <= maxPartitions:
		return 2
	}
	return 1
}

// labelled says whether rows are high enough for names.
func labelled(rows int) bool { return rows <= fewPartitions }

// ownerClass returns the CSS class for an owner. In a small group, each member
// has its own colour. In a large group, neighbouring members share a shade, so
// a moved partition stands out against a uniform background.
func (c *Case) ownerClass(member int32) string {
	switch n := len(c.Members); {
	case member < 0:
		return "on"
	case n <= ownerColours:
		return "o" + strconv.Itoa(int(member))
	default:
		return "v" + strconv.Itoa(int(member)*ownerColours/n)
	}
}

// loadClass returns the CSS class that colours a load.
func loadClass(l *Load, highest float64) string {
	switch {
	case l.Draining:
		return "ld"
	case l.Load <= 0 || highest <= 0:
		return "l0"
	}
	return "l" + strconv.Itoa(min(loadColours, max(1, int(math.Ceil(l.Load/highest*loadColours)))))
}

// members draws the load heatmap. A row that combines several members shows the
// highest load.
func (h *history) members(c *Case, rows int, highest float64) (*heatmap, [][]int64) {
	m := &heatmap{Kind: "members", Title: "Load of members", Columns: h.columns, Rows: rows, RowHeight: rowHeight(rows)}
	at := split(len(c.Members), rows)
	if rows < len(c.Members) {
		m.Note = fmt.Sprintf("%s in %s rows. Each row shows the highest load among its members.",
			count(len(c.Members), "member"), grouped(rows))
	}
	var pen, strip canvas
	labels := memberLabels(c.Members)
	runs := make([][]int64, rows)
	for r := range rows {
		full := make([]Load, h.columns)
		for i := range full {
			full[i].Partitions = Gone
			for k := at[r]; k < at[r+1]; k++ {
				if l := h.ofMember(k)[i]; fuller(&l, &full[i]) {
					full[i] = l
				}
			}
		}
		for from := 0; from < len(full); {
			to := from + 1
			for to < len(full) && same(&full[from], &full[to]) {
				to++
			}
			if l := &full[from]; l.Partitions >= 0 {
				pen.run(loadClass(l, highest), r, from, to)
			}
			runs[r] = appendLoad(runs[r], &full[from], to-from)
			from = to
		}
		strip.run(c.ownerClass(int32(at[r])), r, 0, 1)
		if labelled(rows) {
			l := labels[at[r]]
			l.Swatch = c.ownerClass(int32(at[r]))
			m.Labels = append(m.Labels, l)
		}
	}
	m.Paths = pen.paths()
	if m.Labels == nil {
		m.Strip = strip.paths()
		m.First = labels[0]
		m.Last = labels[len(labels)-1]
	}
	return m, runs
}

func fuller(a, b *Load) bool {
	switch {
	case a.Partitions < 0:
		return false
	case b.Partitions < 0 || b.Draining && !a.Draining:
		return true
	}
	return a.Draining == b.Draining && a.Load > b.Load
}

func same(a, b *Load) bool {
	return a.Partitions == b.Partitions && a.Load == b.Load && a.Draining == b.Draining
}

// fraction scales loads to integers for the page's script.
const fraction = 1000

// appendLoad appends a run of equal loads as three numbers: the partition
// count, the load in thousandths (-1 if draining) and the number of columns.
func appendLoad(dst []int64, l *Load, columns int) []int64 {
	load := int64(math.Round(min(l.Load*fraction, 1<<52)))
	switch {
	case l.Partitions < 0:
		load = 0
	case l.Draining:
		load = -1
	}
	return append(dst, int64(l.Partitions), load, int64(columns))
}

// A band is a heatmap row that holds one or more partitions.
type band struct {
	name   string
	owners []int32 // per column, the member that owns most of the row's partitions
	shares []int64 // per column, how many of the row's partitions that member owns
}

// partitions draws the owner heatmap. A row that combines several partitions
// shows their most frequent owner.
func (h *history) partitions(c *Case, rows int) (*heatmap, []band, [][]int64) {
	all := c.partitions()
	m := &heatmap{Kind: "partitions", Title: "Owners of partitions", Columns: h.columns, Rows: rows, RowHeight: rowHeight(rows)}
	order := h.order(all)
	at := split(all, rows)
	if all > fewPartitions {
		m.Note = fmt.Sprintf("%s, grouped by their sequence of owners", count(all, "partition"))
		if rows < all {
			m.Note += fmt.Sprintf(", in %s rows of about %s. Each row has the colour of the member that owns most of "+
				"its partitions", grouped(rows), grouped((all+rows/2)/rows))
		}
		m.Note += "."
	}
	var pen canvas
	bands, runs := make([]band, rows), make([][]int64, rows)
	tally := make([]int64, len(c.Members))
	for r := range rows {
		list := order[at[r]:at[r+1]]
		b := band{name: c.enumerate(list), owners: make([]int32, h.columns), shares: make([]int64, h.columns)}
		for i := range h.columns {
			b.owners[i], b.shares[i] = h.topOwner(list, i, tally)
		}
		for from := 0; from < h.columns; {
			to := from + 1
			for to < h.columns && b.owners[to] == b.owners[from] && b.shares[to] == b.shares[from] {
				to++
			}
			if b.owners[from] != Gone {
				pen.run(c.ownerClass(b.owners[from]), r, from, to)
			}
			runs[r] = append(runs[r], int64(b.owners[from]), b.shares[from], int64(to-from))
			from = to
		}
		bands[r] = b
		if labelled(rows) {
			m.Labels = append(m.Labels, newLabel(b.name, b.name))
		}
	}
	m.Paths = pen.paths()
	return m, bands, runs
}

// topOwner returns the member that owns most of the listed partitions in a
// column, and how many it owns. Ties favour the owner of the middle partition,
// so that rows with several owners vary in colour. tally is scratch space, and
// is all zero on entry and on return.
func (h *history) topOwner(list []int32, column int, tally []int64) (owner int32, n int64) {
	owner = Gone
	nobody := int64(0)
	for _, p := range list {
		switch o := h.ofPartition(p)[column]; o {
		case Gone:
		case Nobody:
			nobody++
		default:
			tally[o]++
			if tally[o] > n || tally[o] == n && o < owner {
				owner, n = o, tally[o]
			}
		}
	}
	if o := h.ofPartition(list[len(list)/2])[column]; o >= 0 && tally[o] == n {
		owner = o
	}
	for _, p := range list {
		if o := h.ofPartition(p)[column]; o >= 0 {
			tally[o] = 0
		}
	}
	if nobody > n {
		return Nobody, nobody
	}
	return owner, n
}

// maxNamed limits the partitions listed in a row's name.
const maxNamed = 4

// enumerate lists the first maxNamed partitions, and the total if there are
// more.
func (c *Case) enumerate(list []int32) string {
	var b strings.Builder
	for i, p := range list {
		if i == maxNamed {
			fmt.Fprintf(&b, ", … %s in all", grouped(len(list)))
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		t := 0
		for p >= c.Topics[t].Partitions {
			p -= c.Topics[t].Partitions
			t++
		}
		b.WriteString(output.Clean(c.Topics[t].Name) + ":" + strconv.Itoa(int(p)))
	}
	return b.String()
}
