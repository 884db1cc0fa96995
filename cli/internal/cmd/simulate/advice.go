package simulate

import (
	"context"

	"github.com/assignkit/assignkit/cli/internal/advice"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
)

// recommend adds the advice on a case, and the notes on what the models of the
// group's client leave out.
func (r *runner) recommend(ctx context.Context, out *outcomes) (err error) {
	if err := r.recommendDefault(out); err != nil {
		return err
	}

	for _, result := range out.results {
		// The advice has said what the default strategy does in the group's client.
		if r.advice == nil || result.Strategy != defaultStrategy {
			r.note(advice.Unmodelled(r.group, result.Strategy, result))
		}
	}

	for _, c := range r.strategies {
		if c.own != nil {
			out.ownSpec = c.spec
		}
	}

	// The remedy for an alternative could lead back to the group's own strategy.
	result, _ := out.lopsided(output.FullNames())
	if result != nil && !r.standsIn && (out.ownSpec == "" || out.ownSpec == result.Strategy) {
		out.spread, err = advice.Spread(ctx, r.group, result.Strategy, report.LastStep(result))
	}
	return err
}

// recommendDefault advises the default strategy, if it has beaten a real
// group's own.
func (r *runner) recommendDefault(out *outcomes) error {
	if !r.advises || len(out.results) != 2 {
		return nil
	}

	own, alternative := 0, 1
	if out.results[0].Strategy == defaultStrategy { // as in JSON
		own, alternative = 1, 0
	}

	better, err := out.beats(alternative, own)
	if better {
		present := out.results[own]
		change := advice.Switch{
			Group: r.group, Own: r.candidateOf(present).own, Start: &present.Steps[0], To: defaultStrategy,
			MovesBefore: out.allMoves(own), MovesAfter: out.allMoves(alternative),
		}
		r.advice = change.Advise()
	}
	return err
}

// allMoves counts a result's moves at worst, with those of the switch itself.
func (c *outcomes) allMoves(i int) float64 {
	return c.chanceOf(i).Moves.Max + float64(len(c.results[i].Steps[0].Moved))
}

// lopsided returns a result that ends with a lopsided topic, and a sentence on
// that. One serves all forms of sticky: the group's own, or else the first.
func (c *outcomes) lopsided(names *output.Names) (found *simulation.Result, text string) {
	for _, result := range c.results {
		if found != nil && result.Strategy != c.ownSpec {
			continue
		}
		if sentence := advice.Lopsided(result.Strategy, report.LastStep(result), names); sentence != "" {
			found, text = result, sentence
		}
	}
	return found, text
}
