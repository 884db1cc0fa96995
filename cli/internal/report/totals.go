package report

import (
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Totals holds a strategy's sums over several steps, in JSON form.
type Totals struct {
	Voluntary        int `json:"voluntary"`
	VoluntaryMinimum int `json:"voluntary_minimum"` // counts only steps that rebalance
	Forced           int `json:"forced"`
	Placed           int `json:"placed"`
	Rounds           int `json:"rounds"`
	Steps            int `json:"steps"`

	Policy strategy.PolicyMetrics `json:"policy,omitzero"`
}

// Moves returns the total number of partition moves.
func (t *Totals) Moves() int { return t.Voluntary + t.Forced }

// Sum returns the totals over the given steps.
func Sum(steps []simulation.Step) Totals {
	t := Totals{Steps: len(steps), Policy: judge.Sum(steps).Policy}
	for i := range steps {
		s := &steps[i]
		t.Voluntary += s.Metrics.Voluntary
		t.Forced += s.Metrics.Forced
		t.Placed += s.Metrics.Placed
		t.Rounds += s.Rounds
		if s.Rounds > 0 { // without a rebalance, no move was possible
			t.VoluntaryMinimum += s.Metrics.VoluntaryMinimum
		}
	}
	return t
}

// Extremes holds the worst balance seen in any step.
type Extremes struct{ Max, Min, Skew float64 }

// Worst returns the extremes over all steps that have members.
func Worst(steps []simulation.Step) Extremes {
	m := judge.Sum(steps)
	return Extremes{Max: m.Max, Min: m.Min, Skew: m.Skew}
}
