// Package judge applies package verdict to simulated and recorded steps, and
// explains missing verdicts. A strategy is judged by what it balances, within
// its constraints. Where its optimum is not known, there is no verdict.
package judge

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Sum returns the metrics of several steps; see [verdict.Total].
func Sum(steps []simulation.Step) *strategy.Metrics { return new(totalOf(steps).Metrics()) }

// OfSteps returns the verdict on several steps.
func OfSteps(steps []simulation.Step) verdict.Verdict { return totalOf(steps).Verdict() }

func totalOf(steps []simulation.Step) *verdict.Total {
	var total verdict.Total
	for i := range steps {
		s := &steps[i]
		v := OfStep(s)
		total.Add(verdict.Step{Metrics: &s.Metrics, Rounds: s.Rounds, Withheld: v.Withheld, Intended: v.Intended})
	}
	return &total
}

// OfStep returns the verdict on a step. A recorded step ends with withheld
// partitions if the group changed, or the trace ended, between two rounds.
func OfStep(s *simulation.Step) verdict.Verdict {
	return verdict.OfAssignment(&s.Metrics, &s.Assignment)
}

// Unweighted returns a copy of a group whose partitions all count the same. It
// shares the members with g.
func Unweighted(g *strategy.Group) *strategy.Group {
	counted := *g
	counted.Topics = slices.Clone(g.Topics)
	for i := range counted.Topics {
		counted.Topics[i].Weights = nil
	}
	return &counted
}

// Recorded sets the Policy of a measured step that a real group made. All that
// is known of its assignor is the protocol name.
func Recorded(s *simulation.Step, protocol string) error {
	if ByCounts(protocol) && !s.Metrics.Bound {
		return nil
	}
	t, err := strategy.Tabulate(s.Group)
	if err != nil {
		return err
	}
	m, err := t.MeasureFor(context.Background(), named{protocol: protocol}, &s.Assignment)
	s.Metrics.Policy = m.Policy
	return err
}

// named stands in for an assignor in a measurement. It cannot assign.
type named struct {
	strategy.Assignor
	protocol string
}

func (n named) Name() string { return n.protocol }

func (n named) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	b := strategy.Balance{Assignor: n.protocol}
	if !ByCounts(n.protocol) {
		b.Of = strategy.BalancesUnknown
	}
	return b, nil
}

// Notes explains the figures that a table of verdicts omits or qualifies.
func Notes(verdicts []verdict.Verdict) (list []string) {
	note := func(text string, applies func(verdict.Verdict) bool) {
		if slices.ContainsFunc(verdicts, applies) {
			list = append(list, text)
		}
	}
	note("Regret, minimum and excess go by each strategy's own aim and constraints.",
		func(v verdict.Verdict) bool { return !v.Plain })
	note(`"-": no verdict where partitions are unassigned or constraints are broken`,
		func(v verdict.Verdict) bool { return !v.Sound() })
	note(`"-": no regret while partitions are withheld for the next round`,
		func(v verdict.Verdict) bool { return v.Withheld > 0 })
	note(`"<=" and "-": the exact optimum is unknown, as with weighted partitions`,
		func(v verdict.Verdict) bool { return v.Plain && v.Bound })
	note(`"-": no verdict, because the strategy's own optimum is not known`,
		func(v verdict.Verdict) bool { return v.Sound() && !v.Plain && (v.Bound || !v.Known) })
	return list
}
