package edit

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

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
		w.failures = nil
	default:
		w.pause = min(2*w.pause, maxRetry)
		w.retryAt = time.Now().Add(w.pause)
	}
	w.mu.Unlock()

	if current && err == nil && differs {
		dry.lead.Recovered()
	}
}
