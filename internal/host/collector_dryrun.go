package host

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// requestDryRun asks the watch for a dry run with the new values, if the group
// is stable. The watch then calls [Collector.dryRun].
func (c *Collector) requestDryRun() {
	c.mu.Lock()
	stable := c.stable
	c.mu.Unlock()
	if stable != nil {
		stable.request.Watch.Measured()
	}
}

// dryRun runs the assignor with the latest signals, and compares the result
// with c.stable, the assignment in effect. If partitions would move, the
// trigger decides whether to ask for a rebalance. Only the assignor knows which
// change of a signal matters, so a threshold for the values could not replace
// this.
//
// try runs the assignor for a round, without sending the assignment.
func (c *Collector) dryRun(
	ctx context.Context, try func(context.Context, *round.Round) *round.Decision, rebalance Rebalance,
) {
	c.mu.Lock()
	stable, late := c.stable, c.arrived
	// A rebalance has begun since the measurement, or signals may start none.
	if stable == nil || c.opts.Signals.HoldDown < 0 && !late && stable.Unread() == 0 && !c.mayResume {
		c.mu.Unlock()
		return
	}
	group := stable.next(time.Now())
	missing := c.store.Apply(c.now(), group)
	c.mu.Unlock()
	// With fewer values than the assignment had, moves would show an outage of
	// the source, and no change in the group.
	if signals.Worse(missing, stable.missing) {
		return
	}

	ctx, cancel := stable.host.withTimeout(ctx)
	defer cancel()
	decision := try(ctx, stable.roundOf(group))
	if decision == nil { // the assignor has failed, hangs or was interrupted
		return
	}

	// Count in both directions, as a partition may have an owner in only one of
	// the assignments.
	before, after := &stable.Assignment, &decision.Assignment
	moved := max(countMoved(before, after), countMoved(after, before))

	// The fields other than Moves decide how long the trigger waits before it
	// asks for a rebalance; see [signals.Trigger].
	dryRun := signals.DryRun{
		Moves:      moved > 0,
		Deliberate: activeChanged(stable.Group, group),
		Lag:        highestLag(group),
		ByLoad:     slices.ContainsFunc(stable.uses, workload.IsSignal),
		Slowed:     slices.ContainsFunc(group.Members, hasSlowedDown),
	}

	c.mu.Lock()
	due := false
	switch {
	case c.stable != stable: // a rebalance began while the assignor ran
	case late: // these values should have decided the assignment, so no hold-down applies
		due = dryRun.Moves
		c.arrived = false
		c.corrections--
	case signals.Worse(stable.missing, missing) && decision.Unread() < stable.Unread():
		// Partitions have no owner because these values were missing. They must
		// not stay unread for a hold-down, which may last for hours, or for ever.
		due = true
	case signals.Worse(stable.missing, missing) && c.mayResume: // nor must new members stay idle that long
		due = dryRun.Moves
		c.mayResume = false
	case c.trigger.RecordDryRun(c.now(), dryRun):
		due = true
		c.corrections = 0 // a correction would break the hold-down
	}
	c.asked = c.asked || due
	c.mu.Unlock()

	if due {
		rebalance(rejoin.SignalsChanged,
			fmt.Sprintf("new values of %s move %d partitions", strings.Join(stable.uses, ", "), moved))
	}
}

// activeChanged reports whether the signal SignalActive has changed. Such a
// change is deliberate, and is not measurement noise.
func activeChanged(was, is *strategy.Group) bool {
	return !slices.EqualFunc(was.Topics, is.Topics, func(a, b strategy.Topic) bool {
		return slices.Equal(a.Signals[strategy.SignalActive], b.Signals[strategy.SignalActive])
	})
}

// countMoved counts the partitions in assignment a that have a different owner,
// or no owner, in assignment b. The lists may be in any order.
func countMoved(a, b *strategy.Assignment) (moved int) {
	for id, list := range a.Members {
		moved += strategy.Count(partitionlist.Difference(list, b.Members[id]))
	}
	return moved
}
