package strategy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"
)

// Cause says why an assignor's result was not used.
type Cause string

// The possible causes of a [Failure].
const (
	CausePanic    Cause = "panic"
	CauseError    Cause = "error"
	CauseDeadline Cause = "deadline" // the assignor timed out, and may still be running
	CauseInvalid  Cause = "invalid"  // Validate rejected the assignment
)

// ErrUnanswered is the error of a [Failure] whose assignor timed out.
var ErrUnanswered = errors.New("assignor timed out")

// A Failure describes an assignor whose result a [FallbackAssignor] did not
// use.
type Failure struct {
	Group      string
	Generation int32
	Assignor   string // the name of the assignor that failed
	Position   int    // 0 for FallbackAssignor.First, 1 for the first fallback, and so on
	// Next names the assignor that is tried next. After the last assignor, it
	// is "last resort", or "none" if the caller used Try.
	Next  string
	Cause Cause
	Err   error // an [*InvalidError], a [*PanicError], [ErrUnanswered], or Assign's own error
	Took  time.Duration
}

// FallbackAssignor tries assignors in order until one returns a valid
// assignment; see [Fallback]. Set its fields before first use and do not change
// them afterwards.
type FallbackAssignor struct {
	First Assignor   // tried first
	Then  []Assignor // tried in order if First fails

	// Timeout limits how long each assignor may run. If it is 0, the remaining
	// assignors get equal shares of the time until the context's deadline. If
	// the context has no deadline either, each assignor gets 5 seconds.
	Timeout time.Duration
	// Logger logs each failure at level Warn. The default is slog.Default().
	Logger *slog.Logger
	// OnFailure, if not nil, is called for each failure before the next
	// assignor is tried. It runs on the goroutine that called Assign and must
	// not block.
	OnFailure func(Failure)
}

// Fallback returns an assignor that tries the given assignors in order. It
// moves on to the next when an assignor panics, returns an error, times out, or
// returns an assignment that [Validate] rejects. If all fail, a built-in last
// resort leaves partitions with their owners and gives the rest to the least
// loaded members. Every failure is logged and reported; see [FallbackAssignor].
//
// The name, protocol and optional interfaces come from the first assignor. The
// other assignors are adapted to the first one's rebalance protocol by adding
// or removing the [Cooperative] wrapper.
//
// Each assignor gets its own copy of the group, because an assignor that has
// timed out could still modify the group. An assignor that times out keeps its
// goroutine until it returns, and its result is discarded.
func Fallback(first Assignor, then ...Assignor) *FallbackAssignor {
	return &FallbackAssignor{First: first, Then: then}
}

// Name returns the name of First.
func (f *FallbackAssignor) Name() string { return f.First.Name() }

// Unwrap returns First.
func (f *FallbackAssignor) Unwrap() Assignor { return f.First }

// Protocol returns the protocol of First.
func (f *FallbackAssignor) Protocol() Protocol { return ProtocolOf(f.First) }

// Close closes the assignors in Then. The function [Close] also closes First,
// through Unwrap.
func (f *FallbackAssignor) Close() error {
	var errs []error
	for _, a := range f.Then {
		errs = append(errs, Close(a))
	}
	return errors.Join(errs...)
}

var _ io.Closer = (*FallbackAssignor)(nil)

// Assign returns the first valid assignment. It fails only if the group is
// invalid. It returns an assignment even after ctx is done.
func (f *FallbackAssignor) Assign(ctx context.Context, g *Group) (Assignment, error) {
	if err := g.Check(); err != nil {
		return Assignment{}, err
	}
	if answer, err := f.try(ctx, g, lastResortName); err == nil {
		return answer, nil
	}
	return lastResort(g, f.Protocol())
}

// Try is like Assign, but if all assignors fail, it returns their errors
// instead of a built-in assignment.
func (f *FallbackAssignor) Try(ctx context.Context, g *Group) (Assignment, error) {
	if err := g.Check(); err != nil {
		return Assignment{}, err
	}
	return f.try(ctx, g, "none")
}

