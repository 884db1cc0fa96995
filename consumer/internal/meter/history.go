package meter

import "math"

const (
	// memory is how many samples a history keeps. Each is about a second.
	memory = 120
	// fadeTime is the time constant, in seconds, of estimates without a history.
	fadeTime = 80
	// steadyWindow is how many samples an average covers if they agree.
	steadyWindow = 60
	// change is the distance, in standard deviations, at which older samples
	// disagree with newer ones.
	change = 3
	// enoughRecords is the fewest records that show a cost.
	enoughRecords = 5
)

// A history holds one sample for each of the latest updates.
type history struct {
	ring  [memory]struct{ amount, units float32 }
	added int
}

func (h *history) add(amount, units float64) {
	sample := &h.ring[h.added%memory]
	sample.amount = float32(amount)
	sample.units = float32(units)
	h.added++
}

// sum adds up the samples of these ages. The newest has the age 0, and the age
// named to is left out.
func (h *history) sum(from, to int) (total ratio) {
	for age := from; age < min(to, h.added, memory); age++ {
		sample := h.ring[(h.added-1-age)%memory]
		total.add(1, float64(sample.amount), float64(sample.units))
	}
	return total
}

// least returns the smallest amount of the newest n samples, or 0 if there are
// fewer.
func (h *history) least(n int) float64 {
	if h.added < n {
		return 0
	}
	least := math.Inf(1)
	for age := 0; age < n && least > 0; age++ {
		least = min(least, h.sum(age, age+1).amount)
	}
	return least
}

// average adds up the newest samples: at least window of them, and older ones
// while they agree. The variance function returns the variance of one unit's
// amount, given its mean.
func (h *history) average(window int, variance func(mean float64) float64) ratio {
	newer := h.sum(0, window)
	for window < steadyWindow || newer.units < enoughRecords && window < memory {
		longer := 2 * window
		if window < steadyWindow {
			longer = min(longer, steadyWindow)
		}
		older := h.sum(window, longer)
		both := newer
		both.add(1, older.amount, older.units)
		if newer.units >= enoughRecords && older.units > 0 {
			deviation := math.Sqrt(variance(both.value()) * (1/newer.units + 1/older.units))
			if math.Abs(newer.value()-older.value()) > change*deviation {
				break
			}
		}
		newer = both
		window = longer
	}
	return newer
}

// arrivalVariance is that of records that arrive independently.
func arrivalVariance(mean float64) float64 { return mean }

// costVariance is that of costs that differ by half of their mean.
func costVariance(mean float64) float64 { return mean * mean / 4 }
