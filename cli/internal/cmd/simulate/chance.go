package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/chance"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/simulation"
)

// spans holds the least and the greatest value of a result's figures, over the
// orders of member IDs that were tried. It is the JSON field "chance".
type spans struct {
	Orders     int    `json:"orders"`
	All        bool   `json:"all"` // no other order exists
	Moves      bounds `json:"moves"`
	Skew       bounds `json:"skew"`
	Unassigned bounds `json:"unassigned"`
	RackMisses bounds `json:"rack_misses"`
}

// bounds holds a figure of the preview itself, and its extremes.
type bounds struct {
	Here float64 `json:"here"`
	Min  float64 `json:"min"`
	Max  float64 `json:"max"`
}

func (b *bounds) varies() bool { return b.Min != b.Max }

// figures lists the fields in the order of [figuresOf].
func (s *spans) figures() []*bounds {
	return []*bounds{&s.Moves, &s.Skew, &s.Unassigned, &s.RackMisses}
}

// figuresOf returns the moves after the start, and the metrics at the end.
func figuresOf(result *simulation.Result) []float64 {
	total := report.Sum(result.Steps[1:])
	end := &report.LastStep(result).Metrics
	return []float64{float64(total.Moves()), end.Skew, float64(end.Unassigned), float64(end.RackMisses)}
}

func newSpans(result *simulation.Result) *spans {
	s := &spans{}
	for i, value := range figuresOf(result) {
		*s.figures()[i] = bounds{Here: value, Min: value, Max: value}
	}
	return s
}

func (s *spans) add(result *simulation.Result) {
	// Sums of weights differ in their last digits if they are made in another order.
	const rounding = 1e-9

	s.Orders++
	for i, value := range figuresOf(result) {
		b := s.figures()[i]
		if value < b.Min*(1-rounding)-rounding {
			b.Min = value
		}
		if value > b.Max*(1+rounding)+rounding {
			b.Max = value
		}
	}
}

// sentence puts the figures that vary into words.
func (s *spans) sentence(result *simulation.Result) string {
	moves := "the moves total %s here"
	if len(result.Steps) == 2 {
		moves = fmt.Sprintf("%%s of %d move here", report.Partitions(report.LastStep(result)))
	}
	about := "about "
	if s.All {
		about = ""
	}

	var parts []string
	for i, format := range []string{moves, "the skew is %s here", "%s are unassigned here", "%s miss their rack here"} {
		if b := s.figures()[i]; b.varies() {
			here := fmt.Sprintf(format, output.Number(b.Here))
			parts = append(parts, here+", and "+about+output.Number(b.Min)+" to "+output.Number(b.Max))
		}
	}

	parts[0] = "With " + result.Strategy + ", " + parts[0] + " depending on random member IDs"
	return strings.Join(parts, ". Also, ") + "."
}

// tryOrders repeats a result with other orders of the member IDs. It remarks on the
// figures that vary, and returns their spans, or nil if none does.
func (r *runner) tryOrders(
	ctx context.Context, input *source.Case, tested candidate, result *simulation.Result, out *outcomes,
) (*spans, error) {
	orders := input.Orders(result.Steps)
	if !leftToChance(input, result, orders) {
		return nil, nil
	}

	limit := r.affordableOrders(input, tested, result)
	if limit == 0 {
		if sortsByID(tested.assignor) || len(input.Scenario.Assertions) > 0 {
			out.remark("With " + tested.spec +
				", this preview is too large to try other orders of the IDs that a broker " +
				"makes up. --full tries some.")
		}
		return nil, nil
	}

	// The first run has collected the assignor's doubts. These runs would
	// repeat them, so they get a collector that nobody reads.
	ctx, _ = call.CollectDoubts(ctx)

	// Other orders are made with new IDs. They say nothing about an assignor
	// that matches or hashes the IDs.
	script := chance.NewScript(&input.Scenario, result)
	if !sortsByID(tested.assignor) && !script.Repeats(ctx, orders, tested.assignor) {
		out.remark("With " + tested.spec +
			", the result depends on more than the order of member IDs, so other orders " +
			"were not tried.")
		return nil, ctx.Err()
	}

	found, err := r.measureOrders(ctx, input, tested, script, orders, limit, result)
	if err != nil || !slices.ContainsFunc(found.figures(), (*bounds).varies) {
		return nil, err
	}

	text := found.sentence(result)
	if input.Origin != nil && !input.Origin.BrokerAssigned && input.CountsJoiners() {
		text += " If you know the new client IDs, give them to --join."
	}
	out.remark(text)
	return found, nil
}

// leftToChance reports whether another order could change a figure or an assertion.
func leftToChance(s *source.Case, result *simulation.Result, orders chance.Orders) bool {
	fellBack := slices.ContainsFunc(result.Steps, func(step simulation.Step) bool { return step.Fallback != "" })
	switch {
	case len(orders.Free) == 0 || len(orders.Free)+len(orders.Fixed) == 1:
		return false
	case fellBack: // that is a doubt already, and each run would fail again
		return false
	}

	// Members of one count are alike until an event or an assertion picks one.
	return len(result.Steps) > 1 || len(s.Scenario.Assertions) > 0
}

// measureOrders runs up to limit orders, and adds a doubt for each assertion that
// one of them breaks.
func (r *runner) measureOrders(ctx context.Context, input *source.Case, tested candidate, script *chance.Script,
	orders chance.Orders, limit int, result *simulation.Result,
) (*spans, error) {
	const other = "if a broker makes up other member IDs"

	// The spans must be in the table's units, which may be partition counts.
	shown, err := r.asShown(result)
	if err != nil {
		return nil, err
	}
	found := newSpans(shown)
	recheck := input.Recheck(ctx, result)

	tried, all := orders.Try(limit)
	found.All = all
	for order := range tried {
		again, err := script.Run(ctx, order, tested.plain())
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			// The preview itself has succeeded, so this is only a doubt.
			r.doubts.Add(fmt.Sprintf("%sstrategy %s fails %s: %v", source.Prefix(input.Name), tested.spec, other, err))
			found.All = false
			break
		}

		for _, text := range recheck.On(ctx, again, other) {
			r.doubts.Add(text + ". If the real members' order is fixed, name them")
		}

		shown, err = r.asShown(again)
		if err != nil {
			return nil, err
		}
		found.add(shown)
	}
	return found, nil
}