// try runs the assignors until one succeeds. If the last assignor fails, its
// [Failure.Next] is set to afterLast.
func (f *FallbackAssignor) try(ctx context.Context, g *Group, afterLast string) (Assignment, error) {
	protocol := f.Protocol()
	assignors := f.assignors(protocol)
	var errs []error
	for i, a := range assignors {
		started := time.Now()
		answer, cause, err := f.runAssignor(ctx, a, g, protocol, len(assignors)-i)
		if err == nil {
			return answer, nil
		}
		outcome := "failed"
		if cause == CauseDeadline {
			outcome = "timed out"
		}
		errs = append(errs, fmt.Errorf("assignor %s %s: %w", a.Name(), outcome, err))
		next := afterLast
		if i+1 < len(assignors) {
			next = assignors[i+1].Name()
		}
		f.report(Failure{
			Group: g.Name, Generation: g.Generation, Assignor: a.Name(), Position: i, Next: next,
			Cause: cause, Err: err, Took: time.Since(started),
		})
	}
	return Assignment{}, errors.Join(errs...)
}

// assignors returns First, followed by the fallbacks adapted to protocol p.
func (f *FallbackAssignor) assignors(p Protocol) []Assignor {
	all := make([]Assignor, 0, 1+len(f.Then))
	all = append(all, f.First)
	for _, a := range f.Then {
		if p == ProtocolCooperative {
			a = Cooperative(a)
		} else if c, ok := a.(cooperative); ok {
			a = c.inner
		}
		all = append(all, a)
	}
	return all
}

// runAssignor runs one assignor and validates its result. It uses a separate
// goroutine, which it abandons after a timeout.
func (f *FallbackAssignor) runAssignor(
	ctx context.Context, a Assignor, g *Group, p Protocol, left int,
) (Assignment, Cause, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout(ctx, left))
	defer cancel()
	type result struct {
		answer Assignment
		err    error
	}
	done := make(chan result, 1)
	own := g.Clone()
	go func() {
		r := result{err: errors.New("the assignor exited its goroutine without returning")}
		defer func() { done <- r }()
		defer Recover(&r.err)
		r.answer, r.err = a.Assign(ctx, own)
	}()
	select {
	case r := <-done:
		var panicked *PanicError
		switch {
		case errors.As(r.err, &panicked):
			return Assignment{}, CausePanic, r.err
		case ctx.Err() != nil && errors.Is(r.err, ctx.Err()):
			return Assignment{}, CauseDeadline, r.err
		case r.err != nil:
			return Assignment{}, CauseError, r.err
		}
		if err := Validate(g, &r.answer, p); err != nil {
			return Assignment{}, CauseInvalid, err
		}
		return r.answer, "", nil
	case <-ctx.Done():
		return Assignment{}, CauseDeadline, fmt.Errorf("%w: %w", ErrUnanswered, ctx.Err())
	}
}

// timeout returns the next assignor's time limit, given the number of assignors
// that have not run yet.
func (f *FallbackAssignor) timeout(ctx context.Context, left int) time.Duration {
	if f.Timeout > 0 {
		return f.Timeout
	}
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) / time.Duration(left)
	}
	return 5 * time.Second
}

func (f *FallbackAssignor) report(x Failure) {
	logger := f.Logger
	if logger == nil {
		logger = slog.Default()
	}
	attrs := []slog.Attr{
		slog.String("group", x.Group), slog.Int("generation", int(x.Generation)), slog.String("assignor", x.Assignor),
		slog.String("next", x.Next), slog.String("cause", string(x.Cause)), slog.Any("error", x.Err), slog.Duration("took", x.Took),
	}
	var panicked *PanicError
	if errors.As(x.Err, &panicked) {
		attrs = append(attrs, slog.String("stack", string(panicked.Stack)))
	}
	logger.LogAttrs(context.Background(), slog.LevelWarn, "assignor failed; trying the next", attrs...)
	if f.OnFailure != nil {
		f.OnFailure(x)
	}
}
