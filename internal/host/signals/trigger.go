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
	// has grown by this factor since the earlier rebalances, the next rebalance
	// waits only for the initial HoldDown.
	worsening = 1.5
	// decayTime is how long dry runs with load signals must propose no moves, to
	// undo one doubling.
	decayTime = 2 * time.Minute
	// passedSlowdownDoublings is how many doublings a rebalance adds if it was
	// for a slowdown that then passed. The next slowdown will probably pass too.
	passedSlowdownDoublings = 3
)

// A Trigger decides when measurements justify a rebalance. It enforces a
// minimum time between rebalances, the hold-down. The hold-down doubles after
// each rebalance, because an assignor may propose moves in every [DryRun]. It
// resets when a dry run finds nothing to move. With lag, a single such dry run
// may be noise, so they must find nothing for HoldDown.
//
// Load comes and goes over longer times. With load signals, the hold-down
// therefore shrinks only slowly, and dry runs must propose moves for all of it.
type Trigger struct {
	HoldDown time.Duration // the minimum time between rebalances; a negative value disables them

	// The last rebalance that the trigger requested. The other four fields are
	// valid only if requested is true.
	requested   bool
	requestedAt Time
	deliberate  bool    // it was for a deliberate change
	lagThen     float64 // the highest lag of any member at that time; see RecordDryRun
	stillSlowed bool    // a member was slow then, and in every dry run since

	// The streak is the latest run of consecutive dry runs that propose moves.
	// A request or a new assignment ends it too.
	streak      int
	streakBegan Time // valid if streak > 0

	// The hold-down is HoldDown at levels 0 and 1, and doubles with each further
	// level. 0 <= level <= maxDoublings+1.
	level     int
	decayFrom Time // the last dry run that proposed moves, or that lowered the level
}

// A DryRun is the result of running the assignor on a stable group.
type DryRun struct {
	Moves      bool    // the result differs from the assignment in effect
	Deliberate bool    // a signal was changed on purpose, so the change is not noise
	ByLoad     bool    // the assignor uses load signals
	Slowed     bool    // a member has slowed down
	Lag        float64 // the highest lag of any member; 0 if it is not measured
}

// confirmations returns how many dry runs in a row must propose moves.
func (d DryRun) confirmations() int {
	switch {
	case d.Deliberate:
		return 1
	case d.Slowed: // a slowdown is more likely to pass than a change of traffic
		return 4
	}
	return 2
}

// RecordDryRun records a dry run of the assignor, and reports whether to request
// a rebalance. If so, the next hold-down begins.
func (t *Trigger) RecordDryRun(now Time, dryRun DryRun) bool {
	// The slowdown behind the last request has passed, so waiting would have
	// done as well. A member that slows down now and then must not cause a
	// rebalance each time.
	if t.stillSlowed && !dryRun.Slowed {
		t.stillSlowed = false
		t.raiseLevel(passedSlowdownDoublings)
	}

	if !dryRun.Moves {
		t.streak = 0
		t.lowerLevel(now, dryRun)
		return false
	}

	if t.streak == 0 {
		t.streakBegan = now
	}
	t.streak++
	t.decayFrom = now

	// A single measurement may be a spike that is over before the partitions
	// have moved.
	if t.HoldDown < 0 || t.streak < dryRun.confirmations() {
		return false
	}
	// An assignor that is never satisfied would otherwise keep the group
	// rebalancing. The first request has no earlier one to wait for.
	if t.requested && !t.holdDownIsOver(now, dryRun) {
		return false
	}

	// Lag must outgrow all requests since the last reset, or noise would pass
	// for growth after each low value. With load signals, resets are too rare
	// for that.
	if t.level == 0 || dryRun.ByLoad {
		t.lagThen = 0
	}
	t.lagThen = max(t.lagThen, dryRun.Lag)

	t.requested = true
	t.requestedAt = now
	t.deliberate = dryRun.Deliberate
	t.stillSlowed = dryRun.Slowed
	t.streak = 0
	t.raiseLevel(1)
	return true
}

func (t *Trigger) raiseLevel(by int) { t.level = min(t.level+by, maxDoublings+1) }

// lowerLevel shortens the hold-down after a dry run without moves. It resets the
// level after HoldDown, because lag is noisy. After a deliberate change, or a
// request without lag, it resets the level at once. With load signals, it undoes
// one level in each decayTime.
func (t *Trigger) lowerLevel(now Time, dryRun DryRun) {
	switch {
	case !dryRun.ByLoad && (t.deliberate || t.lagThen == 0 || now-t.decayFrom >= t.HoldDown):
		t.level = 0
	case dryRun.ByLoad && now-t.decayFrom >= decayTime:
		t.level = max(0, t.level-1)
		t.decayFrom = now
	}
}

// holdDownIsOver reports whether the last request is long enough ago for
// another.
func (t *Trigger) holdDownIsOver(now Time, dryRun DryRun) bool {
	switch {
	case t.lagThen > 0 && dryRun.Lag >= worsening*t.lagThen:
		// The group is falling behind, and must not wait for hours.
		return now-t.requestedAt >= t.HoldDown
	case dryRun.ByLoad && !dryRun.Deliberate && t.level > 0:
		// Counted from the last request, the time would run out between two
		// bursts of load, and each burst would cause a rebalance.
		return now-t.streakBegan >= t.currentHoldDown()
	}
	return now-t.requestedAt >= t.currentHoldDown()
}

// Reassigned ends the streak, whose dry runs were compared with an earlier
// assignment. Call it when the group has a new one.
func (t *Trigger) Reassigned() { t.streak = 0 }

// currentHoldDown returns HoldDown with the doublings of the level.
func (t *Trigger) currentHoldDown() time.Duration {
	return delay.Doubled(t.HoldDown, math.MaxInt64, t.level-1)
}
