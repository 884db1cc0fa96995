package meter

import (
	"math"
	"slices"
)

const (
	// normalMemory is the time constant, in seconds, of a partition's normal
	// cost: its time per record on a member of normal speed. It applies when
	// the cost of only that partition changes.
	normalMemory = 20
	// slownessMemory is the time constant, in seconds, with which
	// speed.slowness decays to 1 while the member keeps up. The decay stops
	// measurement errors from accumulating.
	slownessMemory = 1800
	// recent is how many seconds a partition may be idle and still count
	// towards the member's speed.
	recent = 5
	// A partition's time per record counts as known after enoughCalls handler
	// calls. Account.normal is set after enoughUpdates updates.
	enoughCalls, enoughUpdates = 5, 3
	// slowerThanExpected is the ratio of measured to expected cost above which
	// the difference is not treated as noise.
	slowerThanExpected = 1.6
	maxSlowness        = 1e6
)

// A speed distinguishes a slow member from costly partitions. A cost change in
// most partitions is attributed to the member. A partition's normal cost is its
// time per record on a member of normal speed. The next owner inherits that
// cost, which makes members comparable.
type speed struct {
	slowness float64 // measured cost ÷ normal cost
	usual    float64 // the slowness that the member began with
}

func (s *speed) update(dt float64, accounts []*Account, keepsUp bool) {
	var changes, newcomers []float64
	for _, a := range accounts {
		switch cost := a.measuredCost(); {
		case cost == 0:
		case a.normal > 0 && a.idleFor < recent:
			changes = append(changes, cost/a.normal)
		case !a.inherited.compared && a.inherited.cost > 0 && a.cost.units >= enoughCalls:
			newcomers, a.inherited.compared = append(newcomers, a.needed*cost/a.inherited.cost), true
		}
	}
	known := slices.ContainsFunc(accounts, func(a *Account) bool { return a.normal > 0 })
	if len(changes) > 0 {
		s.slowness = medianNear(changes, s.slowness)
	}
	if len(newcomers) > 0 {
		s.calibrate(medianNear(newcomers, s.slowness), known, accounts)
	}
	s.slowness = min(maxSlowness, max(1/maxSlowness, s.slowness))
	if keepsUp {
		kept := 1 - min(1, dt/slownessMemory)
		s.usual = math.Pow(s.usual, kept)
		s.rescale(math.Pow(s.slowness, kept), accounts)
	}
	for _, a := range accounts {
		switch own := a.measuredCost() / s.slowness; {
		case own == 0:
		case a.normal > 0:
			a.normal *= math.Pow(own/a.normal, 1-fade(dt, normalMemory))
		case a.cost.units >= enoughCalls && a.costs >= enoughUpdates:
			a.normal = own
		}
	}
}

// calibrate updates the member's slowness after comparing the member with the
// previous owners of newly assigned partitions. If the member has already
// measured other partitions, calibrate accepts only a clear increase, and
// applies half of that increase. The reason is that a previous owner may have
// been unusually fast.
func (s *speed) calibrate(shown float64, known bool, accounts []*Account) {
	switch {
	case !known && s.slowness == s.usual: // the member is new
		s.slowness, s.usual = shown, shown
	case !known:
		s.slowness = shown
	case shown > slowerThanExpected*s.slowness:
		times := math.Sqrt(shown / s.slowness)
		s.usual *= times
		s.rescale(s.slowness*times, accounts)
	}
}

// rescale sets the member's slowness, and scales the partitions' normal costs
// so that they still match the measured costs.
func (s *speed) rescale(slowness float64, accounts []*Account) {
	for _, a := range accounts {
		a.normal *= s.slowness / slowness
	}
	s.slowness = slowness
}

// medianNear returns the median. For an even count, any value between the two
// middle elements is a median, so it picks the value closest to the previous
// estimate.
func medianNear(list []float64, last float64) float64 {
	if len(list)%2 == 0 {
		list = append(list, last)
	}
	slices.Sort(list)
	return list[len(list)/2]
}
