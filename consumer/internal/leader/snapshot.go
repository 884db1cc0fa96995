package leader

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/leader/signals"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A MissingSignal describes a signal that was not measured in time for an
// assignment. It has the same fields as consumer.SignalMissing.
type MissingSignal struct {
	Generation int32
	Signal     string
	Topics     []string
	Partly     []string
	Members    []string
	Err        error
}

var (
	errUnmeasured = errors.New("consumer: nobody measures it; add it to Config.Signals.Measure")
	errNoLoad     = errors.New("consumer: no assignor used load when the member was created; restart the members")
	errNoUptime   = errors.New(
		"consumer: members do not report their uptime; they run an older version, or assignors that do not use it")
)

// A signalSnapshot holds the signal values used in every round of one
// rebalance. With fresh values, each round could move more partitions, and the
// group might never become stable.
type signalSnapshot struct {
	store *signals.Store
	scope signals.Scope
	at    signals.Time
	clock time.Time // the wall-clock time of the snapshot
}

// addSignals adds signal values to a plan's group, measuring them first if
// necessary. It returns the signals that are missing.
func (c *collector) addSignals(ctx context.Context, plan *Plan) []MissingSignal {
	plan.uses = plan.assignor.signals()
	scope := signals.Scope{Topics: slices.Clone(plan.Group.Topics), Members: slices.Clone(plan.Group.Members)}
	unmeasured := c.setSignals(&scope, plan.uses)

	number, needed := c.request(ctx, scope, plan)
	if needed {
		c.await(ctx, number)
	}

	// All rounds of a rebalance share one snapshot, including its time.
	// Otherwise each round could move more partitions.
	c.mu.Lock()
	plan.snapshot = c.snapshotLocked(scope)
	plan.missing = plan.snapshot.store.Apply(plan.snapshot.at, plan.Group)
	plan.setUptimes(plan.Group, plan.snapshot.clock)
	var missing []MissingSignal
	for _, m := range plan.missing {
		missing = append(missing, MissingSignal{
			Signal: m.Signal, Topics: m.Topics, Partly: m.Partly, Members: m.Members, Err: c.troubles[m.Signal],
		})
	}
	c.mu.Unlock()

	// The store knows nothing of signals without a source, or of uptimes, which
	// members report when they join.
	for _, name := range unmeasured {
		err := errUnmeasured
		if workload.IsSignal(name) {
			err = errNoLoad
		}
		missing = append(missing, MissingSignal{Signal: name, Err: err})
	}
	if ids := plan.withoutUptime(); len(ids) > 0 && slices.Contains(plan.uses, strategy.SignalUptime) {
		missing = append(missing, MissingSignal{Signal: strategy.SignalUptime, Members: ids, Err: errNoUptime})
	}

	for i := range missing {
		missing[i].Generation = plan.Group.Generation
	}
	return missing
}

// request sets the signals, topics and members that future measurements cover.
// If values are missing, it returns the sequence number of the measurement to
// wait for.
func (c *collector) request(ctx context.Context, scope signals.Scope, p *Plan) (number int, needed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if errors.Is(ctx.Err(), context.Canceled) { // a rebalance has overtaken a dry run
		return 0, false
	}

	c.setScopeLocked(scope)
	c.assignor = p.assignor
	if len(p.uses) == 0 || !c.leads { // the plan is obsolete if another member has become the leader
		c.stopLocked()
		return 0, false
	}

	c.startLocked()
	if last := c.lastRoundLocked(); c.store.Covers(c.now()) || last != nil && last.scope.Has(&scope) {
		return 0, false
	}

	if c.measuring != nil {
		if c.measuring.Has(&scope) {
			return c.begun, true
		}
		c.cancel()
	}
	c.wake.Notify()
	return c.begun + 1, true
}

// await waits until all signal values are known, the measurement with the given
// number has ended, or Signals.Timeout expires.
func (c *collector) await(ctx context.Context, number int) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Signals.Timeout)
	defer cancel()
	for {
		c.mu.Lock()
		done, changed := c.ended >= number || c.store.Covers(c.now()), c.changed
		c.mu.Unlock()
		if done {
			return
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// snapshotLocked returns the signal values for a plan. A later round of a
// rebalance reuses the previous round's values, and adds current values for new
// topics and members.
func (c *collector) snapshotLocked(scope signals.Scope) *signalSnapshot {
	last := c.lastRoundLocked()
	if last == nil {
		return &signalSnapshot{store: c.store.Clone(), scope: scope, at: c.now(), clock: time.Now()}
	}
	s := &signalSnapshot{store: last.store.Clone(), scope: scope, at: last.at, clock: last.clock}
	s.store.Follow(scope, c.store)
	return s
}

// lastRoundLocked returns the previous round's snapshot, unless it is too old.
func (c *collector) lastRoundLocked() *signalSnapshot {
	if c.lastRound == nil || c.now()-c.lastRound.at > c.opts.Signals.MaxAge {
		return nil
	}
	return c.lastRound
}
