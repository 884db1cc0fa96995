package host

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// Measurements run on one goroutine of the [Collector], and are numbered in the
// order in which they begin.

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
	errUnmeasured = errors.New("no function measures this signal; add one to the option Signals.Measure")
	errOutdated   = errors.New("measuring the signal again for Rejoin took too long; using its earlier values")
	errNoUptime   = errors.New(
		"members do not report their uptime; they run an older version, or assignors that do not use it")
)

// A hostedAssignor is an assignor's host with the watch on its policy, which
// may be nil.
type hostedAssignor struct {
	host  *Host
	watch *edit.Watch
	group string // its name
}

func (a hostedAssignor) signals() []string { return a.host.Signals(a.watch) }

// A signalSnapshot holds the signal values used in every round of one
// rebalance. With fresh values, each round could move more partitions, and the
// group might never become stable.
type signalSnapshot struct {
	store *signals.Store
	scope signals.Scope
	at    signals.Time
	clock time.Time // the wall-clock time of the snapshot
}

// addSignals adds signal values to the group of a result's request, measuring
// them first if necessary. It notes in r which values it used, and returns the
// signals that are missing. reassign says that a member asked for the
// rebalance.
func (c *Collector) addSignals(ctx context.Context, r *Result, reassign bool) []MissingSignal {
	g := r.request.Group
	r.uses = r.assignor().signals()
	scope := signals.Scope{Topics: slices.Clone(g.Topics), Members: slices.Clone(g.Members)}
	unmeasured := c.setSignals(&scope, r.uses)

	// An application asks for a rebalance when its outside data has changed, so
	// earlier values of its signals would undo the request. The collector's own
	// request looks the same, and may hide one of the application.
	isCustom := func(name string) bool { return c.custom[name] != nil }
	refresh := reassign && slices.ContainsFunc(r.uses, isCustom)
	number, wait := c.request(ctx, scope, r, refresh)
	if wait {
		c.await(ctx, number, refresh)
	}

	// All rounds of a rebalance share one snapshot, including its time.
	// Otherwise each round could move more partitions.
	c.mu.Lock()
	r.snapshot = c.snapshotLocked(scope)
	r.missing = r.snapshot.store.Apply(r.snapshot.at, g)
	r.setUptimes(g, r.snapshot.clock)
	var missing []MissingSignal
	for _, m := range r.missing {
		missing = append(missing, MissingSignal{
			Signal: m.Signal, Topics: m.Topics, Partly: m.Partly, Members: m.Members, Err: c.failing[m.Signal],
		})
	}

	// A rebalance's first round uses all values that have come so far.
	if c.stable == nil && c.lastRound == nil {
		c.arrived = false
	}

	// Values that Rejoin has asked for must still decide. So must those for which
	// Signals.Timeout would have waited, but the group could not.
	shortened := c.maxWait < c.opts.Signals.Timeout && len(r.missing) > 0
	if wait && (refresh || shortened) {
		for _, name := range c.awaitLaterLocked(r.uses, number) {
			reported := slices.ContainsFunc(missing, func(m MissingSignal) bool { return m.Signal == name })
			if refresh && !c.asked && !reported {
				missing = append(missing, MissingSignal{Signal: name, Err: errOutdated})
			}
		}
	}
	c.mu.Unlock()

	// The store knows nothing of signals without a source, or of uptimes, which
	// members report when they join.
	for _, name := range unmeasured {
		err := errUnmeasured
		if workload.IsSignal(name) {
			err = c.member.whyNoLoad()
		}
		missing = append(missing, MissingSignal{Signal: name, Err: err})
	}
	if ids := r.withoutUptime(); len(ids) > 0 && slices.Contains(r.uses, strategy.SignalUptime) {
		missing = append(missing, MissingSignal{Signal: strategy.SignalUptime, Members: ids, Err: errNoUptime})
	}

	for i := range missing {
		missing[i].Generation = g.Generation
	}
	return missing
}

