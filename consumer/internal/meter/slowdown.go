package meter

import (
	"math"
	"slices"
)

const maxSlowdown = 1e6

// updateSlowdown returns how many times slower than normal the member is, given
// the previous result. It also updates the partitions' normal costs.
//
// A slowdown becomes normal only while the member keeps up. Until then, the
// leader must know that its partitions would cost less elsewhere.
func updateSlowdown(dt, slowdown float64, accounts []*Account, window int, behind bool) float64 {
	if len(accounts) == 0 { // an emptied member is still slow when it is tried again
		return slowdown
	}

	// The previous result fades towards 1. The new one is a median, as a slow
	// member raises the cost of most partitions, not just of one.
	keep := fade(dt, fadeTime)
	slowdown = math.Pow(slowdown, keep)
	var ratios []float64
	for _, a := range accounts {
		if a.normal > 0 && a.showsCost() && a.costs.sum(0, window).units > 0 {
			ratios = append(ratios, a.measuredCost()/a.normal)
		}
	}
	slowdown = min(maxSlowdown, medianNear(ratios, slowdown))

	// A member is never faster than normal. Otherwise one that has recovered
	// would seem to have room for everything.
	faster := min(1, slowdown)
	slowdown = max(1, slowdown)

	// Normal costs drift towards the measured ones. While the member is behind,
	// its slowdown is divided out first.
	remembered := 1.0
	if behind {
		remembered = slowdown
	}
	for _, account := range accounts {
		account.normal *= faster
		switch {
		case !account.showsCost():
		case account.normal == 0:
			account.normal = account.measuredCost() / slowdown
		default:
			account.normal *= math.Pow(account.measuredCost()/remembered/account.normal, 1-keep)
		}
	}
	return slowdown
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
