package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
)

// defaultStrategies lists the strategies to compare if --strategy is not given.
// Readers take "range" for Kafka's range assignor, so it never runs without
// that. The user's group gets only the one that clients have.
func (o *options) defaultStrategies() []string {
	switch {
	case o.own == nil:
		return []string{"sticky", "range-even", "range", "roundrobin"}
	case o.own.Origin != nil && o.own.Origin.BrokerAssigned:
		return []string{"uniform", "broker-range", "sticky"}
	}
	return []string{"sticky", "range-even", "roundrobin"}
}

// rangeNotes tells the two range strategies apart, if the suite has the one
// that is not Kafka's.
func rangeNotes(s *bench.Suite) []string {
	isRange := func(s bench.Strategy) bool { return s.Spec == "range" || strings.HasPrefix(s.Spec, "range?") }
	if !slices.ContainsFunc(s.Strategies, isRange) {
		return nil
	}
	return []string{"Kafka's range assignor is range-even; range rounds each member's share up."}
}

// modelOf returns the model if spec names it, or else nil. g may be nil.
func (g *ownGroup) modelOf(spec string) *source.OwnStrategy {
	if g == nil || g.model == nil || g.model.Spec != spec {
		return nil
	}
	return g.model
}

// withModel puts the group's own strategy first in a list, unless the user has
// named it. g may be nil.
func (g *ownGroup) withModel(list, named []string) []string {
	if g == nil || g.model == nil || slices.Contains(named, g.model.Spec) {
		return list
	}

	others := slices.DeleteFunc(slices.Clone(list), func(spec string) bool { return spec == g.model.Spec })
	return append([]string{g.model.Spec}, others...)
}

// isOnlyForComparison reports whether a strategy runs only because it is the
// group's. Assertions are about the strategies that --strategy names.
func (o *options) isOnlyForComparison(spec string) bool {
	return o.own.modelOf(spec) != nil && o.strategies != nil && !slices.Contains(o.strategies, spec)
}

// accuracyNote says how well the model stands for a real group's strategy.
func (g *ownGroup) accuracyNote() string {
	const addState = "Add the output of --describe --state."
	m, protocol := g.model, output.Clean(g.Origin.Protocol)
	switch {
	case m == nil && g.Origin.Protocol == "":
		return "The input does not name the group's strategy, so it is not among those compared. " + addState
	case m == nil:
		return fmt.Sprintf("There is no model of the group's strategy, %s, so it is not compared. "+
			"If it is a rules file or a plugin, name that with --strategy%s.",
			protocol, source.CooperativeHint(protocol))
	}
	return g.Accuracy(m, "comparison")
}

// prepare gives the suite its strategies. With the user's group, those depend
// on the group, and the workloads on the signals that the strategies read.
func (o *options) prepare(ctx context.Context, s *bench.Suite) error {
	if o.own == nil {
		return o.parse(s)
	}
	if o.own.Origin != nil {
		model, err := o.own.OwnStrategy(ctx)
		if err != nil {
			return err
		}
		o.own.model = model
		if model != nil {
			o.own.description.Model = model.Spec
		}
	}

	if err := o.parse(s); err != nil {
		return err
	}
	return o.prepareGroup(ctx, s)
}

// parse creates the strategies. The caller closes o.parsed.
func (o *options) parse(s *bench.Suite) (err error) {
	list := o.strategies
	if len(list) == 0 {
		list = o.defaultStrategies()
	}

	o.parsed, err = specs.ParseList(o.io, o.own.withModel(list, o.strategies), nil)
	o.labels = o.parsed.Labels()
	for _, parsed := range o.parsed {
		s.Strategies = append(s.Strategies, bench.Strategy(parsed))
	}
	return err
}