// maxCorrections is how many rebalances in a row late values may start. Each of
// them measures anew, as it may hide another Rejoin. Without a limit, a slow and
// noisy source would keep the group rebalancing.
const maxCorrections = 3

// awaitLaterLocked returns the custom signals among names that have no values
// from the given measurement. When their values come, a dry run corrects the
// assignment.
func (c *Collector) awaitLaterLocked(names []string, number int) (late []string) {
	if !c.asked && c.lastRound == nil {
		c.corrections = maxCorrections
	}
	for _, name := range names {
		if signal := c.custom[name]; signal != nil && signal.measured < number && c.corrections > 0 {
			signal.awaited = number
			late = append(late, name)
		}
	}
	return late
}

// request sets the signals, topics and members that future measurements cover,
// and starts or stops the measuring goroutine. If values are missing, or if
// refresh rules out the stored ones, it returns the number of the measurement
// to wait for.
func (c *Collector) request(ctx context.Context, scope signals.Scope, r *Result, refresh bool) (number int, wait bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// A dry run between rebalances is cancelled when one begins, and must not
	// overwrite that one's scope.
	if errors.Is(ctx.Err(), context.Canceled) {
		return 0, false
	}

	c.setScopeLocked(scope)
	c.assignor = r.assignor() // each measurement asks it for its signals again

	// Stop if the assignor uses no signals, or another member has become the
	// leader.
	if len(r.uses) == 0 || !c.leads {
		c.stopLocked()
		return 0, false
	}

	c.startLocked()
	if refresh {
		c.lastRound = nil // or this round would reuse its values
	}

	// No wait is needed if the store has every value, or if this is a later
	// round whose values the previous one has fixed.
	if last := c.lastRoundLocked(); !refresh && c.store.Covers(c.now()) || last != nil && last.scope.Has(&scope) {
		return 0, false
	}

	// A running measurement serves if it covers the scope, unless it may have
	// read the application's data before that changed. Otherwise it would only
	// delay the next one.
	if c.measuring != nil {
		if !refresh && c.measuring.Has(&scope) {
			return c.begun, true
		}
		c.cancel()
	}
	c.wake.Notify()
	return c.begun + 1, true
}

// await waits until the measurement with the given number has ended, or
// c.maxWait has passed, as the whole group is waiting for the assignment.
// Unless refresh is true, it returns as soon as the store has every value.
// After a timeout, the assignor runs without the missing values.
func (c *Collector) await(ctx context.Context, number int, refresh bool) {
	ctx, cancel := context.WithTimeout(ctx, c.maxWait)
	defer cancel()
	for {
		c.mu.Lock()
		done, changed := c.ended >= number || !refresh && c.store.Covers(c.now()), c.changed
		c.mu.Unlock()
		if done {
			return
		}

		select {
		case <-changed:
		case <-c.ctx.Done(): // a closed member begins no measurement
			return
		case <-ctx.Done():
			return
		}
	}
}

// snapshotLocked returns the signal values for a round. A later round of a
// rebalance reuses the previous round's values and time, so that none expires
// in between. It adds current values for new topics and members.
func (c *Collector) snapshotLocked(scope signals.Scope) *signalSnapshot {
	last := c.lastRoundLocked()
	if last == nil {
		return &signalSnapshot{store: c.store.Clone(), scope: scope, at: c.now(), clock: time.Now()}
	}
	s := &signalSnapshot{store: last.store.Clone(), scope: scope, at: last.at, clock: last.clock}
	s.store.Follow(scope, c.store)
	return s
}

// lastRoundLocked returns the previous round's snapshot, unless it is too old.
func (c *Collector) lastRoundLocked() *signalSnapshot {
	if c.lastRound == nil || c.now()-c.lastRound.at > c.opts.Signals.MaxAge {
		return nil
	}
	return c.lastRound
}
