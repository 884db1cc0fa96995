package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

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
	// AnySize runs even a large deploy with revisions, which takes several times
	// as long as [Run]; see [DeployTooLarge].
	AnySize bool
}

// DeployTooLarge is the [DeployMoves.Problem] of a deploy for which steps ×
// (partitions + 10 × members) exceeds a million.
const DeployTooLarge = "too large to run again with revisions"

const maxDeploySize = 1_000_000

// Deploys sums up each [Deploy] event of s, and runs it again with revisions from
// the same assignment. r must be the result of [Run] for s and a. Deploys omits
// a deploy that need not move anything, such as one of static members.
//
// It fails if ctx is done or the arguments do not match. A failure of the
// assignor is reported in [DeployMoves.Problem].
func Deploys(ctx context.Context, s *Scenario, r *Result, a strategy.Assignor, o DeployOptions) ([]DeployMoves, error) {
	if !o.Whole && !slices.ContainsFunc(s.Events, isDeploy) {
		return nil, nil
	}
	spans, steps, err := s.deploySpans(o.Whole)
	if err != nil {
		return nil, err
	}
	if steps != len(r.Steps) || o.At != nil && len(o.At) != steps-1 {
		return nil, errors.New("the scenario, its result and its times differ in the number of steps")
	}
	var list []DeployMoves
	for _, span := range spans {
		d := span.count(r)
		if d.Partitions == 0 {
			continue
		}
		d.WithRevisions, err = span.runWithRevisions(ctx, &r.Steps[span.first-1], a, o)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			d.Problem = err.Error()
		default:
			d.WithRevisions.PerPartition = float64(d.WithRevisions.Moves) / float64(d.Partitions)
		}
		list = append(list, d)
	}
	return list, nil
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
	first   int
	changes []change
}

// deploySpans returns the deploys of s, and the number of all steps.
func (s *Scenario) deploySpans(whole bool) (spans []deploySpan, steps int, err error) {
	t, err := newState(s)
	if err != nil {
		return nil, 0, err
	}
	steps = 1
	for i, e := range s.Events {
		changes, err := t.changes(i+1, e)
		if err != nil {
			return nil, 0, err
		}
		switch {
		case whole && i > 0:
			spans[0].changes = append(spans[0].changes, changes...)
		case whole || isDeploy(e):
			spans = append(spans, deploySpan{start: t.clone(), first: steps, changes: changes})
		}
		steps += len(changes)
		for k := range changes {
			_, err = t.apply(i+1, e, &changes[k])
			if err != nil {
				return nil, 0, err
			}
		}
	}
	return spans, steps, nil
}

// count returns the figures without revisions.
func (s *deploySpan) count(r *Result) DeployMoves {
	d := DeployMoves{FirstStep: s.first, LastStep: s.first + len(s.changes) - 1}
	owned := r.Steps[s.first-1].Assignment.Members
	for i := range s.changes {
		d.Moves += len(r.Steps[s.first+i].Moved)
		for _, id := range s.changes[i].leave {
			d.Partitions += strategy.Count(owned[id])
		}
	}
	d.PerPartition = float64(d.Moves) / float64(max(d.Partitions, 1))
	return d
}
