package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/advice"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// findOwn returns an assignor that models the strategy of a live or imported
// group, or nil if there is no such assignor.
func findOwn(ctx context.Context, s *source.Case) (*candidate, error) {
	own, err := s.OwnStrategy(ctx)
	if own == nil || err != nil {
		return nil, err
	}

	a, err := specs.Parse(own.Spec)
	if err != nil {
		return nil, err
	}
	return &candidate{Spec: own.Spec, Assignor: a, own: own}, nil
}

// previewOwn adds the group's current strategy to the comparison. Tables show
// the current strategy first. They include the default strategy only if it does
// better or there are assertions to check. JSON and YAML keep the default
// strategy first, because scripts expect that order.
func (o *options) previewOwn(ctx context.Context, sim *runner, input *source.Case) error {
	model, err := findOwn(ctx, input)
	if err != nil {
		return err
	}

	if model == nil || model.own.Approximate {
		sim.doubts.Add(accuracyNote(model, input))
	} else {
		sim.note(accuracyNote(model, input))
	}
	if model == nil {
		sim.standsIn = true
		return nil
	}
	sim.parsed = append(sim.parsed, model.Strategy)
	sim.group.Model = model.Spec
	sim.note(input.AimNote(model.own))

	// So far, the default strategy is the only candidate. It need not run
	// twice.
	if model.Spec == specs.Default {
		sim.strategies[0].own = model.own
		return nil
	}

	model.unplaced = model.Assignor
	model.Assignor = input.JoinersLast(model.Assignor)
	sim.strategies = append(sim.strategies, *model)

	// A guess about new members is no reason to switch a group that is balanced.
	isBalanced := sim.group.Loads != nil && sim.group.Loads.Balanced
	sim.advises = !model.own.MayBeSticky && (!isBalanced || !o.GuessesJoiners(&input.Scenario.Group))

	if o.format.Structured() {
		if sim.checkSize([]source.Case{*input}) != nil {
			sim.strategies = sim.strategies[:1]
			sim.doubts.Add("the group's own strategy is left out: the result would be too large")
		}
		return nil
	}

	// From here on the group's strategy is first, so [:1] drops the default.
	slices.Reverse(sim.strategies)
	if model.own.IsPerTopic() && len(input.Scenario.Assertions) == 0 {
		// The default's even totals are another aim, not a better result.
		sim.strategies = sim.strategies[:1]
		return nil
	}

	// Both stay if the group's strategy is only a guess, or for assertions.
	// --what-if compares the two itself, at each group size.
	sim.hidesLoser = !model.own.MayBeSticky && len(input.Scenario.Assertions) == 0
	return nil
}

// beats reports whether the result with index i is better than that with index
// k, each in its worst order of member IDs. The one that spreads partitions more
// evenly is. In a tie, the one with fewer moves is.
func (c *outcomes) beats(i, k int) (bool, error) {
	var regret, moves [2]float64
	for side, index := range []int{i, k} {
		worst := c.chanceOf(index).LeastEven
		counted, err := byCounts(&simulation.Result{Steps: []simulation.Step{worst.Steps[0], *report.LastStep(worst)}})
		if err != nil {
			return false, err
		}
		regret[side] = report.LastStep(counted).Metrics.Regret
		moves[side] = c.allMoves(index)
	}
	return cmp.Or(cmp.Compare(regret[0], regret[1]), cmp.Compare(moves[0], moves[1])) < 0, nil
}

// chanceOf returns the spans of a result, also if nothing varies.
func (c *outcomes) chanceOf(i int) *report.Chance {
	return cmp.Or(c.findings[i].chance, report.NewChance(c.results[i]))
}

// accuracyNote returns a note on how accurately the simulation models a real group's
// strategy.
func accuracyNote(own *candidate, s *source.Case) string {
	const name = "Name it with --strategy, or add the output of --describe --state."
	protocol := output.Clean(s.Origin.Protocol)
	switch {
	case own == nil && s.Origin.Protocol == "":
		return "The input does not name the group's strategy, so this preview with sticky is approximate. " + name
	case own == nil:
		return fmt.Sprintf("There is no model of the group's strategy, %s, so this preview with sticky is "+
			"approximate. If it is a rules file or a plugin, name that with --strategy%s.",
			protocol, source.CooperativeHint(protocol))
	}

	text := s.Accuracy(own.own, "preview")
	if !own.own.Approximate && (own.own.IsSticky() || own.Spec == "uniform") {
		text += " It predicts the loads and the number of moves, not which partitions move."
	}
	return text
}

// prepareReal sets the runner up for a live or imported group.
func (o *options) prepareReal(ctx context.Context, r *runner, s *source.Case) error {
	r.counts, o.clients = o.Weights == "", s.Origin.Clients
	weighted := slices.ContainsFunc(s.Scenario.Group.Topics, func(t strategy.Topic) bool { return t.Weights != nil })
	if r.counts && weighted && !o.format.Structured() && len(s.Scenario.Assertions) > 0 {
		r.note("In assertions, loads such as max, min and skew are lags, not the partition counts " +
			"of the table. To assert on counts, add --weights none, which also hides the lag from strategies.")
	}
	if len(s.Scenario.Group.Members) == 0 || o.failover {
		return nil
	}
	if len(o.strategies) == 0 {
		if err := o.previewOwn(ctx, r, s); err != nil {
			return err
		}
	}
	for i := range r.strategies {
		o.tryEdit(ctx, r, &r.strategies[i], s)
	}
	if o.format.Structured() { // keep standard output machine-readable
		for _, note := range r.rejections {
			o.Say(o.IO.Name + ": " + note)
		}
	}
	return nil
}

