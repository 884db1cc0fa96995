package meter

import "math"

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
