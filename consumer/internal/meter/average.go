package meter

import (
	"math"
	"time"
)

// A ratio is an amount per unit, such as seconds per record.
type ratio struct{ amount, units float64 }

// add adds a sample. Earlier samples keep the given part of their weight.
func (r *ratio) add(keep, amount, units float64) {
	r.amount = r.amount*keep + amount
	r.units = r.units*keep + units
}

func (r ratio) value() float64 {
	if r.units == 0 {
		return 0
	}
	return r.amount / r.units
}

// fade returns the factor of exponential decay over dt seconds. The memory
// parameter is the time constant.
func fade(dt, memory float64) float64 { return math.Exp(-dt / memory) }

// A peak is the highest value of the last two to four minutes.
type peak struct {
	older, newer float64
	age          float64 // of newer, in seconds
}

func (p *peak) add(dt, value float64) {
	p.age += dt
	if p.age > memory {
		*p = peak{older: p.newer}
	}
	p.newer = max(p.newer, value)
}

func (p *peak) value() float64 { return max(p.older, p.newer) }

// A batchFit is a linear regression of a call's time on its number of records.
// A handler with a fixed cost per call always looks busy, because under low
// load it just gets more, smaller batches. Only the cost per record shows its
// spare capacity.
type batchFit struct{ calls, n, t, nn, nt float64 }

// batchMemory is the regression's window, in calls.
const batchMemory = 200

func (f *batchFit) add(records int, took time.Duration) {
	const keep = 1 - 1.0/batchMemory
	if records > 0 {
		n, t := float64(records), took.Seconds()
		*f = batchFit{f.calls*keep + 1, f.n*keep + n, f.t*keep + t, f.nn*keep + n*n, f.nt*keep + n*t}
	}
}

// fade forgets old calls even if there are few new ones.
func (f *batchFit) fade(dt float64) {
	keep := fade(dt, fadeTime)
	*f = batchFit{f.calls * keep, f.n * keep, f.t * keep, f.nn * keep, f.nt * keep}
}

// needed returns the fraction of the measured time that the same records would
// take in full batches. The parameter waiting is the records that wait now.
func (f *batchFit) needed(maxBatch int, waiting float64) float64 {
	if f.calls < 15 || f.t == 0 {
		return 1
	}
	size := f.n / f.calls
	if waiting > 3*size { // larger batches have not caught up, so they are no cheaper
		return 1
	}

	variance := f.nn/f.calls - size*size
	if variance < 0.1 {
		return 1
	}

	perRecord := (f.nt/f.calls - size*f.t/f.calls) / variance
	variable := min(1, max(0, perRecord*f.n/f.t))
	if variable > 0.75 { // the fixed cost per call is so small that it may be noise
		return 1
	}
	return variable + (1-variable)*min(1, size/float64(maxBatch))
}
