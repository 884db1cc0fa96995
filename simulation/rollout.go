package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/preview"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// runWithRevisions runs the deploy from the outcome of the step before it.
func (s *deploySpan) runWithRevisions(
	ctx context.Context, before *Step, a strategy.Assignor, o DeployOptions,
) (*RevisionMoves, error) {
	t := s.start
	_, byBroker := strategy.As[preview.BrokerAssignor](a)
	size := int64(len(s.changes)) * (t.partitions + 10*int64(len(t.members)))
	switch {
	case byBroker:
		return nil, errors.New("revisions have no effect if the broker assigns (KIP-848)")
	case protocol.IsRaw(a):
		return nil, errors.New("revisions have no effect on a strategy with its own wire format")
	case size > maxDeploySize && !o.AnySize:
		return nil, errors.New(DeployTooLarge)
	}
	t.leader = before.Group.Leader
	t.generation = before.Group.Generation + int32(max(before.Rounds-1, 0))
	t.settle(&before.Assignment, nil)
	r := &runner{state: t, assignor: strategy.Cooperative(a)}
	r.rollout = preview.NewRollout(cmp.Or(o.CloseTimeout, 30*time.Second))
	defer r.closeHooks()
	err := r.roll(ctx, s, o.At)
	if err != nil {
		return nil, fmt.Errorf("the run with revisions failed: %w", err)
	}
	return &RevisionMoves{Moves: r.revoked, CooperativeForm: strategy.ProtocolOf(a) == strategy.ProtocolEager}, nil
}

// roll applies the steps of a deploy, and then lets all waits end.
func (r *runner) roll(ctx context.Context, s *deploySpan, times []time.Duration) error {
	for i, c := range s.changes {
		at := time.Duration(i) // only orders the waits
		if times != nil {
			at = times[s.first-1+i]
		}
		err := r.waitUntil(ctx, at)
		if err != nil {
			return err
		}
		err = r.applyGracefully(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.text, err)
		}
	}
	return r.waitUntil(ctx, math.MaxInt64)
}

// waitUntil rebalances whenever a member stops waiting for a partner.
func (r *runner) waitUntil(ctx context.Context, at time.Duration) error {
	for r.rollout.Advance(at) {
		err := r.rebalance(ctx, &Step{})
		if err != nil {
			return err
		}
	}
	return nil
}

// applyGracefully applies a change in which members drain before they leave.
func (r *runner) applyGracefully(ctx context.Context, c change) error {
	t, leaving := r.state, c.leave
	c.leave, c.replace = nil, slices.Clone(c.replace)
	for i := range c.replace {
		m := &c.replace[i]
		now := t.find(m.ID, m.InstanceID)
		m.Owned, m.Generation = now.Owned, now.Generation
	}
	for _, id := range leaving {
		m := t.raw(t.find(id, t.known[id].instance))
		if len(m.Owned) == 0 {
			c.leave = append(c.leave, id)
			continue
		}
		m.Draining = true
		c.replace = append(c.replace, m)
		r.rollout.Stop(id)
	}
	for i := range c.join {
		r.rollout.Start(&c.join[i])
	}
	err := r.applyInRollout(&c)
	if err != nil || c.quiet || len(t.members) == 0 {
		return err
	}
	return r.rebalance(ctx, &Step{})
}

// endRolloutRound counts a round's moves, and removes the members that have
// drained: they leave in place of rejoining. It reports whether a round follows.
func (r *runner) endRolloutRound(t *strategy.Table, a *strategy.Assignment, again bool) (bool, error) {
	r.moved, _ = moves(t, nil, a, r.moved)
	r.revoked += len(r.moved)
	drained := r.rollout.Drained()
	err := r.applyInRollout(&change{leave: drained})
	return (again || len(drained) > 0) && len(r.state.members) > 0, err
}

func (r *runner) applyInRollout(c *change) error {
	r.state.effort = 0 // the scenario has passed this limit already
	r.stopMembers(c)
	gone, err := r.state.update(c)
	for i := range gone {
		r.revoked += strategy.Count(gone[i].Owned)
		r.rollout.Leave(gone[i].ID)
	}
	return err
}
