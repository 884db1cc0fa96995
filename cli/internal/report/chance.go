package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
)

// Chance holds the least and the greatest value of a result's figures, over the
// orders of member IDs that were tried. It is the JSON field "chance".
type Chance struct {
	Orders     int    `json:"orders"`
	All        bool   `json:"all"` // no other order exists
	Moves      Bounds `json:"moves"`
	Skew       Bounds `json:"skew"`
	Unassigned Bounds `json:"unassigned"`
	RackMisses Bounds `json:"rack_misses"`

	// These are the worst results, by which a strategy is judged.
	MostMoves, LeastEven *simulation.Result `json:"-"`
}

// Bounds holds a figure of the preview itself, and its extremes.
type Bounds struct {
	Here float64 `json:"here"`
	Min  float64 `json:"min"`
	Max  float64 `json:"max"`
}

// Varies reports whether the extremes differ.
func (b Bounds) Varies() bool { return b.Min != b.Max }

// figures lists the fields in the order of [figuresOf].
func (c *Chance) figures() []*Bounds {
	return []*Bounds{&c.Moves, &c.Skew, &c.Unassigned, &c.RackMisses}
}

// figuresOf returns the moves after the start, and the metrics at the end.
func figuresOf(result *simulation.Result) []float64 {
	total := Sum(result.Steps[1:])
	end := &LastStep(result).Metrics
	return []float64{float64(total.Moves()), end.Skew, float64(end.Unassigned), float64(end.RackMisses)}
}

// NewChance starts with the figures of the preview itself.
func NewChance(result *simulation.Result) *Chance {
	c := &Chance{MostMoves: result, LeastEven: result}
	for i, value := range figuresOf(result) {
		*c.figures()[i] = Bounds{Here: value, Min: value, Max: value}
	}
	return c
}

// Add adds the result of another order.
func (c *Chance) Add(result *simulation.Result) {
	// Sums of weights differ in their last digits if they are made in another order.
	const rounding = 1e-9

	c.Orders++
	mostMoves := c.Moves.Max
	for i, value := range figuresOf(result) {
		b := c.figures()[i]
		if value < b.Min*(1-rounding)-rounding {
			b.Min = value
		}
		if value > b.Max*(1+rounding)+rounding {
			b.Max = value
		}
	}

	if c.Moves.Max > mostMoves {
		c.MostMoves = result
	}
	if slices.Compare(unevenness(result), unevenness(c.LeastEven)) > 0 {
		c.LeastEven = result
	}
}

// unevenness orders results by their end, and then by the way there.
func unevenness(r *simulation.Result) []float64 {
	end := judge.OfStep(LastStep(r))
	return []float64{float64(end.Unassigned), end.Regret, judge.Sum(r.Steps).Skew}
}

// Varies reports whether any figure does.
func (c *Chance) Varies() bool {
	return slices.ContainsFunc(c.figures(), func(b *Bounds) bool { return b.Varies() })
}

// Span formats a figure. A sample of the orders may miss the extremes.
func (c *Chance) Span(b Bounds) string {
	if b.Varies() && !c.All {
		return "about " + FromTo(b.Min, b.Max)
	}
	return FromTo(b.Min, b.Max)
}

// byChance follows the first span in a summary.
const byChance = ", depending on random member IDs"

// rest ends a summary with the spans that have no other place in it.
func (c *Chance) rest() (text string) {
	if c.RackMisses.Varies() {
		text = "; " + c.Span(c.RackMisses) + " miss their rack"
	}
	if c.Varies() && !c.Moves.Varies() {
		text += byChance
	}
	return text
}

// FromTo formats a range, or one number if its ends print alike.
func FromTo(low, high float64) string {
	if output.Number(low) == output.Number(high) {
		return output.Number(low)
	}
	return output.Number(low) + " to " + output.Number(high)
}
