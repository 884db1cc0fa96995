package source

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Measured returns the [strategy.Table] and the load model of a valid group.
// The model is nil if the group has no load measurements.
func Measured(g *strategy.Group) (*strategy.Table, *workload.Model) {
	signals := func(t strategy.Topic) bool {
		return t.Signals[strategy.SignalLoadWork] != nil || t.Signals[strategy.SignalLoadBacklog] != nil
	}
	if !slices.ContainsFunc(g.Topics, signals) {
		return nil, nil // skip Tabulate, which is expensive for a large group
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return nil, nil // the simulation reports this error
	}
	return t, workload.ModelOf(t)
}

// unmeasured returns a doubt if an assignor uses load signals but no step has
// load measurements. In all other cases, it returns "".
func (s *Case) unmeasured(spec string, a strategy.Assignor, result *simulation.Result) string {
	measured := func(g *strategy.Group) bool {
		_, model := Measured(g)
		return model != nil
	}
	if !slices.ContainsFunc(strategy.SignalsOf(a), workload.IsSignal) || result.Ever(measured) {
		return ""
	}
	note := "strategy " + output.Clean(spec) + " has no measurements of this group"
	if strings.TrimPrefix(a.Name(), "cooperative-") == "load" {
		note += ", so it assigns as sticky does"
	}
	note += ". Members measure their load with Config.MeasureLoad, while records arrive."
	switch {
	case s.Origin == nil && s.Past == nil:
		note += fmt.Sprintf(" In a scenario, give topics the signal %s.", strategy.SignalLoadWork)
	case s.Origin != nil && s.Origin.LoadErr != nil:
		note += " They may do so already, but " + output.Clean(output.OneLine(s.Origin.LoadErr.Error()))
	}
	return note
}
