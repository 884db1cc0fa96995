package signals

import (
	"math"
	"time"

	"github.com/assignkit/assignkit/internal/delay"
)

const (
	// maxDoublings limits how often HoldDown doubles. By default, the longest
	// wait is about five hours.
	maxDoublings = 6
	// worsening is a threshold for lag growth. If the highest lag of any member
	// has grown by this factor since the last rebalance, the next rebalance
	// waits only for the initial HoldDown.
	worsening = 1.5
	// calmTime is how long no dry run by load must propose moves, to undo one
	// doubling.
	calmTime = 2 * time.Minute
	// needless is how many doublings a rebalance adds if it was for a slowdown
	// that then passed. The next slowdown will probably pass too.
	needless = 3
)

// A Trigger decides when measurements justify a rebalance. It enforces a
// minimum time between rebalances, the hold-down. The hold-down doubles after
// each rebalance, because an assignor may propose moves in every [DryRun]. It
// resets when a dry run finds nothing to move.
//
// Load comes and goes, so one calm dry run does not show that a rebalance has
// helped. With load signals, the hold-down therefore shrinks only slowly, and
// dry runs must propose moves for all of it.
type Trigger struct {
	HoldDown time.Duration // the minimum time between rebalances; a negative value disables them

	asked   bool
	last    Time    // time of the last rebalance
	lastLag float64 // the highest lag of any member at the last rebalance
	showing int     // number of consecutive assignor dry runs that would move partitions
	since   Time    // time of the first of those dry runs
	calm    Time    // time from which the dry runs without moves count
	slowed  bool    // a member has been slow ever since the last rebalance
	vain    int     // number of rebalances since the wait was last reset to HoldDown
}

// A DryRun is the result of running the assignor on a stable group.
type DryRun struct {
	Moves  bool
	Meant  bool    // a signal was changed deliberately, so the change is not noise
	ByLoad bool    // the assignor uses load signals
	Slowed bool    // a member has slowed down
	Lag    float64 // the highest lag of any member; 0 if it is not measured
}

// confirmations returns how many dry runs in a row must propose moves.
func (d DryRun) confirmations() int {
	switch {
	case d.Meant:
		return 1
	case d.Slowed: // a slowdown is more likely to pass than a change of traffic
		return 4
	}
	return 2
}

// Tried records a dry run of the assignor, and reports whether to request a
// rebalance.
func (t *Trigger) Tried(now Time, dryRun DryRun) bool {
	if t.slowed && !dryRun.Slowed {
		t.slowed = false
		t.double(needless)
	}

	if !dryRun.Moves {
		t.showing = 0
		t.relax(now, dryRun)
		return false
	}

	if t.showing == 0 {
		t.since = now
	}
	t.showing++
	t.calm = now
	if t.HoldDown < 0 || t.showing < dryRun.confirmations() {
		return false
	}
	if t.asked && !t.waited(now, dryRun) {
		return false
	}

	t.asked = true
	t.last = now
	t.lastLag = dryRun.Lag
	t.showing = 0
	t.slowed = dryRun.Slowed
	t.double(1)
	return true
}

func (t *Trigger) double(times int) { t.vain = min(t.vain+times, maxDoublings+1) }

// relax shortens the wait after a dry run without moves.
func (t *Trigger) relax(now Time, dryRun DryRun) {
	switch {
	case !dryRun.ByLoad:
		t.vain = 0
	case now-t.calm >= calmTime:
		t.vain = max(0, t.vain-1)
		t.calm = now
	}
}

// waited reports whether the wait after the last rebalance is over.
func (t *Trigger) waited(now Time, dryRun DryRun) bool {
	switch {
	case t.lastLag > 0 && dryRun.Lag >= worsening*t.lastLag:
		return now-t.last >= t.HoldDown
	case dryRun.ByLoad && !dryRun.Meant && t.vain > 0:
		return now-t.since >= t.wait()
	}
	return now-t.last >= t.wait()
}

// Settled discards the results of earlier dry runs. Call it when the group has
// a new assignment.
func (t *Trigger) Settled() { t.showing = 0 }

// wait returns the current minimum time between rebalances, which grows
// exponentially from HoldDown.
func (t *Trigger) wait() time.Duration {
	return delay.Doubled(t.HoldDown, math.MaxInt64, t.vain-1)
}
