package bench

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/advice"
	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

// opening returns the first paragraph of a report.
func (t *tables) opening() string {
	verdict, recommended := t.ownVerdict()
	ranking := strings.TrimSpace(verdict + " " + t.headline(recommended) + " " + t.partialHeadline())
	if t.own.described().HasSurplus() && t.strategies == nil && len(t.fails) == 0 {
		ranking = "No strategy can give every member a partition, so none is advised."
	}
	return strings.TrimSpace(t.assertionVerdict() + " " + strings.Join(append(t.caveats(), ranking), " "))
}

// ownVerdict says whether a strategy would do better than a real group's own,
// and by how much, and returns that strategy too. The text is "" if the group's
// strategy is unknown, ran alone or failed an assertion, or if only more
// partitions help.
func (t *tables) ownVerdict() (text, recommended string) {
	if t.own == nil || t.own.model == nil || len(t.suite.Strategies) < 2 || !t.finished() ||
		t.own.described().HasSurplus() || t.fails[t.own.model.Spec] {
		return "", ""
	}
	all := t.standings()
	own := all[slices.IndexFunc(all, func(s standing) bool { return s.strategy == t.own.model.Spec })]
	rivals := where(all, func(s standing) bool { return s != own && s.excluded == "" })

	name := "the group's strategy, " + own.strategy
	if t.own.model.Inferred {
		name = "the group's likely strategy, " + own.strategy
	}
	if own.excluded != "" || len(rivals) == 0 {
		return output.Clean("No strategy can be ranked against " + name + "."), ""
	}

	text, recommended = t.rankAgainst(own, name, rivals)

	// Moves and skew do not show a lopsided topic, which other strategies avoid.
	if lopsided := t.own.present.lopsided; lopsided != "" && recommended == "" {
		text = lopsided
	} else if lopsided != "" {
		text += " " + lopsided
	}

	// The runs start from the model's own assignment, not from the present one.
	if t.own.isUnbalanced() && own.balanced() && !own.ownAim {
		text = "The group is unbalanced now, but by the model of its strategy a rebalance would even it. " + text
	}
	return output.Clean(text), recommended
}

// isUnbalanced reports whether the group's present loads could be more even.
func (g *ownGroup) isUnbalanced() bool {
	return g.description != nil && g.description.Loads != nil && !g.description.Loads.Balanced
}

// rankAgainst compares rivals, which are sorted by moves, with the group's own
// strategy. Balance comes first, because a member that has everything loses
// little. Otherwise a rival does better if it wins in moves or skew, and loses
// in neither.
func (t *tables) rankAgainst(own standing, name string, rivals []standing) (text, recommended string) {
	balanced := where(rivals, func(s standing) bool { return s.balanced() && !own.isEvener(s) })
	if own.uneven() && !own.ownAim && len(balanced) > 0 {
		best := slices.MinFunc(balanced, bySkewAndMoves)
		return fmt.Sprintf("%s, did not stay balanced. %s did, and so would do better. It made %s.",
			output.Capitalise(name), best.strategy, t.margin(best, own)), best.strategy
	}

	winsOne := where(rivals, func(s standing) bool { return s.moves < own.moves || s.isEvener(own) })
	better := where(winsOne, func(s standing) bool {
		// The worst skew alone can hide an imbalance in other steps.
		losesBalance := own.isEvener(s) || s.uneven() && !s.isEvener(own)
		return s.moves <= own.moves && !losesBalance
	})

	switch {
	case len(better) > 0:
		// Few moves come cheap without balance, so the evenest one leads.
		best := slices.MinFunc(better, bySkewAndMoves)
		text = fmt.Sprintf("%s would do better than %s. It made %s.", best.strategy, name, t.margin(best, own))
		if own.ownAim {
			text += " However, " + own.strategy + " balances something other than the loads that the skew compares."
		}
		return text, best.strategy
	case len(winsOne) > 0:
		rival := winsOne[0]
		text = fmt.Sprintf("No strategy here would do better than %s, in both moves and balance. %s made %s.",
			name, rival.strategy, t.margin(rival, own))
		if rival.uneven() && rival.skew == own.skew {
			text += " It did not stay balanced."
		}
		return text, ""
	}
	return fmt.Sprintf("No strategy here would do better than %s.", name), ""
}

