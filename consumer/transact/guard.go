package transact

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// settling is how long a partition that is lost keeps the callback waiting for the transaction that it is in, before that is cut off.
const settling = time.Second

// A guard is the session's callbacks, around the application's.
type guard struct {
	*Session
	callbacks.Funcs // only for the application's OnPrepare
}

func newGuard(s *Session) guard {
	g := guard{Session: s}
	if p := callbacks.PreparerOf(s.user); p != nil {
		g.OnPrepare, g.OnDiscard = p.Preparing, p.Discarded
	}
	return g
}

// StopConnecting lets the consumer's Stop end the first producer's connection
// attempt.
func (g guard) StopConnecting() { g.stop() }

func (g guard) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	g.gathered.enter(a.Added)
	if err := a.OnReset(g.gathered.flush); err != nil {
		return err
	}
	return g.user.Assigned(ctx, a)
}

// Revoked commits what there is, in three quarters of the time, and then lets the application know: that the partitions are revoked, or, where
// something could not be committed, lost.
func (g guard) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	bound, cancel := ctx, context.CancelFunc(func() {})
	if deadline, ok := ctx.Deadline(); ok {
		bound, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
	}
	failed, err := g.gathered.leave(bound, r.Removed, true)
	cancel()
	if len(failed) == 0 {
		return g.user.Revoked(ctx, r)
	}
	kept, lost := parted(r.Removed, failed)
	g.log.Warn("commit before revocation failed; the next owner will reprocess the records", "partitions",
		strategy.Count(lost), "error", err)
	var errs []error
	if len(kept) > 0 {
		errs = append(errs, g.user.Revoked(ctx, &callbacks.Revocation{Event: r.Event, Removed: kept, Positions: r.Positions, CommitFunc: r.Commit}))
	}
	errs = append(errs, g.user.Lost(ctx, &callbacks.Loss{Event: r.Event, Removed: lost, Reason: callbacks.LossFailed, Err: err}))
	return errors.Join(errs...)
}

// Lost forgets what there is.
func (g guard) Lost(ctx context.Context, l *callbacks.Loss) error {
	bound, cancel := context.WithTimeout(ctx, settling)
	_, _ = g.gathered.leave(bound, l.Removed, false) // whatever became of it, the next owner knows
	cancel()
	return g.user.Lost(ctx, l)
}

// parted sorts partitions by whether they are in a set.
func parted(list []strategy.TopicPartitions, set map[strategy.TopicPartition]bool) (out, in []strategy.TopicPartitions) {
	var outside, inside []strategy.TopicPartition
	for p := range callbacks.Each(list) {
		if set[p] {
			inside = append(inside, p)
		} else {
			outside = append(outside, p)
		}
	}
	return strategy.ByTopic(outside), strategy.ByTopic(inside)
}
