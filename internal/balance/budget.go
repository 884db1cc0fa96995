package balance

import "cmp"

// DefaultBudget is the number of solver steps allowed if Options.Budget is 0.
// That many steps take about a tenth of a second.
const DefaultBudget = 100_000_000

// unlimited is a budget that no search exhausts.
const unlimited = int64(1) << 62

// A Stage is one of the solver's objectives.
type Stage uint8

// Complete means that no stage was cut short. The solver runs the other stages
// in the order listed.
const (
	Complete Stage = iota // every stage finished
	Balance               // minimize the sum of load²/capacity, and even out the hosts' loads
	Moves                 // minimize the partitions taken from owners that still subscribe
	Racks                 // minimize the partitions assigned to a member in another rack
	Spread                // spread each topic's partitions evenly over its subscribers
)

func (s Stage) String() string {
	switch s {
	case Complete:
		return "complete"
	case Balance:
		return "balance"
	case Moves:
		return "moves"
	case Racks:
		return "racks"
	case Spread:
		return "spread"
	}
	return "unknown stage"
}

// A meter tracks the remaining budget. It counts steps rather than time, so
// that the result is the same on every machine.
type meter struct {
	left int64
}

func newMeter(budget int64) *meter {
	if budget < 0 {
		budget = unlimited
	}
	return &meter{left: cmp.Or(budget, DefaultBudget)}
}

// spend charges work to the budget. The unit is about a nanosecond, so the
// factors and constants that callers pass are rough estimates of a step's time.
// For example, 2*len(row)+4 charges 2 for each word of a row and 4 for visiting
// the row. The estimates decide only where a search stops. Changing one can
// thus change the assignment of a group that exhausts a budget.
func (b *meter) spend(work int) { b.left -= int64(work) }

func (b *meter) empty() bool { return b.left < 0 }