func bySkewAndMoves(a, b standing) int { return cmp.Or(bySkew(a, b), cmp.Compare(a.moves, b.moves)) }

// margin sets the moves and the skew of s against those of the group's
// strategy.
func (t *tables) margin(s, own standing) string {
	text := t.moves(s) + ", against " + output.Number(own.moves)
	if s.moves < own.moves {
		// Rounding down keeps 100% for no moves at all.
		if percent := math.Floor(100 * (own.moves - s.moves) / own.moves); percent > 0 {
			text += fmt.Sprintf(" (%.0f%% fewer)", percent)
		}
	}

	if s.skew == own.skew {
		return text + ", with the same skew"
	}
	return fmt.Sprintf("%s, and a skew of up to %s, against %s", text, output.Number(s.skew), output.Number(own.skew))
}

// A presentState is what advice needs to know of the user's group as it is.
type presentState struct {
	spec     string            // of the group's strategy
	start    []simulation.Step // the one step without events, under that
	lopsided string            // names a topic that is uneven now, or is ""
	spread   string            // how to mend that
}

// examinePresent runs the group without events. If its strategy is unknown,
// range stands in, as that is the default of most clients. width is the
// terminal's.
func (g *ownGroup) examinePresent(ctx context.Context, width int) error {
	spec := "range-even"
	if g.model != nil {
		spec = g.model.Spec
	}
	scenario := g.Scenario
	scenario.Events = nil
	result, err := source.Run(ctx, &scenario, spec)
	if err != nil {
		return err
	}

	step := &result.Steps[0]
	var ids []string
	for _, member := range step.Group.Members {
		ids = append(ids, member.ID)
	}
	g.present = presentState{spec: spec, start: result.Steps}
	if g.model == nil {
		return nil
	}

	g.present.lopsided = advice.Lopsided(spec, step, output.ShortNames(ids, width).Prefixed(g.Origin.Clients))
	if g.present.lopsided != "" {
		g.present.spread, err = advice.Spread(ctx, g.description, spec, step)
	}
	return err
}

// noteUnmodelled says what the models of the group's strategy and of the named
// ones leave out. For another strategy, the advice to use it says so.
func (o *options) noteUnmodelled() {
	present := &o.own.present
	for _, spec := range append([]string{present.spec}, o.strategies...) {
		o.note(advice.Unmodelled(o.own.description, spec, &simulation.Result{Steps: present.start}))
	}
}

// advice says how to switch the user's group to the best strategy, or else how
// to mend its lopsided topics. It returns nil if the verdict asks for neither.
func (t *tables) advice() []clients.Advice {
	if t.own == nil || !t.finished() || t.own.described().HasSurplus() {
		return nil
	}

	_, recommended := t.ownVerdict()
	if t.own.Origin == nil && t.strategies == nil || t.own.model != nil && t.fails[t.own.model.Spec] {
		recommended = t.soleWinner()
	}

	change := advice.Switch{Group: t.own.description, Own: t.own.model, Start: &t.own.present.start[0], To: recommended}
	for _, s := range t.standings() {
		if s.strategy == recommended && t.own.model != nil {
			change.MovesAfter = s.moves
		} else if t.own.modelOf(s.strategy) != nil {
			change.MovesBefore = s.moves
		}
		if t.fails[s.strategy] {
			change.Failing = append(change.Failing, s.strategy)
		}
	}

	// The remedy for lopsided topics may be a strategy that has failed.
	list := change.Advise()
	if list == nil && t.own.present.spread != "" && change.Failing == nil {
		return []clients.Advice{{Text: t.own.present.spread}}
	}
	return list
}

// soleWinner returns the balanced strategy with the fewest moves, or "" if
// there is a tie.
func (t *tables) soleWinner() string {
	balanced := where(t.standings(), func(s standing) bool { return s.excluded == "" && s.balanced() })
	if len(balanced) == 0 || len(balanced) > 1 && balanced[1].moves == balanced[0].moves {
		return ""
	}
	return balanced[0].strategy
}
