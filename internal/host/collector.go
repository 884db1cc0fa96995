package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// longestMeasurement is how long a source may take, unless Timeout is longer.
const longestMeasurement = 10 * time.Second

// MeasureTimeout returns the time limit for one measurement of all signals.
func MeasureTimeout(s *strategy.Signals) time.Duration {
	return max(s.Timeout, min(s.Interval, longestMeasurement))
}

// A Collector measures signals, such as lag, for the group's assignor while
// this member is the group leader. A member's hosts share it. It is safe for
// concurrent use.
type Collector struct {
	ctx     context.Context
	member  *Member
	opts    *Options // the member's
	custom  map[string]*customSignal
	began   time.Time
	maxWait time.Duration  // of an assignment for a measurement; see [Collector.LimitWait]
	working sync.WaitGroup // tracks the measuring goroutine and the calls of custom signal functions

	// mu guards all fields below. It is never held during a request or a call
	// of the application's code.
	mu       sync.Mutex
	leads    bool               // measuring starts only while this is true
	stop     context.CancelFunc // stops the measuring goroutine; nil if it is not running
	wake     wait.Signal        // requests an immediate measurement from that goroutine
	scope    signals.Scope      // what to measure; setScopeLocked keeps store and rates in step with it
	assignor hostedAssignor     // that of the latest round, whose signals the scope has
	store    *signals.Store
	rates    *signals.Rates
	failing  map[string]error // the result of the latest measurement of each signal; nil after a success
	changed  chan struct{}    // closed and replaced when a value arrives or a measurement ends

	slowMembers map[workload.Writer]slowMember
	assignedAt  time.Time
	reading     chan struct{} // closed when the running read of load reports ends; nil if there is none

	// Measurements are numbered from 1, and ended <= begun. A stopped goroutine
	// may end its measurement after its successor has begun one.
	begun, ended int                // the highest numbers that have begun and ended
	measuring    *signals.Scope     // the scope of measurement begun, or nil once that has ended
	cancel       context.CancelFunc // cancels measurement begun

	// At most one of stable and lastRound is set. Both are nil on a follower,
	// and for an assignor without signals.
	stable    *Result         // the assignment in effect while the group is stable; dry runs compare with it
	lastRound *signalSnapshot // signal values to reuse in the rebalance's next round
	trigger   signals.Trigger

	// These fields correct an assignment for which values came too late; see
	// awaitLaterLocked.
	asked       bool // a dry run has asked for the rebalance that is under way
	arrived     bool // late values have come, and no dry run has judged them
	corrections int  // how many more rebalances late values may start

	// mayResume says that the assignment has put off moves for lack of a signal,
	// whose return may start a rebalance at once. It is false after a rebalance
	// that signals started, or values that expire in each would start the next.
	mayResume bool
}

// newCollector returns a collector, which measures from a host's assignment
// until another member leads or ctx ends.
func newCollector(ctx context.Context, m *Member) *Collector {
	o := m.opts.Signals
	c := &Collector{
		ctx: ctx, member: m, opts: &m.opts,
		custom: map[string]*customSignal{}, began: time.Now(), changed: make(chan struct{}),
		store: signals.New(o.MaxAge), rates: signals.NewRates(o.Interval / 2), failing: map[string]error{},
		trigger: signals.Trigger{HoldDown: o.HoldDown}, maxWait: o.Timeout,
	}
	for _, s := range o.Measure {
		c.custom[s.Name] = &customSignal{Signal: s, running: make(chan struct{}, 1)}
	}
	return c
}

func (c *Collector) now() signals.Time { return time.Since(c.began) }

// LimitWait keeps an assignment's wait for signals to a third of the time that
// the coordinator allows the leader. The rest is for lookups and the assignor.
// A measurement still gets all of Signals.Timeout. Call it before the first
// assignment.
func (c *Collector) LimitWait(allowed time.Duration) {
	c.maxWait = min(c.opts.Signals.Timeout, allowed/3)
}

// lead lets assignments start measuring.
func (c *Collector) lead() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leads = true
}

// standDownLocked stops measuring and discards all signal values.
func (c *Collector) standDownLocked() {
	c.leads = false
	c.stable = nil
	c.lastRound = nil
	c.setScopeLocked(signals.Scope{})
	c.stopLocked()
}

// joining is called when a rebalance begins. It ends the dry runs. A member
// that led starts a measurement, because it may have to compute the next
// assignment too.
func (c *Collector) joining() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stable = nil
	if c.stop != nil && c.measuring == nil {
		c.wake.Notify()
	}
}

// assigned records the result that is now in effect, or nil if another member
// has led. If the result withholds partitions until their owners revoke them,
// another round follows. That reuses the signal values, as new ones could move
// more partitions.
func (c *Collector) assigned(p *Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastRound == nil { // this is a rebalance's first round
		c.mayResume = !c.asked
	}
	c.stable, c.lastRound = nil, nil
	c.assignedAt = time.Now() // for SettledTopics
	c.trigger.Reassigned()    // earlier dry runs no longer count toward a rebalance
	c.asked = false

	switch {
	case p == nil:
		c.standDownLocked()
	case len(p.uses) == 0: // there is nothing to measure, and no signal can move a partition
	case p.Assignment.Withholds():
		c.lastRound = p.snapshot
	default:
		c.stable = p
		c.mayResume = c.mayResume && p.AwaitsSignal()
		// Dry runs follow measurements, and that of the late values has ended.
		if c.arrived && c.measuring == nil {
			c.wake.Notify()
		}
	}
}

