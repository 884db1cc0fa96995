package signals

import (
	"math"
	"time"
)

const (
	// maxDoublings limits how often HoldDown doubles. By default, the longest
	// wait is about five hours.
	maxDoublings = 6
	// keepsUp is the highest utilisation at which a member does not count as
	// overloaded.
	keepsUp = 0.97
	// The constant severe is the utilisation at which a rebalance does not wait
	// for HoldDown.
	severe = 1.3
	// maxUrgent is how many consecutive rebalances may skip the wait for
	// HoldDown.
	maxUrgent = 4
	// settleTime is how long measurements take to show the effect of moving a
	// partition.
	settleTime = 2 * time.Second
	// The constant worsening is a threshold for lag growth. If the highest lag
	// of any member has grown by this factor since the last rebalance, the next
	// rebalance waits only for the initial HoldDown.
	worsening = 1.5
)

// A Trigger decides when measurements justify a rebalance. It enforces a
// minimum time between rebalances, the hold-down. The hold-down doubles after
// each rebalance, because an assignor may propose moves in every [Trial]. The
// hold-down resets when a trial finds nothing to move. While a member is
// overloaded, the reset is delayed. It then requires that twice the hold-down,
// and at least a minute, has passed since the last rebalance.
type Trigger struct {
	HoldDown time.Duration // the minimum time between rebalances; a negative value disables them

	asked   bool
	last    Time    // time of the last rebalance
	lastLag float64 // the highest lag of any member at the last rebalance
	showing int     // number of consecutive assignor trial runs that would move partitions
	vain    int     // number of rebalances since the wait was last reset to HoldDown
}

// A Trial is the result of running the assignor on a stable group.
type Trial struct {
	Moves bool
	Meant bool // a signal was changed deliberately, so the change is not noise
	Strain
}

// A Strain holds the highest utilisation and the highest lag of any member.
// Unmeasured values are 0.
type Strain struct{ Utilisation, Lag float64 }

// Tried records a trial run of the assignor, and reports whether to request a
// rebalance. Normally two consecutive trials must propose moves. One trial is
// enough if a signal was changed deliberately or a member is severely
// overloaded.
func (t *Trigger) Tried(now Time, trial Trial) bool {
	if !trial.Moves {
		if t.showing = 0; trial.Utilisation <= keepsUp || (now-t.last)/2 >= max(t.wait(), time.Minute/2) {
			t.vain = 0
		}
		return false
	}
	urgent := trial.Utilisation >= severe && t.vain < maxUrgent
	if t.showing = min(t.showing+1, 2); t.showing < 2 && !trial.Meant && !urgent {
		return false
	}
	wait := t.wait()
	if urgent {
		wait = min(t.HoldDown, settleTime)
	} else if t.lastLag > 0 && trial.Lag >= worsening*t.lastLag {
		wait = t.HoldDown
	}
	if t.HoldDown < 0 || t.asked && now-t.last < wait {
		return false
	}
	t.asked, t.last, t.lastLag, t.showing, t.vain = true, now, trial.Lag, 0, min(t.vain+1, maxDoublings+1)
	return true
}

// Settled discards the results of earlier trials. Call it when the group has a
// new assignment.
func (t *Trigger) Settled() { t.showing = 0 }

// wait returns the current minimum time between rebalances, which grows
// exponentially from HoldDown.
func (t *Trigger) wait() time.Duration {
	times := max(0, t.vain-1)
	if wait := t.HoldDown << times; wait>>times == t.HoldDown {
		return wait
	}
	return math.MaxInt64
}
