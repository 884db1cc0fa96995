package sticky

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

var _ strategy.Explainer = Assignor{}

// Explain reports which of the objectives listed at [Assignor] decided a
// partition's placement. The assignor minimizes the sum of load²/capacity, so
// no single move improves balance. The exceptions are moves prevented by a
// higher-priority objective, Tolerance or Budget. With Locality, Explain solves
// the assignment again to find out whether a partition moved for locality or
// for balance.
func (a Assignor) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Explanation{}, err
	}
	within, err := strategy.ConstraintsOf(ctx, a, table)
	if err != nil {
		return strategy.Explanation{}, err
	}
	classes, err := a.classes(table)
	if err != nil {
		return strategy.Explanation{}, fmt.Errorf("sticky: %w", err)
	}

	// Derive must see the same racks as the solver did.
	shown := table.Group
	if a.LeaderRacks {
		shown = solverinput.ByLeader(g)
	}
	explanation, err := strategy.Derive(shown, answer, of, strategy.Terms{
		Within:   within,
		Classes:  classes,
		Assignor: a.Name(),
		Count:    true,
		Ties:     []strategy.Objective{strategy.ObjectiveRacks, strategy.ObjectiveSpread},
	})
	if err != nil {
		return explanation, err
	}

	// Spread, Locality, PerTopic and Host change the order of the objectives,
	// which Derive does not know.
	if a.Locality {
		localized, err := a.localized(ctx, table, of)
		if err != nil {
			return explanation, err
		}
		decided := solverinput.ExplainLocality(&explanation, localized)
		if decided {
			return explanation, nil
		}
	}
	if a.PerTopic || a.Spread != nil {
		decided := solverinput.ExplainPerTopic(&explanation, a.Spread != nil)
		if decided {
			return explanation, nil
		}
	}
	if a.evenedHost() != "" {
		decided := solverinput.ExplainHosts(&explanation, table.Group, a.Host)
		if decided {
			return explanation, nil
		}
	}

	holder := explanation.Holder()
	if holder == nil || explanation.Decided != strategy.ObjectiveUnknown {
		return explanation, nil
	}

	// Derive looks at this partition alone, and has found no reason for its
	// placement. Name the option or the wider objective that accounts for it.
	say := func(o strategy.Objective, format string, args ...any) {
		explanation.Decided = o
		explanation.Why += " " + fmt.Sprintf(format, args...)
		holder.Says = explanation.Why
	}
	switch {
	case weighted.RanOut(answer.Stopped):
		say(strategy.ObjectiveBudget, "The solver's work budget ran out before it found that move.")
	case a.evenedHost() != "":
		say(strategy.ObjectiveHosts, solverinput.HostsOrOthers, a.Host)
	case a.Tolerance > 0:
		say(strategy.ObjectiveTolerance, "The tolerance allows an imbalance of %d to avoid moves.", a.Tolerance)
	case explanation.Fate == strategy.FatePlaced || explanation.Fate == strategy.FateForced:
		say(strategy.ObjectiveOrder,
			"Racks, topic spread and partition order are optimized across all partitions, not for this one alone.")
	default:
		say(strategy.ObjectiveMovement, "It is part of the smallest set of moves that balances the group.")
	}
	return explanation, nil
}

// localized reports whether a partition moves only because of Locality.
func (a Assignor) localized(ctx context.Context, table *strategy.Table, of strategy.TopicPartition) (bool, error) {
	_, localized, err := a.solve(ctx, table)
	if err != nil {
		return false, fmt.Errorf("sticky: %w", err)
	}

	topic, _ := table.Topic(of.Topic)
	return slices.Contains(localized, int32(table.Base(topic))+of.Partition), nil
}
