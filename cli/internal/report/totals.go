package report

import "github.com/assignkit/assignkit/simulation"

// Totals holds a strategy's sums over several steps, in JSON form.
type Totals struct {
	Voluntary        int `json:"voluntary"`
	VoluntaryMinimum int `json:"voluntary_minimum"` // counts only steps that rebalance
	Forced           int `json:"forced"`
	Placed           int `json:"placed"`
	Rounds           int `json:"rounds"`
	Steps            int `json:"steps"`
}

// Moves returns the total number of partition moves.
func (t *Totals) Moves() int { return t.Voluntary + t.Forced }

// Sum returns the totals over the given steps.
func Sum(steps []simulation.Step) Totals {
	t := Totals{Steps: len(steps)}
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
	var e Extremes
	first := true
	for i := range steps {
		m := &steps[i].Metrics
		if m.Members == 0 {
			continue
		}
		if first {
			e.Min, first = m.Min, false
		}
		e.Max, e.Min, e.Skew = max(e.Max, m.Max), min(e.Min, m.Min), max(e.Skew, m.Skew)
	}
	return e
}
