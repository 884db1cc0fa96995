package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// ownStrategy describes the strategy that a live or imported group currently
// uses. It is attached to the result that simulates that strategy.
type ownStrategy struct {
	Protocol    string `json:"protocol"`           // the strategy's name in Kafka
	Inferred    bool   `json:"inferred,omitempty"` // the strategy was guessed from the assignment
	Reproduces  bool   `json:"reproduces"`         // the simulation yields the current assignment
	Approximate bool   `json:"approximate"`
}

// findOwn returns an assignor that models the strategy of a live or imported
// group, or nil if there is no such assignor.
func findOwn(ctx context.Context, s *source.Case) (*candidate, error) {
	spec, reproduces := s.Model(ctx)
	if spec == "" {
		return nil, ctx.Err()
	}
	a, err := specs.Parse(spec)
	if err != nil {
		return nil, err
	}
	own := &ownStrategy{
		Protocol: cmp.Or(s.Origin.Protocol, a.Name()), Inferred: s.Origin.Protocol == "", Reproduces: reproduces,
	}
	own.Approximate = !own.Reproduces || own.Inferred || inexact(spec, &s.Scenario.Group) != ""
	return &candidate{spec: spec, assignor: a, own: own}, nil
}

func isSticky(spec string) bool { return strings.Contains(spec, "sticky") }

func isPerTopic(spec string) bool { return strings.Contains(spec, "per_topic") }

// quoted returns a specification as a shell needs it.
func quoted(spec string) string {
	if strings.ContainsAny(spec, "?&") {
		return "'" + spec + "'"
	}
	return spec
}

// aimNote says which aim the model of a sticky group has, or returns "" if the
// choice does not matter.
func aimNote(own *candidate, g *strategy.Group) string {
	const unknown = "Brokers know only the name sticky, not its parameters. "
	switch {
	case isPerTopic(own.spec):
		return unknown + "This preview assumes per_topic, because the group is even in each topic but not in total."
	case !isSticky(own.spec) || len(g.Topics) < 2:
		return ""
	}
	other := "sticky?per_topic"
	if own.spec != defaultStrategy {
		other += "&cooperative"
	}
	return unknown + "This preview assumes even totals per member, over all topics. " +
		"If the group uses per_topic, add --strategy " + quoted(other) + "."
}

// inexact returns the reason why a simulated sticky assignor may differ from
// the group's real assignor, or "". Each Kafka client's sticky assignor uses
// its own heuristics.
func inexact(spec string, g *strategy.Group) string {
	sticky := isSticky(spec)
	mixed := slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		return !slices.Equal(m.Topics, g.Members[0].Topics)
	})
	switch {
	case sticky && mixed:
		return "members subscribe to different topics"
	case sticky && slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return m.Rack != "" }):
		return "members have racks"
	}
	return ""
}

// previewOwn adds the group's current strategy to the comparison. Tables show
// the current strategy first. They include the default strategy only if it does
// better or there are assertions to check. JSON and YAML keep the default
// strategy first, because scripts expect that order.
func (o *options) previewOwn(ctx context.Context, r *runner, s *source.Case) error {
	own, err := findOwn(ctx, s)
	if err != nil {
		return err
	}
	if own == nil || own.own.Approximate {
		r.doubts.Add(accuracyNote(own, s))
	} else {
		r.notes = append(r.notes, accuracyNote(own, s))
	}
	if own == nil {
		r.standsIn = true
		return nil
	}
	r.assume(s, aimNote(own, &s.Scenario.Group))
	if own.spec == defaultStrategy {
		r.strategies[0].own = own.own
		return nil
	}
	own.assignor = s.JoinersLast(own.assignor)
	r.strategies = append(r.strategies, *own)
	if o.structured() {
		if r.checkSize([]source.Case{*s}) != nil {
			r.strategies = r.strategies[:1]
			r.notes = nil
			r.doubts.Add("the group's own strategy is left out: the result would be too large")
		}
		return nil
	}
	slices.Reverse(r.strategies)
	if isPerTopic(own.spec) && len(s.Scenario.Assertions) == 0 { // even totals are another aim, not a better one
		r.strategies = r.strategies[:1]
		return nil
	}
	if own.own.Inferred || len(s.Scenario.Assertions) > 0 || o.whatIf.asked() {
		return nil
	}
	better, err := defaultIsBetter(ctx, r, &s.Scenario)
	if !better {
		r.strategies = r.strategies[:1]
	}
	return err
}

