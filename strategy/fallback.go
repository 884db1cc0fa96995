package strategy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/task"
)

// Cause says why an assignor's result was not used.
type Cause string

// The possible causes of a [Failure].
const (
	CausePanic    Cause = "panic"
	CauseError    Cause = "error"
	CauseDeadline Cause = "deadline" // the assignor timed out, and may still be running
	CauseInvalid  Cause = "invalid"  // the assignment is invalid, or breaks the constraints
)

// ErrUnanswered is the error of a [Failure] whose assignor timed out.
var ErrUnanswered = errors.New("assignor timed out")

// noAssignor is the [Failure.Next] after which nothing is tried.
const noAssignor = "none"

// A Failure describes an assignor whose result a [FallbackAssignor] did not
// use.
type Failure struct {
	Group      string
	Generation int32
	Assignor   string // the name of the assignor that failed
	Position   int    // 0 for FallbackAssignor.First, 1 for the first fallback, and so on
	// Next names the assignor that is tried next. After the last assignor, it
	// is "last resort", or "none" if the caller does without that, as with Try.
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
// returns an assignment that is invalid or breaks its own [Constraints].
//
// If all fail, a built-in last resort leaves partitions with their owners and
// gives the rest to the least loaded members. Every failure is logged and
// reported; see [FallbackAssignor].
//
// A failure keeps the first assignor's [Constraints]. A fallback that breaks
// them counts as failed, and the last resort then also evens out the partition
// counts in its place. If the first assignor cannot state its constraints,
// those of a fallback apply; see [FallbackAssignor.ConstrainedBy]. Asking an
// assignor for its constraints may take up to a second beyond the deadline.
// The decisions in the first assignor's [PartialError] count as constraints. If
// a fallback breaks only those, the other partitions still go to members that
// its own constraints make eligible.
//
// The name, protocol and optional interfaces come from the first assignor. The
// other assignors are adapted to the first one's rebalance protocol by adding
// or removing the [Cooperative] wrapper.
//
// Wrappers may be inside a Fallback or around it. The client that runs the
// assignor sees the Fallback's failures, and the edits of its assignors,
// through any [Wrapper] that passes on its context.
//
// Each assignor gets its own copy of the group, because an assignor that has
// timed out could still modify the group. Only built-in assignors may share a
// [Table.Group]. An assignor that times out keeps its goroutine until it
// returns, and its result is discarded.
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
		err := Close(a)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

var _ io.Closer = (*FallbackAssignor)(nil)

// HostTraits is for this module's own use.
func (f *FallbackAssignor) HostTraits() call.Traits { return call.Traits{Fallback: f} }

// fallbackIn returns the outermost FallbackAssignor that a is, wraps or embeds,
// or nil.
func fallbackIn(a Assignor) *FallbackAssignor {
	for _, layer := range chain(a) {
		if f, ok := call.TraitsOf(layer).Fallback.(*FallbackAssignor); ok {
			return f
		}
	}
	return nil
}

// forCall returns the copy of f that the calling client has configured, if any.
func (f *FallbackAssignor) forCall(ctx context.Context) *FallbackAssignor {
	if substitute := call.From(ctx).Substitute; substitute != nil {
		return substitute(f).(*FallbackAssignor)
	}
	return f
}

// Assign returns the first valid assignment. It fails only if the group is
// invalid. It returns an assignment even after ctx is done.
func (f *FallbackAssignor) Assign(ctx context.Context, g *Group) (Assignment, error) {
	f = f.forCall(ctx)
	table, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}

	result := f.try(ctx, g, table, lastResortName)
	switch {
	case result.by != nil:
		return result.answer, nil
	case result.within.IsZero():
		return lastResort(table.Group, f.Protocol())
	}

	last := f.adapt(constrainedLastResort{within: result.within, balances: result.overruled})
	return last.Assign(ctx, table.Group)
}

