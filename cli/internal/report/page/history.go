package page

import (
	"cmp"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/strategy"
)

// A column is one position on the charts' time axis. It covers one step, or
// several steps in a long simulation.
type column struct {
	from, to int // inclusive range of steps
	event    string
	metrics  strategy.Metrics // total moves and worst balance over the steps
	total    verdict.Total
	rounds   int
	withheld int     // most in any step; not part of metrics.Unassigned
	optimum  float64 // optimal skew in the step with the worst skew
}

// columnsOf groups the steps into chart columns. Column i begins at step at[i].
func columnsOf(c *Case, s *Series, at []int) []column {
	columns := make([]column, len(at)-1)
	for i := range columns {
		col := &columns[i]
		*col = column{from: at[i], to: at[i+1] - 1, event: c.Events[at[i+1]-1]}
		for k := col.from; k <= col.to; k++ {
			col.add(&s.Steps[k], optimum(c, k), k == col.from)
		}
	}
	return columns
}

func optimum(c *Case, step int) float64 {
	if step >= len(c.Optimum) {
		return math.NaN()
	}
	return c.Optimum[step]
}

// add merges a step into the chart column. Move counts are summed, and the
// worst balance is kept. The group's size is that of the latest step.
func (c *column) add(s *Step, optimum float64, first bool) {
	if v := verdict.Of(&s.Metrics); !v.Plain || !v.Sound() {
		optimum = math.NaN() // the case's optimum is not this strategy's
	}
	if s.Metrics.Skew >= c.metrics.Skew {
		c.optimum = optimum
	}
	c.rounds += s.Rounds
	c.total.Add(verdict.Step{Metrics: &s.Metrics, Rounds: s.Rounds, Withheld: s.Withheld, Intended: s.Intended})
	whole := c.total.Verdict()
	c.withheld = whole.Withheld

	merged := s.Metrics
	if !first {
		merged = c.total.Metrics()
		merged.Members = s.Metrics.Members
		merged.Partitions = s.Metrics.Partitions
	}
	merged.Unassigned = whole.Unassigned
	c.metrics = merged
}

// A history holds the member loads and partition owners after the last step of
// each chart column.
type history struct {
	columns int
	loads   []Load  // indexed by member*columns + column
	owners  []int32 // indexed by partition*columns + column
}

func newHistory(c *Case, s *Series, at []int) *history {
	h := &history{columns: len(at) - 1}
	h.loads = make([]Load, len(c.Members)*h.columns)
	h.owners = make([]int32, c.partitions()*h.columns)
	loads, owners := make([]Load, len(c.Members)), make([]int32, c.partitions())
	for i := range loads {
		loads[i].Partitions = Gone
	}
	for i := range owners {
		owners[i] = Gone
	}
	for i := range h.columns {
		for k := at[i]; k < at[i+1]; k++ {
			for _, l := range s.Steps[k].Loads {
				loads[l.Member] = l
			}
			for _, o := range s.Steps[k].Owners {
				owners[o.Partition] = o.Member
			}
		}
		for m := range loads {
			h.loads[m*h.columns+i] = loads[m]
		}
		for p, o := range owners {
			h.owners[p*h.columns+i] = o
		}
	}
	return h
}

func (h *history) ofMember(m int) []Load { return h.loads[m*h.columns : (m+1)*h.columns] }

func (h *history) ofPartition(p int32) []int32 {
	return h.owners[int(p)*h.columns : (int(p)+1)*h.columns]
}

// highest returns the highest load in any column, ignoring draining members.
func (h *history) highest() (highest float64) {
	for i := range h.loads {
		if l := &h.loads[i]; l.Partitions > 0 && !l.Draining {
			highest = max(highest, l.Load)
		}
	}
	return highest
}

// order returns the partitions in display order, which is topic order for a
// small group. If there are more than fewPartitions, partitions with the same
// sequence of owners are placed together.
func (h *history) order(partitions int) []int32 {
	order := make([]int32, partitions)
	for i := range order {
		order[i] = int32(i)
	}
	if partitions > fewPartitions {
		slices.SortStableFunc(order, func(a, b int32) int { return slices.CompareFunc(h.ofPartition(a), h.ofPartition(b), compareOwners) })
	}
	return order
}

// compareOwners sorts member indexes first, then [Nobody], then [Gone].
func compareOwners(a, b int32) int { return cmp.Compare(rank(a), rank(b)) }

func rank(owner int32) int64 {
	if owner < 0 {
		return 1<<32 - int64(owner)
	}
	return int64(owner)
}

// Limits that keep a page quick to open and small enough to email.
const (
	maxCells      = 240_000 // cells in all heatmaps together
	maxSeries     = 120     // strategy results with charts; further results appear only in summaries
	maxMapped     = 24      // a page with more strategy results than this has no heatmaps
	maxColumns    = 240     // columns in one chart
	maxTableRows  = 2_000   // rows in all summary tables
	maxTabled     = 2_500   // chart columns in all series together; each column also adds a table row
	maxMeasured   = 6_000   // replaces maxTabled on a page without heatmaps
	maxMembers    = 500     // rows in a load heatmap
	maxPartitions = 250
	fewPartitions = 40 // most rows that a heatmap can label
)

// A plan divides the page's size limits among the strategy results ([Series]).
type plan struct {
	series int  // number of series to draw
	mapped bool // whether to draw heatmaps
	cells  int  // heatmap cells per series
	tabled int  // chart columns per series
}

func newPlan(d *Data) plan {
	n := 0
	for i := range d.Cases {
		n += len(d.Cases[i].Series)
	}
	return planFor(n)
}

// planFor returns the plan of a page with n strategy results.
func planFor(n int) plan {
	p := plan{mapped: n <= maxMapped, series: max(1, min(n, maxSeries))}
	p.cells, p.tabled = maxCells/p.series, maxTabled/p.series
	if !p.mapped {
		p.tabled = maxMeasured / p.series
	}
	return p
}

// columns returns the column boundaries. Column i covers the steps in the range
// [at[i], at[i+1]).
func (p *plan) columns(steps int) (at []int) {
	return split(steps, min(maxColumns, max(p.tabled, maxColumns/8)))
}

// rows returns the row counts of the member heatmap and the partition heatmap,
// which share the limit of p.cells cells.
func (p *plan) rows(columns, members, partitions int) (memberRows, partitionRows int) {
	most := max(2*fewPartitions, p.cells/max(1, columns))
	partitionRows = min(partitions, maxPartitions, most/2)
	return min(members, maxMembers, most-partitionRows), partitionRows
}

// split divides n items into at most parts runs of nearly equal length. Run i
// is [at[i], at[i+1]).
func split(n, parts int) (at []int) {
	parts = min(n, parts)
	at = make([]int, parts+1)
	for i := range at {
		at[i] = int(int64(i) * int64(n) / int64(max(1, parts)))
	}
	return at
}