// appendNotes writes the notes on a real group below the tables.
func (r *runner) appendNotes(dst []byte, term output.Terminal) []byte {
	for _, note := range r.notes {
		dst = term.Line(append(dst, '\n'), output.Plain, note)
	}
	return dst
}

// recommend adds the advice on a case, and the notes on what the models of the
// group's client leave out.
func (r *runner) recommend(ctx context.Context, out *outcomes) (err error) {
	if err := r.recommendDefault(out); err != nil {
		return err
	}

	for _, result := range out.results {
		// The advice has said what the default strategy does in the group's client.
		if r.advice == nil || result.Strategy != specs.Default {
			r.note(advice.Unmodelled(r.group, result.Strategy, result))
		}
	}

	// If one strategy leaves more members idle than another, a switch helps too.
	couldDoBetter := func(result *simulation.Result) bool { return !report.HasSurplus(report.LastStep(result)) }
	if len(out.results) > 0 && !slices.ContainsFunc(out.results, couldDoBetter) && !r.group.HasSurplus() {
		out.remark(output.Capitalise(description.Surplus) + ".")
	}

	for _, c := range r.strategies {
		if c.own != nil {
			out.ownSpec = c.Spec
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
	if out.results[0].Strategy == specs.Default { // as in JSON
		own, alternative = 1, 0
	}

	better, err := out.beats(alternative, own)
	passes := len(out.findings[alternative].failed.Reported) == 0
	if better && passes && !report.HasSurplus(report.LastStep(out.results[own])) {
		present := out.results[own]
		change := advice.Switch{
			Group: r.group, Own: r.candidateOf(present).own, Start: &present.Steps[0], To: specs.Default,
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

// tryEdit says if a real group's leader would reject a rules file or a plugin as
// an edit of its policy. Like the leader, it runs the candidate without its
// fallbacks on the group as it is now.
func (o *options) tryEdit(ctx context.Context, sim *runner, tested *candidate, input *source.Case) {
	if input.Origin.BrokerAssigned || !describe.CanChange(tested.Assignor) {
		return
	}

	// Only a strategy with the group's protocol name can be an edit.
	spec := output.Clean(tested.Spec)
	name := strings.TrimPrefix(tested.Assignor.Name(), "cooperative-")
	inUse := strings.TrimPrefix(input.Origin.Protocol, "cooperative-")
	if name != inUse {
		if input.Origin.HasPolicy {
			sim.note(output.Clean(fmt.Sprintf("Strategy %s is no edit of the group's policy: its "+
				"protocol name is %s, not %s. Running members refuse another name, which takes two deploys.",
				spec, name, inUse)))
		}
		return
	}

	chain := describe.Assignor(tested.Assignor)
	now := input.Scenario
	now.Events = nil

	result, err := simulation.Run(ctx, &now, tested.Spec, chain.WithoutFallbacks())
	if ctx.Err() != nil {
		return
	}

	verdict := "The group's leader would reject " + spec + " as an edit: "
	if err != nil {
		tested.rejected = "it fails: " + err.Error()
		// The preview may end with the whole error, and then prints no notes.
		firstLine, _, _ := strings.Cut(tested.rejected, "\n")
		o.Say(o.IO.Name + ": " + verdict + output.Clean(firstLine))
		return
	}

	// The leader also rejects an edit that unintentionally leaves owned
	// partitions without an owner.
	unread := dropped(&now.Group, &result.Steps[0].Assignment, diagnose.SuspectsOf(chain.Root().First))
	if unread == "" {
		return
	}
	tested.rejected = "it would leave " + unread
	advice := "To stop reading a topic, remove it from the members' subscriptions."
	if _, ok := strategy.As[*rules.File](chain); ok {
		advice = "If they are meant to stay unread, name them in the rule allow_unread."
	}
	sim.rejections = append(sim.rejections, verdict+output.Clean(tested.rejected)+". They are read now. "+advice)
}

// appendRejections writes the verdicts of [options.tryEdit].
func appendRejections(dst []byte, rejections []string, term output.Terminal) []byte {
	for _, text := range rejections {
		dst = term.Line(dst, output.Bad, text)
	}
	return dst
}

// dropped describes the partitions that have an owner in g, and that a leaves
// unread without intending to. It returns "" if there are none.
func dropped(g *strategy.Group, a *strategy.Assignment, suspects diagnose.Suspects) string {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return "" // unreachable, as the simulation has accepted the group
	}
	lost := edit.Dropped(t, a, func(i int) bool { return t.Owner(i) != strategy.NoOwner })
	return diagnose.UnassignedOf(g, &strategy.Assignment{Unassigned: lost}, suspects).Warning()
}