// startLocked starts the measuring goroutine, unless it is running.
func (c *Collector) startLocked() {
	if c.stop == nil {
		ctx, cancel := context.WithCancel(c.ctx)
		wake := wait.NewSignal() // a stopped goroutine may still be receiving from the old channel
		c.stop, c.wake = cancel, wake
		c.working.Go(func() { c.run(ctx, wake) })
	}
}

func (c *Collector) stopLocked() {
	if c.stop != nil {
		c.stop()
		c.stop = nil
		c.reading = nil // a read that is still running then discards its reports
	}
}

func (c *Collector) setScopeLocked(scope signals.Scope) {
	c.scope = scope
	c.store.Narrow(scope)
	c.rates.Narrow(scope.Topics)
}

// update runs the given function with the lock held, and wakes the goroutines
// that wait for signal values.
func (c *Collector) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

// setSignals makes a scope cover the named signals. It returns the names of the
// signals that the collector cannot measure.
func (c *Collector) setSignals(scope *signals.Scope, names []string) (unmeasured []string) {
	scope.OfPartitions, scope.OfMembers = nil, nil
	for _, name := range names {
		// The application's signal replaces a built-in one of the same name.
		switch custom := c.custom[name]; {
		case custom != nil && custom.Members != nil:
			scope.OfMembers = append(scope.OfMembers, name)
		case custom != nil, name == strategy.SignalLag, name == strategy.SignalRate:
			scope.OfPartitions = append(scope.OfPartitions, name)
		case c.opts.LoadReports != nil && workload.PartitionSignals[name] != nil:
			scope.OfPartitions = append(scope.OfPartitions, name)
		case c.opts.LoadReports != nil && workload.MemberSignals[name] != nil:
			scope.OfMembers = append(scope.OfMembers, name)
		case name != strategy.SignalUptime: // members report that when they join
			unmeasured = append(unmeasured, name)
		}
	}
	return unmeasured
}

// run measures at intervals and on request, until ctx ends. After each
// measurement, a dry run shows whether the new values would move partitions.
func (c *Collector) run(ctx context.Context, wake <-chan struct{}) {
	cluster := &lazyCluster{connect: c.member.connect}
	defer cluster.close()
	next := time.NewTimer(c.opts.Signals.Interval)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-next.C:
		}
		next.Reset(c.opts.Signals.Interval)
		c.measure(ctx, cluster)
		c.requestDryRun()
	}
}

// measure measures every signal in c.scope once. The three kinds of source run
// concurrently: the application's functions, load reports, and offsets. Each
// value is stored as it arrives, so one slow source does not delay the others.
// leading ends when the member stops measuring.
func (c *Collector) measure(leading context.Context, cluster *lazyCluster) {
	timeout := MeasureTimeout(c.opts.Signals)
	ctx, cancel := withTimeout(leading, timeout)
	defer cancel()
	number, scope := c.begin(cancel)

	var measuring sync.WaitGroup
	var builtIn []string
	for _, name := range slices.Concat(scope.OfPartitions, scope.OfMembers) {
		if custom := c.custom[name]; custom != nil {
			measuring.Go(func() {
				err := c.measureCustom(ctx, custom, &scope, number)
				c.report(ctx, name, err)
			})
		} else if !workload.IsSignal(name) {
			builtIn = append(builtIn, name)
		}
	}

	// An overloaded leader reads slowly, so the read of load reports may
	// outlast this measurement. Only the wait for it ends with ctx.
	if len(c.loadSignals(&scope)) > 0 {
		measuring.Go(func() {
			select {
			case <-c.readLoad(leading):
			case <-ctx.Done():
			}
		})
	}

	if len(builtIn) > 0 {
		c.measureOffsets(ctx, cluster, &scope, builtIn)
	}
	measuring.Wait()

	// If measuring was stopped and restarted, a later measurement may have
	// begun or even ended by now.
	c.update(func() {
		c.ended = max(c.ended, number)
		if c.begun == number {
			c.measuring = nil
		}
	})
}

func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
}

// begin starts a measurement, and returns its sequence number and scope. It
// asks the assignor again which signals it uses, because the assignor's rules
// file may have changed.
func (c *Collector) begin(cancel context.CancelFunc) (number int, scope signals.Scope) {
	c.mu.Lock()
	assignor := c.assignor
	c.mu.Unlock()
	names := assignor.signals() // it runs the application's code, so the lock is released

	c.mu.Lock()
	defer c.mu.Unlock()
	scope = c.scope
	if c.assignor == assignor { // skip this if a round has just switched to another assignor
		c.setSignals(&scope, names)
		if !slices.Equal(scope.OfPartitions, c.scope.OfPartitions) ||
			!slices.Equal(scope.OfMembers, c.scope.OfMembers) {
			c.setScopeLocked(scope)
		}
	}

	c.begun++
	c.measuring, c.cancel = &scope, cancel
	return c.begun, scope
}

// report records a signal's error, and reports it only when the signal
// starts to fail or recovers. A cancelled measurement says nothing about its
// source, so it is ignored. One that timed out counts.
func (c *Collector) report(ctx context.Context, name string, err error) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}

	c.mu.Lock()
	before := c.failing[name]
	c.failing[name] = err
	c.mu.Unlock()

	if (before == nil) != (err == nil) {
		c.member.reportMeasuring(name, err)
	}
}

// Failing returns the sorted names of the signals whose latest measurement has
// failed, fully or partly. It leaves out those that the collector no longer
// measures, because the policy has changed or another member leads.
func (c *Collector) Failing() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.failing)), func(name string) bool {
		measured := slices.Contains(c.scope.OfPartitions, name) || slices.Contains(c.scope.OfMembers, name)
		return !measured || c.failing[name] == nil
	})
}
