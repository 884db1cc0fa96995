package meter

import (
	"maps"
	"math"
	"slices"
	"time"
)

const (
	unlimited = math.MaxInt
	// limitMemory is how long evidence of the limit lasts, in updates that had any.
	limitMemory = 60
	// residual is the part of a running call that a new one waits for, on average.
	residual = 0.7
	// betterFit is by how much another limit must fit better to replace the last.
	betterFit = 3
)

// A limit estimates how many calls a member serves at once. Calls that begin
// beyond that number take longer, in proportion to how many are before them. For
// each candidate, the limit sums up how well that explains the calls' times. It
// compares only calls of the same update, as a slowdown also raises both.
type limit struct {
	levels map[int]level // since the last update, by the number of other calls
	fit    []float64     // by index of candidates: the variance that it explains
	seen   []float64     // likewise: calls that ran with so many at once
	best   int           // index of candidates
}

// A level sums up the logarithms of calls' times, relative to their partition's.
type level struct{ calls, sum float64 }

// candidates are 1 to 10, and then about a tenth apart.
var candidates = func() (list []int) {
	for n := 1; n < 1<<14; n += max(1, n/9) {
		list = append(list, n)
	}
	return list
}()

func (l *limit) add(a *Account, others int, took time.Duration, records int) {
	if l.levels == nil {
		l.levels = map[int]level{}
	}
	y := math.Log(float64(max(1, took)) / float64(records))
	a.calls = min(a.calls+1, 50)
	a.logTime += (y - a.logTime) / a.calls
	at := l.levels[others]
	l.levels[others] = level{at.calls + 1, at.sum + y - a.logTime}
}

// update returns the estimate. Without signs of a limit, that is the most calls
// that have lately run at once.
func (l *limit) update(running int) int {
	levels := slices.Sorted(maps.Keys(l.levels))
	if l.fit == nil {
		l.fit, l.seen = make([]float64, len(candidates)), make([]float64, len(candidates))
	}
	if len(levels) == 0 && running == 0 {
		return candidates[l.best]
	}
	top := 0
	for c, slots := range candidates {
		explained, reached := l.explain(levels, slots)
		if running >= slots {
			reached++
		}
		if len(levels) > 1 {
			l.fit[c] = l.fit[c]*(1-1.0/limitMemory) + explained
		}
		if l.seen[c] = l.seen[c]*(1-1.0/limitMemory) + reached; l.seen[c] >= 0.5 {
			top = c
		}
	}
	clear(l.levels)
	best := top
	for c := range top {
		if l.fit[c] > max(l.fit[best], betterFit) {
			best = c
		}
	}
	if l.best >= top || l.fit[l.best] < betterFit || l.fit[best] > l.fit[l.best]+betterFit {
		l.best = best
	}
	return candidates[l.best]
}

// explain returns how much a number of slots lowers the sum of squared errors,
// and how many calls needed that many.
func (l *limit) explain(levels []int, slots int) (explained, reached float64) {
	var n, x, y, xx, xy float64
	for _, others := range levels {
		at, wait := l.levels[others], 0.0
		if others >= slots {
			wait = math.Log(1 + (float64(others-slots)+residual)/float64(slots))
		}
		if others+1 >= slots {
			reached += at.calls
		}
		n, x, y, xx, xy = n+at.calls, x+at.calls*wait, y+at.sum, xx+at.calls*wait*wait, xy+wait*at.sum
	}
	if n == 0 {
		return 0, 0
	}
	return 2*(xy-x*y/n) - (xx - x*x/n), reached
}
