package bench

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
)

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
			"If it is a rules file or a plugin, name that with --strategy.", protocol)
	}
	return g.Accuracy(m, "comparison")
}