// defaultIsBetter reports whether the default strategy (second in r) beats the
// group's current strategy (first in r). The strategy that spreads partitions
// more evenly is better. In a tie, the strategy with fewer moves is better.
func defaultIsBetter(ctx context.Context, r *runner, s *simulation.Scenario) (bool, error) {
	var regret [2]float64
	var moves [2]int
	for i, c := range r.strategies {
		result, err := simulation.Run(ctx, s, c.spec, c.assignor)
		if err == nil {
			result, err = byCounts(result)
		}
		if err != nil {
			return false, err
		}
		total := report.Sum(result.Steps)
		regret[i], moves[i] = report.LastStep(result).Metrics.Regret, total.Moves()
	}
	return cmp.Or(cmp.Compare(regret[1], regret[0]), cmp.Compare(moves[1], moves[0])) < 0, nil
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
			"approximate. Name a rules file or a plugin with --strategy.", protocol)
	case own.own.Inferred:
		return fmt.Sprintf("The input does not name the group's strategy, so this preview is approximate: "+
			"%s reproduces the present assignment, but a sticky strategy could too. %s", own.spec, name)
	}
	model := "The group's strategy is " + protocol + ". Its model"
	if own.spec != protocol {
		model += ", " + own.spec + ","
	}
	if !own.own.Reproduces {
		return model + " does not reproduce the present assignment, so this preview is approximate." +
			s.Origin.Hint
	}
	model += " reproduces the present assignment."
	if why := inexact(own.spec, &s.Scenario.Group); why != "" {
		return model + " This preview is approximate, because " + why + "."
	}
	if isSticky(own.spec) || own.spec == "uniform" {
		model += " It predicts the loads and the number of moves, not which partitions move."
	}
	return model
}

// warnOfRange warns if assignkit's range strategy would assign a real group
// differently from Kafka's RangeAssignor.
func (o *options) warnOfRange(ctx context.Context, s *simulation.Scenario) error {
	ours, err := source.Run(ctx, s, "range")
	if err != nil {
		return err
	}
	kafkas, err := source.Run(ctx, s, "range-even")
	if err != nil {
		return err
	}
	same := slices.EqualFunc(ours.Steps, kafkas.Steps, func(a, b simulation.Step) bool {
		return slices.Equal(a.Moved, b.Moved) && a.Metrics == b.Metrics
	})
	if !same || !source.Reproduces(ours) && len(s.Group.Members) > 0 {
		o.Say(o.IO.Name + ": warning: range gives each member ceil(P/C) partitions of a topic, which is " +
			"not what Kafka's range assignor does; use --strategy range-even for that")
	}
	return nil
}

// prepareReal sets the runner up for a live or imported group.
func (o *options) prepareReal(ctx context.Context, r *runner, s *source.Case) error {
	r.counts, o.clients = o.Weights == "", s.Origin.Clients
	weighted := slices.ContainsFunc(s.Scenario.Group.Topics, func(t strategy.Topic) bool { return t.Weights != nil })
	if r.counts && weighted && !o.structured() && len(s.Scenario.Assertions) > 0 {
		r.notes = append(r.notes, "In assertions, loads such as max, min and skew are lags, not the partition counts "+
			"of the table. To assert on counts, add --weights none, which also hides the lag from strategies.")
	}
	if slices.Contains(o.strategies, "range") {
		if err := o.warnOfRange(ctx, &s.Scenario); err != nil {
			return err
		}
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
		note, err := joinerNote(ctx, &r.strategies[i], s)
		if err != nil {
			return err
		}
		r.assume(s, note)
	}
	if o.structured() { // keep standard output machine-readable
		for _, note := range slices.Concat(r.rejections, r.notes) {
			o.Say(o.IO.Name + ": " + note)
		}
	}
	return nil
}

// appendNotes writes the notes on a real group below the tables.
func (r *runner) appendNotes(dst []byte, term output.Terminal) []byte {
	for _, note := range r.notes {
		dst = append(term.Wrap(append(dst, '\n'), output.Cell{Text: note}), '\n')
	}
	return dst
}
