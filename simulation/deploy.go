package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// DeployMoves sums up a whole deploy. Even if each step is minimal, a partition
// may move to a member that stops later, and so move again.
type DeployMoves struct {
	FirstStep int `json:"first_step"`
	LastStep  int `json:"last_step"`
	// Partitions counts those that the replaced members owned before the deploy.
	// Each must move, so the lower bound of PerPartition is 1.
	Partitions   int     `json:"partitions"`
	Moves        int     `json:"moves"` // of any partition, without revisions
	PerPartition float64 `json:"per_partition"`

	WithRevisions *RevisionMoves `json:"with_revisions,omitempty"`
	Problem       string         `json:"problem,omitempty"` // why WithRevisions is nil
}

// RevisionMoves counts the moves of a deploy whose old and new members differ in
// the consumer's Config.Revision.
type RevisionMoves struct {
	Moves        int     `json:"moves"`
	PerPartition float64 `json:"per_partition"`
	// CooperativeForm is true for an eager assignor. Revisions have no effect on
	// it, so the figures are those of [strategy.Cooperative] around it.
	CooperativeForm bool `json:"cooperative_form,omitempty"`
}

// DeployOptions holds the optional settings of [Deploys].
type DeployOptions struct {
	// Whole treats all events together as one deploy.
	Whole bool
	// At holds the time of each step after the start, in non-decreasing order.
	// Without it, no member's wait ends before the deploy does.
	At []time.Duration
	// CloseTimeout limits the members' waits as in the consumer. The default is
	// 30 s.
	CloseTimeout time.Duration
	// AnySize runs a deploy with revisions even if steps × (partitions + 10 ×
	// members) exceeds a million. That takes several times as long as [Run].
	AnySize bool
}

const maxDeploySize = 1_000_000

// Deploys sums up each [Deploy] event of a scenario, and runs it again with
// revisions from the same assignment. The result must be that of [Run] for the
// scenario and the assignor. Deploys omits a deploy that need not move
// anything, such as one of static members.
//
// It fails if ctx is done or the arguments do not match. A failure of the
// assignor is reported in [DeployMoves.Problem].
func Deploys(
	ctx context.Context, scenario *Scenario, result *Result, assignor strategy.Assignor, options DeployOptions,
) ([]DeployMoves, error) {
	if !options.Whole && !slices.ContainsFunc(scenario.Events, isDeploy) {
		return nil, nil
	}

	spans, steps, err := scenario.deploySpans(options.Whole)
	if err != nil {
		return nil, err
	}
	if steps != len(result.Steps) || options.At != nil && len(options.At) != steps-1 {
		return nil, errors.New("the scenario, its result and its times differ in the number of steps")
	}

	ctx = guard.ForStrategy(ctx, result.Strategy)
	ctx = guard.At(ctx, "deploy with revisions")
	var deploys []DeployMoves
	for _, span := range spans {
		deploy := span.count(result)
		if deploy.Partitions == 0 {
			continue
		}

		// If the second run fails, the figures without revisions still stand.
		deploy.WithRevisions, err = span.runWithRevisions(ctx, &result.Steps[span.first-1], assignor, options)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			deploy.Problem = err.Error()
		default:
			deploy.WithRevisions.PerPartition = float64(deploy.WithRevisions.Moves) / float64(deploy.Partitions)
		}
		deploys = append(deploys, deploy)
	}
	return deploys, nil
}

func isDeploy(e Event) bool {
	switch e.(type) {
	case Deploy, *Deploy:
		return true
	}
	return false
}

// A deploySpan holds the steps of one deploy.
type deploySpan struct {
	start   *state // the members and topics before the first step
	first   int    // the index of the first step in Result.Steps
	changes []change
}

// deploySpans returns the deploys of s, and the number of all steps. If whole
// is true, all events together form one deploy.
func (s *Scenario) deploySpans(whole bool) (spans []deploySpan, steps int, err error) {
	current, err := newState(s)
	if err != nil {
		return nil, 0, err
	}

	// The initial assignment is the first step.
	steps = 1
	for i, event := range s.Events {
		changes, err := current.changes(i+1, event)
		if err != nil {
			return nil, 0, err
		}

		switch {
		case whole && i > 0:
			spans[0].changes = append(spans[0].changes, changes...)
		case whole || isDeploy(event):
			spans = append(spans, deploySpan{start: current.clone(), first: steps, changes: changes})
		}
		steps += len(changes)

		// Apply every event, because a later deploy starts from its outcome.
		for k := range changes {
			_, err = current.apply(i+1, event, &changes[k])
			if err != nil {
				return nil, 0, err
			}
		}
	}

	return spans, steps, nil
}

// count returns the figures without revisions.
func (s *deploySpan) count(result *Result) DeployMoves {
	deploy := DeployMoves{FirstStep: s.first, LastStep: s.first + len(s.changes) - 1}
	owned := result.Steps[s.first-1].Assignment.Members
	for i := range s.changes {
		// The metrics count the same moves as Moved, which a run may not keep.
		metrics := &result.Steps[s.first+i].Metrics
		deploy.Moves += metrics.Voluntary + metrics.Forced

		for _, id := range s.changes[i].leave {
			deploy.Partitions += strategy.Count(owned[id])
		}
	}

	deploy.PerPartition = float64(deploy.Moves) / float64(max(deploy.Partitions, 1))
	return deploy
}
