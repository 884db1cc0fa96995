package page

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
