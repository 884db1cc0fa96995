package meter

import "math"

const (
	// memory is how many samples a history keeps. Each is about a second.
	memory = 120
	// fadeTime is the time constant, in seconds, of estimates without a
	// history.
	fadeTime = 80
	// steadyWindow is how many samples an average covers if they agree.
	steadyWindow = 60
	// change is the distance, in standard deviations, at which older samples
	// disagree with newer ones.
	change = 3
	// enoughRecords is the fewest records that show a cost.
	enoughRecords = 5
)

// A history holds one sample for each of the latest updates. Samples without an
// amount are merged, so an idle partition takes little time and memory.
type history struct {
	runs  []run // the oldest first
	added int
}

// A run is a number of samples in a row, with their mean.
type run struct {
	amount, units float32
	samples       int32
}

// absorbs reports whether a sample is like those of the run.
func (r *run) absorbs(amount, units float32) bool {
	const jitter = 0.1 // by which the time between two updates varies
	return amount == 0 && r.amount == 0 && max(units-r.units, r.units-units) <= jitter*r.units
}

func (h *history) add(amount, units float64) {
	next := run{amount: float32(amount), units: float32(units), samples: 1}
	last := len(h.runs) - 1
	if last >= 0 && h.runs[last].absorbs(next.amount, next.units) {
		r := &h.runs[last]
		r.samples++
		r.units += (next.units - r.units) / float32(r.samples)
	} else {
		h.runs = append(h.runs, next)
	}

	h.added++
	if h.added <= memory {
		return
	}
	h.runs[0].samples--
	if h.runs[0].samples == 0 {
		h.runs = h.runs[1:]
	}
}

// sum adds up the samples of these ages. The newest has the age 0, and the age
// named to is left out.
func (h *history) sum(from, to int) (total ratio) {
	age := 0
	for i := len(h.runs) - 1; i >= 0 && age < to; i-- {
		r := h.runs[i]
		older := age + int(r.samples)
		n := float64(max(0, min(to, older)-max(from, age)))
		total.add(1, n*float64(r.amount), n*float64(r.units))
		age = older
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
	for i := len(h.runs) - 1; i >= 0 && n > 0 && least > 0; i-- {
		least = min(least, float64(h.runs[i].amount))
		n -= int(h.runs[i].samples)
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
