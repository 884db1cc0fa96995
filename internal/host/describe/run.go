package describe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// A fallback may be hidden inside a wrapper, where only the context reaches it;
// see [Chain.Context].

// A Failure is a failure in one of a chain's fallbacks.
type Failure struct {
	strategy.Failure
	At Position
	// OnFailure is that of the fallback. A run leaves it to its caller, which
	// can guard the call or omit it. It may be nil.
	OnFailure func(strategy.Failure)
}

// An Outcome is the result of running a chain.
type Outcome struct {
	Assignment strategy.Assignment
	Failures   []Failure
	// By is the assignor that decided, or nil for the last resort.
	By strategy.Assignor
}

// Assign is [Chain.Run] without a report.
func (c *Chain) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	outcome, err := c.Run(ctx, g, nil)
	return outcome.Assignment, err
}

// Run assigns a group, and fails only if that is invalid. It passes each
// failure to report at once, except those that [Chain.Failing] has arranged.
// report may be nil. Its calls do not overlap, and end with Run.
func (c *Chain) Run(ctx context.Context, g *strategy.Group, report func(Failure)) (Outcome, error) {
	return c.run(ctx, g, report, (*fallback).Assign)
}

// Try is like Run, but fails if no assignor works, as
// [strategy.FallbackAssignor.Try] does.
func (c *Chain) Try(ctx context.Context, g *strategy.Group, report func(Failure)) (Outcome, error) {
	outcome, err := c.run(ctx, g, report, (*fallback).Try)
	if err != nil || outcome.By != nil || slices.ContainsFunc(outcome.Failures, isOverruled) {
		return outcome, err
	}

	// A fallback inside a wrapper has used its last resort, which the outermost
	// one takes for a success.
	var errs []error
	for _, f := range outcome.Failures {
		errs = append(errs, fmt.Errorf("assignor %s failed: %w", f.Assignor, f.Err))
	}
	return outcome, errors.Join(errs...)
}

// isOverruled reports whether a later assignor of a fallback works, but breaks
// the constraints. Try then accepts the last resort in its place.
func isOverruled(f Failure) bool {
	invalid, ok := errors.AsType[*strategy.InvalidError](f.Err)
	return ok && f.Position > 0 && invalid.Breaks(strategy.RuleConstraint)
}

type method func(*fallback, context.Context, *strategy.Group) (strategy.Assignment, error)

// run calls the assign method of the outermost fallback. It observes every
// fallback through a copy of its own, so that concurrent runs do not mix their
// failures.
func (c *Chain) run(ctx context.Context, g *strategy.Group, report func(Failure), assign method) (Outcome, error) {
	record := &record{report: report, outcome: Outcome{By: c.Root().First}}
	observed := c.derive(func(original, own *fallback) {
		onFailure := own.OnFailure
		own.OnFailure = func(f strategy.Failure) {
			record.add(own, Failure{Failure: f, At: Position{original, f.Position}, OnFailure: onFailure})
		}
	})

	assignment, err := assign(observed.Root(), observed.Context(ctx), g)

	outcome := record.close()
	outcome.Assignment = assignment
	return outcome, err
}

// Context returns a context for calls of the assignor, in which the chain's
// settings reach the fallbacks inside wrappers.
func (c *Chain) Context(ctx context.Context) context.Context {
	return call.With(ctx, func(request *call.Call) {
		request.Substitute = func(f any) any { return cmp.Or(c.copies[f.(*fallback)], f.(*fallback)) }
	})
}

// A record collects the failures of one run. A fallback inside a wrapper reports
// from another goroutine, which the run may have abandoned.
type record struct {
	report func(Failure)

	mu      sync.Mutex
	outcome Outcome
	closed  bool
}

// add records a failure of an assignor in the given fallback, and reports it.
// The next assignor counts as the one that decided, until that fails too. After
// the last one, the last resort decides.
func (r *record) add(in *fallback, f Failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	again := slices.ContainsFunc(r.outcome.Failures, func(earlier Failure) bool { return earlier.At == f.At })
	if r.closed || again { // the run is over, or a wrapper has called its assignor twice
		return
	}

	r.outcome.Failures = append(r.outcome.Failures, f)
	r.outcome.By = nil
	if f.Position < len(in.Then) {
		r.outcome.By = in.Then[f.Position]
	}

	// A failure that Failing has arranged was reported when it really happened.
	if _, arranged := assignorsOf(in)[f.Position].(failed); r.report != nil && !arranged {
		r.report(f)
	}
}

func (r *record) close() Outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	return r.outcome
}
