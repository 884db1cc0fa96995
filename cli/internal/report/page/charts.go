package page

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/internal/group/verdict"
)

// chartHeight is the height of the moves and skew charts, in pixels.
const chartHeight = 88

// A chart plots one metric over the steps.
type chart struct {
	Kind    string
	Title   string
	About   string
	Columns int
	Height  int
	Top     string // the number at the upper end of the scale
	Ticks   string // the number of the last step; "" if step 0 is the only step
	Bars    []path
	Lines   []path
}

// A scale holds the axis limits that all charts of a case share, so that
// strategies can be compared by eye.
type scale struct {
	moves   int
	skew    float64
	load    float64
	optimum bool // the optimum is known for at least one step

	unassigned bool // some step has unassigned partitions
}

func (s *scale) fit(columns []column) {
	for i := range columns {
		c := &columns[i]
		s.moves = max(s.moves, c.metrics.Voluntary+c.metrics.Forced)
		s.skew = max(s.skew, c.metrics.Skew)
		s.unassigned = s.unassigned || c.metrics.Unassigned > 0
		if !math.IsNaN(c.optimum) {
			s.optimum, s.skew = true, max(s.skew, c.optimum)
		}
	}
}

// movesChart draws a stacked bar for each column. From the bottom, a bar shows
// forced moves, moves needed for balance, and avoidable moves. atStart is the
// number of moves in step 0, which summaries count separately.
func movesChart(columns []column, limits *scale, atStart int) *chart {
	plot := &chart{
		Kind: "moves", Title: "Partitions that move", Columns: len(columns), Height: chartHeight,
		Top: grouped(limits.moves),
	}
	if last := columns[len(columns)-1].to; last > 0 {
		plot.Ticks = grouped(last)
	}
	gap := 0.2
	if len(columns) > maxColumns/4 {
		gap = 0
	}

	var pen canvas
	var total, most, busiest, pendingExcess int
	unit := float64(chartHeight) / float64(max(1, limits.moves))
	for i := range columns {
		// If the minimum is only a lower bound, voluntary moves cannot be split
		// into needed and avoidable ones.
		metrics := &columns[i].metrics
		own := verdict.Of(metrics)
		excess := pendingExcess + own.Excess
		needed := metrics.Voluntary - min(excess, metrics.Voluntary)
		class := "needed"
		if own.Bound {
			needed = metrics.Voluntary
			class = "voluntary"
		}

		// A group's history has the excess in the round that revokes partitions,
		// and their moves in the next one.
		pendingExcess = 0
		if columns[i].withheld > 0 && !own.Bound {
			pendingExcess = max(0, excess-metrics.Voluntary)
		}

		moves := metrics.Voluntary + metrics.Forced
		unit := unit
		if moves > 0 {
			unit = max(unit, 1/float64(moves)) // keep the bar at least one pixel high
		}

		// In SVG, y grows downwards, so the stack starts at chartHeight.
		floor := float64(chartHeight)
		for _, part := range []struct {
			class string
			moves int
		}{{"forced", metrics.Forced}, {class, needed}, {"excess", metrics.Voluntary - needed}} {
			top := floor - unit*float64(part.moves)
			pen.bar(part.class, i, gap, top, floor)
			floor = top
		}

		total += moves
		if moves > most {
			most, busiest = moves, i
		}
	}
	plot.Bars = pen.paths()

	plot.About = "No partition moves."
	if total > 0 {
		plot.About = fmt.Sprintf("%s in all, at most %s in %s.",
			grouped(total), grouped(most), columns[busiest].name())
	}
	if atStart > 0 {
		plot.About = fmt.Sprintf("%s after the start and %s at the start, at most %s in %s.",
			grouped(total-atStart), grouped(atStart), grouped(most), columns[busiest].name())
	}
	return plot
}

