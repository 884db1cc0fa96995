package edit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A dryRun is one use of the assignor outside a rebalance, with the watch's
// state at its beginning. It runs without the watch's lock, so the watch checks
// that lead is unchanged before it acts on the result.
type dryRun struct {
	chain    *describe.Chain
	calls    *atomic.Int32
	timeout  time.Duration
	lead     *Lead
	accepted version // what a round would use
	decided  string  // the version that made or confirmed the assignment in effect
	failures int     // in the assignment in effect
	rejected rejections
	check    func(signals []string) error // may be nil

	unmeasured bool         // the group has no signals
	assigned   partitionSet // by the leader; nil unless a follower has the group's description
}

func (w *Watch) newDryRun() *dryRun {
	dry := &dryRun{chain: w.chain, timeout: w.timeout, accepted: w.inUse(), check: w.CheckSignals}

	w.mu.Lock()
	dry.lead, dry.calls = w.lead, w.calls
	dry.decided, dry.rejected = w.edits.decided, w.edits.rejected
	dry.failures = len(w.failures)
	w.mu.Unlock()
	return dry
}

// quiet returns a chain that logs nothing, as a dry run's failure is not the
// group's. It counts its calls of Assign, because a fallback abandons a call
// that times out, and only the count shows that it still hangs.
func (dr *dryRun) quiet(chain *describe.Chain) *describe.Chain {
	return chain.With(func(f *strategy.FallbackAssignor) {
		f.Logger = slog.New(slog.DiscardHandler)
		f.First = counted{f.First, dr.calls}
		for i, a := range f.Then {
			f.Then[i] = counted{a, dr.calls}
		}
	})
}

var errHangs = errors.New("an earlier call of the assignor has not returned")

func (dr *dryRun) hangs() bool { return dr.calls.Load() > 0 }

// run calls f, which may run the application's code. It skips f while an
// earlier call hangs, so that only one goroutine is blocked.
func (dr *dryRun) run(ctx context.Context, f func(context.Context) error) error {
	if dr.hangs() {
		return errHangs
	}
	return guard.Call(func() error { return f(ctx) })
}

// counted counts the calls of Assign that have not ended.
type counted struct {
	strategy.Assignor
	calls *atomic.Int32
}

func (c counted) Unwrap() strategy.Assignor { return c.Assignor }

func (c counted) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	c.calls.Add(1)
	defer c.calls.Add(-1)
	return c.Assignor.Assign(ctx, g)
}

// decide runs a copy of a round with the given chain and version. It reports no
// failures and no warnings.
func (dr *dryRun) decide(
	ctx context.Context, r *round.Round, chain *describe.Chain, v version,
) (*round.Decision, error) {
	quiet := *r
	quiet.Assignor = dr.quiet(chain)
	quiet.Version, quiet.Pin = v.name, v.pin
	quiet.OnFailure, quiet.Warn = nil, nil
	return quiet.Decide(ctx)
}

// trySignals runs the accepted policy on a group with new signal values; it is
// the function that [Lead.Signals] gets. It returns nil if the dry run was
// skipped or interrupted. It also does if more assignors fail than for the
// assignment in effect, as the moves would then be a fallback's.
func (w *Watch) trySignals(ctx context.Context, dry *dryRun, r *round.Round) (d *round.Decision) {
	err := dry.run(ctx, func(ctx context.Context) (err error) {
		d, err = dry.decide(ctx, r, dry.chain, dry.accepted)
		return err
	})
	if err != nil || errors.Is(ctx.Err(), context.Canceled) {
		return nil
	}

	// An assignor that times out would otherwise run again after each
	// measurement. The warning comes once for each assignment.
	timedOut := slices.ContainsFunc(d.Failures, func(f strategy.Failure) bool {
		return f.Cause == strategy.CauseDeadline
	})
	w.mu.Lock()
	first, worse := w.signalsAt.IsZero(), len(d.Failures) > len(w.failures)
	if timedOut {
		w.signalsAt = time.Now().Add(maxRetry) // until then, Check starts no dry run for signals
	}
	w.mu.Unlock()

	if timedOut && first {
		w.log().Warn("a dry run of the assignor timed out; signals are ignored until one succeeds")
	}
	if worse || ctx.Err() != nil {
		return nil
	}
	return d
}

var errFails = errors.New("it fails")

// failureOf returns why the first assignor did not decide, or nil.
func failureOf(failures []strategy.Failure) error {
	if len(failures) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", errFails, failures[0].Err)
}

// The bounds of the wait before a failed assignor is retried.
const minRetry, maxRetry = 2 * time.Second, time.Minute

// A Retry is a rebalance in which an assignor failed.
type Retry struct {
	Chain    *describe.Chain // its first assignor is retried
	Decision *round.Decision
	Timeout  time.Duration // of the whole chain in a round; 0 for none
}

// Attempt runs the first assignor once, with the time limit and the validation
// of a round. Anything laxer could start a rebalance in which the assignor
// fails again. Attempt reports whether the result differs from the decision,
// and so is worth a rebalance.
func (r Retry) Attempt(ctx context.Context) (differs bool, err error) {
	g := r.Decision.Group
	t, err := strategy.Tabulate(g)
	if err != nil {
		return false, err
	}

	first := r.Chain.Only(0, r.Timeout).With(func(f *strategy.FallbackAssignor) {
		f.Logger = slog.New(slog.DiscardHandler)
	})
	outcome, err := first.Try(ctx, t.Group, nil)
	if err != nil || ctx.Err() != nil {
		return false, cmp.Or(err, ctx.Err())
	}

	// User data counts as a difference, as only a rebalance delivers it.
	a, used := &outcome.Assignment, &r.Decision.Assignment
	return len(a.UserData) > 0 || slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		return !partitionlist.Equal(a.Members[m.ID], used.Members[m.ID])
	}), nil
}

// retry runs a failed assignor again, so that the group does not keep the
// fallback's assignment for ever. If it works and assigns differently, retry
// asks for a rebalance. If it fails, the next retry waits twice as long.
func (w *Watch) retry(ctx context.Context, dry *dryRun) {
	var differs bool
	err := dry.run(ctx, func(ctx context.Context) (err error) {
		differs, err = Retry{
			Chain: dry.quiet(dry.chain), Decision: dry.lead.Decision, Timeout: w.timeout,
		}.Attempt(dry.accepted.pin(ctx))
		return err
	})

	w.mu.Lock()
	current := w.lead == dry.lead && ctx.Err() == nil
	switch {
	case !current: // a rebalance has overtaken the retry, or the watch has stopped
	case err == nil:
		w.failures = nil // this ends the retries
	default:
		w.pause = min(2*w.pause, maxRetry)
		w.retryAt = time.Now().Add(w.pause)
	}
	w.mu.Unlock()

	if current && err == nil && differs {
		dry.lead.Recovered()
	}
}
