package sticky

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

var _ optional.ConstraintDelegator[strategy.Constrainer] = Assignor{}

// ConstrainedBy returns Within; see [strategy.ConstrainerOf].
func (a Assignor) ConstrainedBy() strategy.Constrainer { return a.Within }

// Signals returns the signals that Within uses; see [strategy.SignalUser].
func (a Assignor) Signals() []string {
	if user, ok := a.Within.(strategy.SignalUser); ok {
		return user.Signals()
	}
	return nil
}

func (a Assignor) solveWithin(
	ctx context.Context, t *strategy.Table, input *balance.Problem, o balance.Options,
) (answer strategy.Assignment, localized []int32, err error) {
	c, err := a.Within.Constraints(ctx, t)
	if err != nil {
		return answer, nil, err
	}
	if (c.Together != nil || c.Limit != nil) && (a.Tolerance != 0 || a.Host != "" || a.Locality || a.LeaderRacks) {
		return answer, nil, errors.New("the constraints Together and Limit cannot be combined with Tolerance, " +
			"Host, Locality or LeaderRacks")
	}
	if (c.Together != nil || c.Limit != nil) && a.PerTopic {
		return answer, nil, errors.New("the constraints Together and Limit cannot be combined with PerTopic")
	}
	p := &weighted.Problem{Problem: *input}
	p.Constrain(weighted.Constraints(c))
	r, err := weighted.Solve(ctx, p, weighted.Options{Exact: true, PerTopic: a.PerTopic, Even: o, Budget: a.Budget})
	if err != nil {
		return answer, nil, err
	}
	for _, move := range r.Moves {
		if move.Reason == weighted.Localized {
			localized = append(localized, move.Partition)
		}
	}
	answer = t.AssignmentWithin(r.Owner, c)
	answer.Stopped = r.Stopped
	err = optional.MarkIntended(ctx, a.Within, t.Group, answer.Unassigned)
	return answer, localized, err
}
