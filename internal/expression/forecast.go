package expression

import "sync"

// forecastAfter is the number of steps from which the evaluations so far stand
// for the rest. It is about a second's work.
const forecastAfter = 10_000_000

// A forecast tells early whether a series of evaluations will exceed the
// budget. The zero value never does.
type forecast struct {
	total  func() int64 // the number of evaluations in the series
	done   int64
	budget int64 // what was left at the start
}

// Expect announces a series of similar evaluations. Once they have taken about
// a second, they fail with [ErrBudget] if the whole series would exceed the
// budget at that rate. Only then is total called for their number.
func (e *Evaluator) Expect(total func() int64) {
	e.forecast = forecast{total: sync.OnceValue(total), budget: e.left}
}

// exceeds counts an evaluation that is about to start with the given steps
// left, and reports whether the series is bound to exceed the budget.
func (f *forecast) exceeds(left int64) bool {
	done := f.done
	f.done++

	spent := f.budget - left
	if f.total == nil || spent < forecastAfter {
		return false
	}
	return float64(spent)/float64(done)*float64(f.total()) > float64(f.budget)
}
