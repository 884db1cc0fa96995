package simulate

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
)

// A record is the best outcome so far: the fewest unassigned partitions, and
// then the lowest maximum load.
type record struct {
	set        bool
	unassigned int
	load       float64
}

// improve notes an outcome, and reports whether it beats an earlier record.
func (r *record) improve(unassigned int, load float64) bool {
	better := r.set && cmp.Or(cmp.Compare(unassigned, r.unassigned), cmp.Compare(load, r.load)) < 0
	if better || !r.set {
		*r = record{true, unassigned, load}
	}
	return better
}

// records judges one strategy's group sizes, in ascending order.
type records struct {
	lags    report.Lags
	byCount bool // tables count partitions, although the weights are lags

	load, lag record
}

// judge returns a size's outcome, with its verdicts against the smaller sizes.
func (r *records) judge(result *simulation.Result) (outcome, error) {
	step := &result.Steps[0]
	o := newOutcome(step)

	// A size that reads more partitions sets a new record, even with more lag.
	if r.lags != nil {
		highest := slices.Max(append(r.lags.Totals(&step.Assignment), 0))
		isLower := highest < r.lag.load
		o.MaxLag = &highest
		o.lowersLag = r.lag.improve(o.Unassigned, highest) && isLower
	}

	if r.byCount && hasWeights(result) {
		counted, err := byCounts(result)
		if err != nil {
			return o, err
		}
		o.counted = &counted.Steps[0].Metrics
	}

	shown := o
	shown.useCounts()
	o.Helps = r.load.improve(o.Unassigned, shown.ownMax())
	return o, nil
}
