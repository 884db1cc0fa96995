package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/preview"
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
	// At holds the time of each step after the first one, in non-decreasing
	// order. Without it, no member's wait ends before the deploy does.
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

// runWithRevisions runs the deploy from the outcome of the step before it.
func (s *deploySpan) runWithRevisions(
	ctx context.Context, before *Step, assignor strategy.Assignor, options DeployOptions,
) (*RevisionMoves, error) {
	start := s.start
	byBroker := describe.RunsOnBroker(assignor)
	size := int64(len(s.changes)) * (start.partitions + 10*int64(len(start.members)))
	switch {
	case byBroker:
		return nil, errors.New("revisions have no effect if the broker assigns (KIP-848)")
	case describe.IsRaw(assignor):
		return nil, errors.New("revisions have no effect on a strategy with its own wire format")
	case size > maxDeploySize && !options.AnySize:
		return nil, errors.New(preview.DeployTooLarge)
	}

	// s.start has never been rebalanced, so take the leader, generation and
	// owners from the first run. before.Group has the generation of its step's
	// first round.
	start.leader = before.Group.Leader
	start.generation = before.Group.Generation + int32(max(before.Rounds-1, 0))
	start.settle(&before.Assignment, nil)

	// Revisions have no effect on an eager assignor, so run its cooperative
	// form.
	eager := start.protocolWith(assignor) == strategy.ProtocolEager
	start.eager = false
	rerun := &runner{state: start, assignor: strategy.Cooperative(assignor)}
	rerun.rollout = preview.NewRollout(cmp.Or(options.CloseTimeout, 30*time.Second))
	defer rerun.closeHooks(ctx)
	err := rerun.roll(ctx, s, options.At)
	if err != nil {
		// Users often preview a policy in its eager form, and run it cooperatively.
		if !start.noDrain {
			call.AddDoubt(ctx, "revisions", "it fails in a deploy in which members drain: "+err.Error())
		}
		return nil, fmt.Errorf("the run with revisions failed: %w", err)
	}

	return &RevisionMoves{Moves: rerun.revoked, CooperativeForm: eager}, nil
}

// roll applies the steps of a deploy, and then lets all waits end.
func (r *runner) roll(ctx context.Context, span *deploySpan, times []time.Duration) error {
	for i, step := range span.changes {
		// Without times, the steps are a nanosecond apart, which only orders
		// the waits. The times have no entry for the initial step.
		now := time.Duration(i)
		if times != nil {
			now = times[span.first-1+i]
		}

		err := r.waitUntil(ctx, now)
		if err != nil {
			return err
		}
		err = r.applyGracefully(ctx, step)
		if err != nil {
			return fmt.Errorf("%s: %w", step.text, err)
		}
	}

	return r.waitUntil(ctx, math.MaxInt64)
}

// waitUntil advances the rollout's clock. On the way, it rebalances whenever a
// member stops waiting for a partner.
func (r *runner) waitUntil(ctx context.Context, until time.Duration) error {
	for r.rollout.Advance(until) {
		err := r.rebalance(ctx, &Step{})
		if err != nil {
			return err
		}
	}
	return nil
}

// applyGracefully applies a change in which members drain before they leave.
func (r *runner) applyGracefully(ctx context.Context, step change) error {
	current := r.state

	// The change was built without any rebalance, so its members lack the
	// partitions that they own in this run.
	step.replace = slices.Clone(step.replace)
	for i := range step.replace {
		updated := &step.replace[i]
		existing := current.find(updated.ID, updated.InstanceID)
		updated.Owned = existing.Owned
		updated.Generation = existing.Generation
	}

	// The scenario is known to fit the work limit, and this second run must not
	// count against it.
	current.effort = 0
	gone, err := current.update(&step)
	if err != nil {
		return err
	}
	for i := range step.join {
		r.rollout.Start(&step.join[i])
	}

	step.stop = step.leave // revisions matter only to members that drain
	err = r.stopMembers(ctx, &step, gone)
	if err != nil || step.quiet || current.isEmpty() {
		return err
	}
	return r.rebalance(ctx, &Step{})
}
