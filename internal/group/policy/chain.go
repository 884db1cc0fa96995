package policy

import (
	"context"
	"reflect"

	"github.com/assignkit/assignkit/strategy"
)

// FallbackOf converts an assignor to a FallbackAssignor, and reports whether it
// already had fallbacks. It moves an outer [strategy.Cooperative] wrapper
// inside the FallbackAssignor, because the wrapper would hide failures.
func FallbackOf(a strategy.Assignor) (*strategy.FallbackAssignor, bool) {
	if f, ok := a.(*strategy.FallbackAssignor); ok {
		return f, true
	}
	if w, ok := a.(strategy.Wrapper); ok {
		f, ok := w.Unwrap().(*strategy.FallbackAssignor)
		if ok && reflect.TypeOf(a) == reflect.TypeOf(strategy.Cooperative(f)) {
			own := *f
			own.First = strategy.Cooperative(f.First)
			return &own, true
		}
	}

	return strategy.Fallback(a), false
}

// Chain lists a and its fallbacks in order, without the wrappers of
// [strategy.Fallback] and [strategy.Cooperative].
func Chain(a strategy.Assignor) []strategy.Assignor {
	if f, ok := a.(*strategy.FallbackAssignor); ok {
		list := Chain(f.First)
		for _, next := range f.Then {
			list = append(list, Chain(next)...)
		}
		return list
	}
	if w, ok := a.(strategy.Wrapper); ok && a.Name() == "cooperative-"+w.Unwrap().Name() {
		return Chain(w.Unwrap())
	}
	return []strategy.Assignor{a}
}

// Failed stands in for an assignor that has just failed. It takes no time, and
// still has that assignor's constraints.
type Failed struct {
	strategy.Assignor
	Err error
}

// Unwrap implements [strategy.Wrapper].
func (f Failed) Unwrap() strategy.Assignor { return f.Assignor }

// Assign returns f.Err.
func (f Failed) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, f.Err
}
