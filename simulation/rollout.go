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
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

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

	eager := strategy.ProtocolOf(assignor) == strategy.ProtocolEager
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