// Try is like Assign, but if all assignors fail, it returns their errors
// instead of a built-in assignment. The last resort stands in only for a
// fallback that works but breaks the constraints.
func (f *FallbackAssignor) Try(ctx context.Context, g *Group) (Assignment, error) {
	f = f.forCall(ctx)
	table, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}

	result := f.try(ctx, g, table, noAssignor)
	switch {
	case result.by != nil:
		return result.answer, nil
	case result.overruled:
		last := f.adapt(constrainedLastResort{within: result.within, balances: true})
		return last.Assign(ctx, table.Group)
	}
	return Assignment{}, errors.Join(result.errs...)
}

// A chainResult is the outcome of trying a chain of assignors.
type chainResult struct {
	answer    Assignment
	by        Assignor // nil if all failed
	errs      []error
	within    Constraints // those of First, once it has failed
	overruled bool        // a fallback's assignment was valid, but broke the constraints
}

// try runs the assignors on the group until one succeeds. If the last assignor
// fails, its [Failure.Next] is set to afterLast.
func (f *FallbackAssignor) try(ctx context.Context, group *Group, table *Table, afterLast string) (result chainResult) {
	var stated Constraints    // by First, once it has failed
	var partial *PartialError // of First, until a fallback has narrowed it
	assignors := f.assignors()
	for position, assignor := range assignors {
		started := time.Now()
		answer, cause, err := f.runAssignor(ctx, assignor, group, table, len(assignors)-position)
		if err == nil {
			// A fallback must also keep First's constraints. They are zero
			// until First has failed.
			err = keepWithin(table, &answer, result.within)
			if err == nil {
				return chainResult{answer: answer, by: assignor}
			}
			cause = CauseInvalid

			// This fallback would have assigned but for First's decisions. So it
			// still says who may read the other partitions.
			if partial != nil && table.ValidateConstraints(&answer, stated) == nil {
				own, _, _ := f.askConstraints(ctx, assignor, table) // zero after an error
				result.within = partial.narrow(table, stated, own)
				partial = nil
			}
		}

		// The last resort stands in for a fallback that breaks the constraints,
		// even in Try.
		invalid, ok := errors.AsType[*InvalidError](err)
		if ok && position > 0 && invalid.Breaks(RuleConstraint) {
			result.overruled = true
			afterLast = lastResortName
		}

		outcome := "failed"
		if cause == CauseDeadline {
			outcome = "timed out"
		}
		result.errs = append(result.errs, fmt.Errorf("assignor %s %s: %w", assignor.Name(), outcome, err))

		next := afterLast
		if position+1 < len(assignors) {
			next = assignors[position+1].Name()
		} else if position == 0 && cause == CauseError && call.From(ctx).FinalErrors {
			// There is no fallback, and this caller uses no last resort after
			// an error.
			next = noAssignor
		}

		f.report(Failure{
			Group: group.Name, Generation: group.Generation, Assignor: assignor.Name(), Position: position, Next: next,
			Cause: cause, Err: err, Took: time.Since(started),
		})

		// Asking for the constraints takes time, so do it only if something
		// follows that must keep them.
		if position == 0 && next != noAssignor {
			stated = f.constraintsAfter(ctx, table, cause, time.Since(started))
			result.within = stated
			if errors.As(err, &partial) {
				result.within = partial.narrow(table, stated, Constraints{})
			}
		}
	}
	return result
}

// assignors returns First, followed by the adapted fallbacks.
func (f *FallbackAssignor) assignors() []Assignor {
	all := make([]Assignor, 0, 1+len(f.Then))
	all = append(all, f.First)
	for _, a := range f.Then {
		all = append(all, f.adapt(a))
	}
	return all
}

// adapt gives an assignor the protocol of First.
func (f *FallbackAssignor) adapt(a Assignor) Assignor {
	if f.Protocol() == ProtocolCooperative {
		return Cooperative(a)
	}
	if c, ok := a.(cooperative); ok {
		return c.inner
	}
	return a
}