// skewChart plots the actual and the optimal skew as lines.
func skewChart(columns []column, s *scale) *chart {
	c := &chart{Kind: "skew", Title: "Skew", Columns: len(columns), Height: chartHeight, Top: decimal(s.skew)}
	if slices.ContainsFunc(columns, func(c column) bool { return !math.IsNaN(c.optimum) }) {
		c.Title = "Skew, compared with the optimum"
	}
	y := func(skew float64) float64 { return chartHeight - 1 - (chartHeight-2)*skew/math.Max(s.skew, 1e-9) }
	var area, lines canvas
	worst, at := 0.0, 0
	for i := range columns {
		col := &columns[i]
		if col.metrics.Members == 0 {
			continue
		}
		if !math.IsNaN(col.optimum) {
			area.bar("above", i, 0, y(col.metrics.Skew), y(col.optimum))
			lines.level("least", i, y(col.optimum),
				i > 0 && columns[i-1].metrics.Members > 0 && !math.IsNaN(columns[i-1].optimum))
		}
		lines.level("skew", i, y(col.metrics.Skew), i > 0 && columns[i-1].metrics.Members > 0)
		if col.metrics.Skew > worst {
			worst, at = col.metrics.Skew, i
		}
	}
	c.Bars, c.Lines = area.paths(), lines.paths()
	c.About = fmt.Sprintf("At most %s in %s.", decimal(worst), columns[at].name())
	if worst == 0 {
		c.About = "0 throughout."
	}
	return c
}

// level draws a horizontal line across a chart column. If connect is set, the
// line is joined to the previous column's line.
func (a *canvas) level(class string, column int, y float64, connect bool) {
	a.add(class, func(d []byte) []byte {
		if connect {
			d = number(append(d, 'V'), y)
		} else {
			d = number(append(d, 'M'), float64(column))
			d = number(append(d, ' '), y)
		}
		return number(append(d, 'H'), float64(column+1))
	})
}

// name returns the column's step or range of steps.
func (c *column) name() string {
	if c.from == c.to {
		return "step " + grouped(c.from)
	}
	return "steps " + grouped(c.from) + " to " + grouped(c.to)
}

// A path holds the shapes of one CSS class. The class sets the colour, so dark
// mode and print can override it.
type path struct {
	Class string
	D     string // SVG path data
}

// A canvas collects shapes by class, in order of first use.
type canvas struct {
	classes []string
	shapes  map[string][]byte
}

func (a *canvas) add(class string, draw func([]byte) []byte) {
	if a.shapes == nil {
		a.shapes = map[string][]byte{}
	}
	d, known := a.shapes[class]
	if !known {
		a.classes = append(a.classes, class)
	}
	a.shapes[class] = draw(d)
}

// run fills columns [from, to) of a heatmap row with one thick line.
func (a *canvas) run(class string, row, from, to int) {
	a.add(class, func(d []byte) []byte {
		d = strconv.AppendInt(append(d, 'M'), int64(from), 10)
		d = strconv.AppendInt(append(d, ' '), int64(row), 10)
		return strconv.AppendInt(append(d, 'h'), int64(to-from), 10)
	})
}

// bar draws one segment of a bar, narrowed by gap.
func (a *canvas) bar(class string, column int, gap, top, bottom float64) {
	if top >= bottom {
		return
	}
	a.add(class, func(d []byte) []byte {
		d = number(append(d, 'M'), float64(column)+gap/2)
		d = number(append(d, ' '), top)
		d = number(append(d, 'h'), 1-gap)
		d = number(append(d, 'v'), bottom-top)
		return append(number(append(d, 'h'), gap-1), 'z')
	})
}

func (a *canvas) paths() []path {
	out := make([]path, len(a.classes))
	for i, class := range a.classes {
		out[i] = path{Class: class, D: string(a.shapes[class])}
	}
	return out
}

// number appends a coordinate with at most two decimals.
func number(dst []byte, x float64) []byte {
	from := len(dst)
	dst = strconv.AppendFloat(dst, x, 'f', 2, 64)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	if dst[len(dst)-1] == '.' {
		dst = dst[:len(dst)-1]
	}
	if string(dst[from:]) == "-0" {
		dst = append(dst[:from], '0')
	}
	return dst
}
