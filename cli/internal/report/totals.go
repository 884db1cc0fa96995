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
	sum := judge.Sum(steps)
	t := Totals{
		Voluntary: sum.Voluntary, VoluntaryMinimum: sum.VoluntaryMinimum, Forced: sum.Forced, Placed: sum.Placed,
		Steps: len(steps), Policy: sum.Policy,
	}
	for i := range steps {
		t.Rounds += steps[i].Rounds
	}
	return t
}