// runAssignor runs one assignor and validates its result. Unless Timeout is
// set, the remaining assignors, which include this one, share the time until
// the deadline.
func (f *FallbackAssignor) runAssignor(
	ctx context.Context, assignor Assignor, group *Group, table *Table, remaining int,
) (Assignment, Cause, error) {
	protocol := f.Protocol()
	ctx = withholdingLater(ctx, false) // the result is validated here
	ctx, cancel := context.WithTimeout(ctx, f.timeout(ctx, remaining))
	defer cancel()

	// An assignor that times out keeps running, so it gets its own copy of the
	// group. Its constraints are its code too, and run under the same timeout.
	// A table's group never changes, so an assignor that only reads can share
	// that one, and need not index it again.
	own := group
	if group != table.Group || !onlyReads(assignor) {
		own = group.Clone()
	}
	result, err := await(ctx, func() (result chainResult, err error) {
		result.answer, err = assignor.Assign(ctx, own)
		if err == nil {
			result.within, err = constraintsToCheck(ctx, assignor, own)
		}
		return result, err
	})

	var panicked *PanicError
	switch {
	case errors.As(err, &panicked):
		return Assignment{}, CausePanic, err
	case ctx.Err() != nil && errors.Is(err, ctx.Err()), errors.Is(err, ErrUnanswered):
		return Assignment{}, CauseDeadline, err
	case err != nil:
		return Assignment{}, CauseError, err
	}

	err = table.Validate(&result.answer, protocol)
	if err == nil {
		err = table.ValidateConstraints(&result.answer, result.within)
	}
	if err != nil {
		return Assignment{}, CauseInvalid, err
	}
	return result.answer, "", nil
}

// errExited is the error of an assignor that called runtime.Goexit.
var errExited = errors.New("the assignor exited its goroutine without returning")

// onlyReads reports whether a is a built-in assignor that never modifies a
// group; see [call.Traits].
func onlyReads(a Assignor) bool {
	if c, ok := a.(cooperative); ok {
		a = c.inner
	}
	return reflect.TypeOf(call.TraitsOf(a).OnlyReads) == reflect.TypeOf(a)
}

// await calls an assignor's code on a separate goroutine, and returns a panic
// as an error. An assignor that ignores ctx would otherwise block the
// rebalance, so await stops waiting once ctx is done, and returns
// [ErrUnanswered]. The goroutine then keeps running, so f must not write to
// memory that the caller still uses.
func await[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	t := task.Start(errExited, func() (_ T, err error) {
		defer recoverPanic(&err)
		return f()
	})
	if !t.Wait(ctx.Done()) {
		return none, fmt.Errorf("%w: %w", ErrUnanswered, ctx.Err())
	}
	return t.Value, t.Err
}

// timeout returns the next assignor's time limit, given the number of assignors
// that have not run yet.
func (f *FallbackAssignor) timeout(ctx context.Context, remaining int) time.Duration {
	if f.Timeout > 0 {
		return f.Timeout
	}
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) / time.Duration(remaining)
	}
	return call.DefaultTimeout
}

func (f *FallbackAssignor) logger() *slog.Logger { return cmp.Or(f.Logger, slog.Default()) }

// report logs a failure and passes it to OnFailure.
func (f *FallbackAssignor) report(failure Failure) {
	attrs := []slog.Attr{
		slog.String("group", failure.Group),
		slog.Int("generation", int(failure.Generation)),
		slog.String("assignor", failure.Assignor),
		slog.String("next", failure.Next),
		slog.String("cause", string(failure.Cause)),
		slog.Any("error", failure.Err),
		slog.Duration("took", failure.Took),
	}
	if panicked, ok := errors.AsType[*PanicError](failure.Err); ok {
		attrs = append(attrs, slog.String("stack", string(panicked.Stack)))
	}

	message := "assignor failed; trying the next"
	if failure.Next == noAssignor {
		message = "assignor failed"
	}
	f.logger().LogAttrs(context.Background(), slog.LevelWarn, message, attrs...)

	if f.OnFailure != nil {
		f.OnFailure(failure)
	}
}
