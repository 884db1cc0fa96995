package simulation

import (
	"context"
	"strconv"
	"sync/atomic"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// maxGradualRounds limits all rounds of a step.
const maxGradualRounds = 1000

// rebalance runs rounds until no member has a reason to rejoin.
func (r *runner) rebalance(ctx context.Context, step *Step) (err error) {
	// Assignor methods such as Name run unguarded, and may panic.
	defer guard.Recover(&err)
	if r.hooks == nil {
		r.startHooks()
	}

	withheld := map[strategy.TopicPartition]bool{}
	for stalled := 0; stalled < preview.MaxRounds && step.Rounds < maxGradualRounds; {
		again, err := r.runRound(ctx, step)
		if err != nil || !again {
			return err
		}

		// A round makes progress if it withholds a partition for the first
		// time. The first round is not tracked, which spares the usual
		// rebalance of two rounds this work.
		before := len(withheld)
		if step.Rounds > 1 {
			addWithheld(withheld, &step.Assignment)
		}
		if len(withheld) == before {
			stalled++
		}
	}

	return unsettled(step)
}

// runRound runs one round, and reports whether another follows.
func (r *runner) runRound(ctx context.Context, step *Step) (again bool, err error) {
	r.state.generation++
	group := r.state.group()

	// r.hooks belong to r.assignor, so a substitute gets its own for this
	// round.
	chosen, substitute := r.chosen(group)
	protocol := r.state.protocolWith(chosen)
	hooks := r.hooks
	if substitute {
		hooks = preview.NewHooks(group.Name, chosen)
		defer hooks.Close(ctx)
	}

	// As in JoinGroup, the members send their metadata to the leader.
	exchange, err := preview.Join(ctx, hooks, protocol, group)
	if err != nil {
		return false, err
	}
	table, err := r.table.Retabulate(exchange.Group)
	if err != nil {
		return false, err
	}

	// The leader assigns. Fallbacks may report from other goroutines.
	leading, err := hooks.Lead(ctx, group)
	if err != nil {
		return false, err
	}
	round := round.Round{Assignor: chosen, Assign: r.assignor.Assign, Memory: &r.memory}
	if r.rollout != nil {
		round.Rollouts = r.rollout.Reports(group)
	}
	var fallback atomic.Pointer[string]
	watched := preview.WatchFallbacks(leading, func(next string) { fallback.Store(&next) })
	decision, err := exchange.Decide(watched, table, round)
	if err != nil {
		return false, preview.NameUndeclared(leading, chosen, table.Group, err)
	}
	if name := fallback.Load(); name != nil {
		step.Fallback = *name
	}

	// As in SyncGroup, the members receive the assignment, if it is valid.
	assignment := decision.Assignment
	err = table.Validate(&assignment, protocol)
	if err != nil {
		return false, err
	}
	hints, err := exchange.Sync(ctx, decision)
	if err != nil {
		return false, err
	}

	err = r.round(step, table, &assignment, hints)
	if err != nil {
		return false, err
	}
	if r.rollout != nil {
		r.rollout.Note(decision)
		r.moved, _ = moves(table, nil, &assignment, r.moved)
		r.revoked += len(r.moved)
	}

	// Withheld partitions need a follow-up round, and a cooperative member
	// rejoins after it revokes.
	left := r.endDrain(ctx, group, hints)
	again = left || assignment.Withholds() || protocol == strategy.ProtocolCooperative && revokes(group, &assignment)
	return again && !r.state.isEmpty(), nil
}

// chosen returns the assignor that handles g, and whether it is a substitute.
func (r *runner) chosen(g *strategy.Group) (a strategy.Assignor, substitute bool) {
	if c, ok := r.assignor.(preview.Chooser); ok {
		return c.Choose(g)
	}
	return r.assignor, false
}

// protocolWith returns the protocol that the members follow with an assignor.
func (s *state) protocolWith(a strategy.Assignor) strategy.Protocol {
	if s.eager {
		return strategy.ProtocolEager
	}
	return strategy.ProtocolOf(a)
}

// revokes reports whether a member loses a partition. A cooperative member then
// rejoins, even if nobody waits for the partition.
func revokes(g *strategy.Group, a *strategy.Assignment) bool {
	for i := range g.Members {
		if m := &g.Members[i]; !partitionlist.ContainsAll(a.Members[m.ID], m.Owned) {
			return true
		}
	}
	return false
}

func addWithheld(to map[strategy.TopicPartition]bool, a *strategy.Assignment) {
	for _, u := range a.Unassigned {
		if u.Reason == strategy.ReasonWithheld {
			to[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = true
		}
	}
}

// unsettled returns the [*UnsettledError] for a step that ran out of rounds.
func unsettled(step *Step) error {
	const shown = 10
	err := &UnsettledError{Rounds: step.Rounds}
	for _, unassigned := range step.Assignment.Unassigned {
		switch {
		case unassigned.Reason != strategy.ReasonWithheld:
		case len(err.Partitions) < shown:
			err.Partitions = append(err.Partitions, unassigned.Topic+"-"+strconv.Itoa(int(unassigned.Partition)))
		default:
			err.More++
		}
	}
	return err
}
