package page

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/memberid"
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
// highest load. The second result is the data for [scriptSeries.Loads].
func (h *history) members(source *Case, rows int, highest float64) (*heatmap, [][]int64) {
	plot := &heatmap{
		Kind: "members", Title: "Load of members", Columns: h.columns, Rows: rows, RowHeight: rowHeight(rows),
	}
	bounds := split(len(source.Members), rows)
	if rows < len(source.Members) {
		plot.Note = fmt.Sprintf("%s in %s rows. Each row shows the highest load among its members.",
			count(len(source.Members), "member"), grouped(rows))
	}

	var pen, strip canvas
	labels := memberLabels(source.Members)
	runs := make([][]int64, rows)
	for row := range rows {
		fullest := make([]Load, h.columns)
		for i := range fullest {
			fullest[i].Partitions = Gone
			for k := bounds[row]; k < bounds[row+1]; k++ {
				if l := h.ofMember(k)[i]; fuller(&l, &fullest[i]) {
					fullest[i] = l
				}
			}
		}

		// Equal neighbours become one run, which keeps the page small. Columns
		// in which the row has no member stay blank.
		for from := 0; from < len(fullest); {
			to := from + 1
			for to < len(fullest) && same(&fullest[from], &fullest[to]) {
				to++
			}
			if l := &fullest[from]; l.Partitions >= 0 {
				pen.run(loadClass(l, highest), row, from, to)
			}
			runs[row] = appendLoad(runs[row], &fullest[from], to-from)
			from = to
		}

		strip.run(source.ownerClass(int32(bounds[row])), row, 0, 1)
		if labelled(rows) {
			l := labels[bounds[row]]
			l.Swatch = source.ownerClass(int32(bounds[row]))
			plot.Labels = append(plot.Labels, l)
		}
	}
	plot.Paths = pen.paths()

	// Rows that are too thin for names get a strip of the members' colours.
	if plot.Labels == nil {
		plot.Strip = strip.paths()
		plot.First = labels[0]
		plot.Last = labels[len(labels)-1]
	}
	return plot, runs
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
// shows their most frequent owner. It also returns the rows, and the data for
// [scriptSeries.Owners].
func (h *history) partitions(source *Case, rows int) (*heatmap, []band, [][]int64) {
	total := source.partitions()
	plot := &heatmap{
		Kind: "partitions", Title: "Owners of partitions", Columns: h.columns, Rows: rows, RowHeight: rowHeight(rows),
	}
	order := h.order(total)
	bounds := split(total, rows)
	if total > fewPartitions {
		plot.Note = fmt.Sprintf("%s, grouped by their sequence of owners", count(total, "partition"))
		if rows < total {
			plot.Note += fmt.Sprintf(
				", in %s rows of about %s. Each row has the colour of the member that owns most of its partitions",
				grouped(rows), grouped((total+rows/2)/rows))
		}
		plot.Note += "."
	}

	var pen canvas
	bands := make([]band, rows)
	runs := make([][]int64, rows)
	tally := make([]int64, len(source.Members))
	for row := range rows {
		list := order[bounds[row]:bounds[row+1]]
		current := band{
			name: source.enumerate(list), owners: make([]int32, h.columns), shares: make([]int64, h.columns),
		}
		for i := range h.columns {
			current.owners[i], current.shares[i] = h.topOwner(list, i, tally)
		}

		// Equal neighbours become one run, which keeps the page small.
		for from := 0; from < h.columns; {
			to := from + 1
			for to < h.columns && current.owners[to] == current.owners[from] &&
				current.shares[to] == current.shares[from] {
				to++
			}
			if current.owners[from] != Gone {
				pen.run(source.ownerClass(current.owners[from]), row, from, to)
			}
			runs[row] = append(runs[row], int64(current.owners[from]), current.shares[from], int64(to-from))
			from = to
		}

		bands[row] = current
		if labelled(rows) {
			plot.Labels = append(plot.Labels, newLabel(current.name, current.name))
		}
	}
	plot.Paths = pen.paths()
	return plot, bands, runs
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

// A label names a heatmap row. If it does not fit, the style sheet truncates
// Head and keeps Tail, because member IDs and partition names differ at the
// end.
type label struct {
	Text       string // the full name
	Head, Tail string
	Swatch     string // CSS class of the member's colour; "" for no swatch
}

func newLabel(full, short string) label {
	const tail = 8 // enough characters to keep an ending such as "3-f6de~2"
	runes := []rune(short)
	at := max(0, len(runes)-tail)
	return label{Text: full, Head: string(runes[:at]), Tail: string(runes[at:])}
}

// uuid matches the UUID that a broker appends to a client ID.
var uuid = regexp.MustCompile(`-` + memberid.UUID)

// memberLabels returns a short, distinct label for each member id.
func memberLabels(ids []string) []label {
	short := make([]string, len(ids))
	for i, id := range ids {
		short[i] = uuid.ReplaceAllStringFunc(id, func(suffix string) string { return suffix[:len("-0000")] })
	}
	if len(slices.Compact(slices.Sorted(slices.Values(short)))) < len(ids) {
		short = ids
	}
	const columns = 96 // ShortNames allows each name a quarter of this width
	names, labels := output.ShortNames(short, columns), make([]label, len(ids))
	for i, id := range ids {
		labels[i] = newLabel(output.Clean(id), names.Show(short[i]))
	}
	return labels
}
