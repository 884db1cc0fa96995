package bench

import (
	"context"

	"github.com/assignkit/assignkit/cli/internal/advice"
	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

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
	if t.own == nil || !t.finished() {
		return nil
	}

	_, recommended := t.ownVerdict()
	if t.own.Origin == nil && t.strategies == nil {
		recommended = t.soleWinner()
	}

	change := advice.Switch{Group: t.own.description, Own: t.own.model, Start: &t.own.present.start[0], To: recommended}
	for _, s := range t.standings() {
		if s.strategy == recommended && t.own.model != nil {
			change.MovesAfter = s.moves
		} else if t.own.modelOf(s.strategy) != nil {
			change.MovesBefore = s.moves
		}
	}

	list := change.Advise()
	if list == nil && t.own.present.spread != "" {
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
