package leader

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/leader/signals"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// trial runs the assignor on a stable group with the latest signals, and asks
// for a rebalance if the result would move partitions. It does nothing while
// more signals are missing than at the last assignment, as the result would be
// unreliable.
func (c *collector) trial(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.AssignTimeout)
	defer cancel()
	c.mu.Lock()
	was := c.stable
	if was == nil || c.opts.Signals.HoldDown < 0 {
		c.mu.Unlock()
		return
	}
	g := was.next(time.Now())
	missing := c.store.Apply(c.now(), g)
	c.cancelTrial = cancel
	c.mu.Unlock()
	if signals.Worse(missing, was.missing) || was.watch.Changed() {
		return
	}
	result, ok := c.assignQuietly(ctx, was, g)
	if !ok {
		return
	}
	moved := max(countMoved(&was.Assignment, &result), countMoved(&result, &was.Assignment))
	trial := signals.Trial{
		Moves: moved > 0, Meant: activeChanged(was.Group, g), Lag: highestLag(g),
		ByLoad: slices.ContainsFunc(was.uses, workload.IsSignal), Slowed: slices.ContainsFunc(g.Members, hasSlowedDown),
	}
	c.mu.Lock()
	rebalance := c.stable == was && c.trigger.Tried(c.now(), trial)
	c.mu.Unlock()
	if rebalance {
		c.opts.Rebalance(was.Group.Generation,
			fmt.Sprintf("by %s, %d partitions are to move", strings.Join(was.uses, ", "), moved))
	}
}

// assignQuietly does a trial run of the assignor, without reporting failures.
// It returns true only if the trial's result and the last plan come from the
// same assignor in the fallback chain.
func (c *collector) assignQuietly(ctx context.Context, was *Plan, g *strategy.Group) (strategy.Assignment, bool) {
	quiet := *was.assignor
	quiet.Logger = slog.New(slog.DiscardHandler)
	round := was.round(c.opts, g)
	round.Assignor = &quiet
	hung := false
	round.OnFailure = func(f strategy.Failure) { hung = hung || f.Cause == strategy.CauseDeadline }
	var d *policy.Decision
	err := c.opts.Call(func() (err error) {
		d, err = round.Decide(ctx)
		return err
	})
	if hung {
		c.stopTrials(was)
	}
	if err != nil || ctx.Err() != nil || len(d.Failures) != len(was.Failures) {
		return strategy.Assignment{}, false
	}
	return d.Assignment, true
}

// stopTrials ends the trial runs after a plan, because a hanging assignor could
// leak a goroutine in each.
func (c *collector) stopTrials(was *Plan) {
	c.mu.Lock()
	current := c.stable == was
	if current {
		c.stable = nil
	}
	c.mu.Unlock()
	if current {
		c.opts.Log.Warn("a trial run of the assignor timed out; signals are ignored until the next rebalance",
			"assignor", was.Spec)
	}
}

// activeChanged reports whether the signal SignalActive has changed. Such a
// change is deliberate, and is not measurement noise.
func activeChanged(was, is *strategy.Group) bool {
	for i := range is.Topics {
		if !slices.Equal(is.Topics[i].Signals[strategy.SignalActive], was.Topics[i].Signals[strategy.SignalActive]) {
			return true
		}
	}
	return false
}

// countMoved counts the partitions in assignment a that have a different owner,
// or no owner, in assignment b.
func countMoved(a, b *strategy.Assignment) (moved int) {
	for id, list := range a.Members {
		other := b.Members[id]
		if slices.EqualFunc(list, other, strategy.TopicPartitions.Equal) {
			continue
		}
		kept := map[strategy.TopicPartition]bool{}
		for p := range callbacks.Each(other) {
			kept[p] = true
		}
		for p := range callbacks.Each(list) {
			if !kept[p] {
				moved++
			}
		}
	}
	return moved
}
