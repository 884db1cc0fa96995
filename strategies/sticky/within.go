package sticky

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// ConstrainedBy returns Within; see [strategy.ConstrainerOf].
func (a Assignor) ConstrainedBy() strategy.Constrainer { return a.Within }

// Signals returns the signals that Within uses; see [strategy.SignalUser].
func (a Assignor) Signals() []string {
	if user, ok := a.Within.(strategy.SignalUser); ok {
		return user.Signals()
	}
	return nil
}

// solveWithin is the part of solve for an assignor with constraints, or with
// classes that are not known.
func (a Assignor) solveWithin(
	ctx context.Context, table *strategy.Table, problem *weighted.Problem, options balance.Options,
) (answer strategy.Assignment, localized []int32, err error) {
	var constraints strategy.Constraints
	if a.Within != nil {
		constraints, err = a.Within.Constraints(ctx, table)
	}
	if err != nil {
		return answer, nil, err
	}

	// Units and limits may need the heuristic solver, which lacks these options.
	heuristic := constraints.Together != nil || constraints.Limit != nil
	if heuristic && (a.Tolerance != 0 || a.Host != "" || a.Locality || a.LeaderRacks) {
		return answer, nil, errors.New("the constraints Together and Limit cannot be combined with Tolerance, " +
			"Host, Locality or LeaderRacks")
	}
	perTopic := a.PerTopic || a.Spread != nil
	if heuristic && perTopic {
		return answer, nil, errors.New("the constraints Together and Limit cannot be combined with PerTopic or Spread")
	}

	problem.Constrain(weighted.Constraints(constraints))
	result, err := weighted.Solve(ctx, problem, weighted.Options{
		PerTopic: perTopic, Even: options, Budget: a.Budget, Trim: true,
	})
	if err != nil {
		return answer, nil, err
	}

	for _, move := range result.Moves {
		if move.Reason == weighted.Localized {
			localized = append(localized, move.Partition)
		}
	}
	answer = table.AssignmentWithin(result.Owner, constraints)
	answer.Stopped = result.Stopped
	err = call.MarkIntended(ctx, a.Within, table.Group, answer.Unassigned)
	return answer, localized, err
}
