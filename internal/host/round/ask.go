package round

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// In this file, a policy is a [handover.Policy], and not the editable part of
// an assignor. It holds what a hand-over must respect: the assignor's units and
// constraints. They must hold even while a move is postponed, or while a
// partition has a temporary owner.

const (
	// askTime is the usual limit on a [question].
	askTime = 2 * time.Second
	// overtime is how far a question may run past the round's deadline. An
	// assignor that timed out may have left no time before it.
	overtime = time.Second

	noTimeout time.Duration = math.MaxInt64
)

// deployConstraints returns the constraints by which a rolling deploy pairs
// each stopping member with a successor. After an error, the round pairs none.
// It runs before Assign, so it takes at most a quarter of the time that is
// left.
func (r *Round) deployConstraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	timeout := askTime
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/4)
	}
	if r.NoTimeouts {
		timeout = noTimeout
	}

	within, err := askConstraints(ctx, timeout, t, r.first())
	r.warn("choosing successors failed", err)
	return within, err
}

// policy returns the units and constraints that hold for a decision. If they
// are unknown, it returns an error and a policy that is safe for any assignor.
func (r *Round) policy(ctx context.Context, t *strategy.Table, d *Decision) (handover.Policy, error) {
	// The first assignor's constraints hold even if it has failed. By is nil if
	// all assignors have, which leaves no other to ask.
	first, err := r.policyOf(ctx, r.first(), t, d)
	if len(d.Failures) == 0 || d.By == nil {
		return first, err
	}

	// A fallback has decided, so its policy holds too. It holds alone if the
	// first one's is unknown. If its own is unknown, it is the safe one.
	fallback, fallbackErr := r.policyOf(ctx, d.By, t, d)
	if err != nil || fallbackErr != nil {
		return fallback, fallbackErr
	}
	return both(first, fallback), nil
}

// policyOf asks one assignor for its units and constraints. For what it cannot
// learn, it returns an error and assumes the strictest: a postponed move or a
// temporary owner could break a rule that it does not know.
func (r *Round) policyOf(
	ctx context.Context, a strategy.Assignor, t *strategy.Table, d *Decision,
) (p handover.Policy, err error) {
	p.Units, err = r.askUnits(ctx, a, t, d)
	if err != nil {
		p.Within.Eligible = func(_, _ int) bool { return false }
		p.Within.Limit = func(int) int { return 0 }
		return p, fmt.Errorf("no move waits for OnPrepare: %w", err)
	}

	p.Within, err = askConstraints(ctx, r.timeAfter(ctx, d), t, a)
	if err != nil {
		p.Within.Eligible = func(member, partition int) bool { return member == t.Keeper(partition) }
		return p, fmt.Errorf("no partition gets a temporary owner, as the constraints are unknown: %w", err)
	}
	return p, nil
}

// both returns a policy with the conditions of a and b: a member must be
// eligible under each, and the lower limit applies. Units are not merged, so
// where both name one, a's counts. A nil function means no constraint.
func both(a, b handover.Policy) handover.Policy {
	p := a
	p.Units = unitFunc(func(g *strategy.Group, t *strategy.Topic, partition int32) string {
		if name := a.Units.Unit(g, t, partition); name != "" {
			return name
		}
		return b.Units.Unit(g, t, partition)
	})

	if x, y := a.Within.Eligible, b.Within.Eligible; y != nil {
		p.Within.Eligible = func(m, i int) bool { return (x == nil || x(m, i)) && y(m, i) }
	}
	switch x, y := a.Within.Limit, b.Within.Limit; {
	case x == nil:
		p.Within.Limit = y
	case y != nil:
		p.Within.Limit = func(m int) int { return min(x(m), y(m)) }
	}
	if p.Within.Together == nil {
		p.Within.Together = b.Within.Together
	}
	return p
}

type unitFunc func(g *strategy.Group, t *strategy.Topic, partition int32) string

func (f unitFunc) Unit(g *strategy.Group, t *strategy.Topic, partition int32) string {
	return f(g, t, partition)
}

// askUnits returns an assignor's units as a table of names. Callers can then
// look them up without running code that may hang or panic. If the units are
// unknown, it returns an error and makes all partitions one unit, which can
// split no real one.
func (r *Round) askUnits(
	ctx context.Context, a strategy.Assignor, t *strategy.Table, d *Decision,
) (strategy.UnitProvider, error) {
	stop := guard.Watch(ctx, "Unit") // reports a slow call, if ctx asks for that
	names, err := ask(ctx, r.timeAfter(ctx, d), t, unitNamesOf(a))
	stop()
	if err != nil {
		all := func(*strategy.Group, *strategy.Topic, int32) string { return "all" }
		return unitFunc(all), fmt.Errorf("the assignor's units are unknown: %w", err)
	}

	return unitFunc(func(_ *strategy.Group, topic *strategy.Topic, partition int32) string {
		if names == nil {
			return ""
		}
		return names[handover.PartitionNumber(t, strategy.TopicPartition{Topic: topic.Name, Partition: partition})]
	}), nil
}

// timeAfter returns the time limit for a question that follows the decision d.
// That is askTime, or half of the remaining time if that is more and the
// assignor has not failed. It never ends later than overtime after ctx's
// deadline.
func (r *Round) timeAfter(ctx context.Context, d *Decision) time.Duration {
	if r.NoTimeouts {
		return noTimeout
	}

	timeout := askTime
	deadline, ok := ctx.Deadline()
	if !ok {
		return timeout
	}

	left := time.Until(deadline) + overtime
	if len(d.Failures) == 0 { // the assignor works, and may be slow
		timeout = max(timeout, left/2)
	}
	return min(timeout, left)
}

// A question runs an assignor's code other than Assign on a group, for example
// to get its units or constraints. That code may hang or panic; see [ask].
type question[T any] func(context.Context, *strategy.Table) (T, error)

// ConstraintsOf returns the constraints of an assignor outside a round. It
// waits only briefly for the assignor's code.
func ConstraintsOf(ctx context.Context, a strategy.Assignor, t *strategy.Table) (strategy.Constraints, error) {
	return askConstraints(ctx, askTime, t, a)
}

// StatesConstraints reports whether an assignor states any constraint, even one
// that excludes nothing. It waits as [ConstraintsOf] does.
func StatesConstraints(ctx context.Context, a strategy.Assignor, t *strategy.Table) bool {
	stated, _ := ask(ctx, askTime, t, func(ctx context.Context, t *strategy.Table) (bool, error) {
		constrainer := strategy.ConstrainerOf(a)
		if constrainer == nil {
			return false, nil
		}
		c, err := constrainer.Constraints(ctx, t)
		return err == nil && !c.IsZero(), err
	})
	return stated
}

// askConstraints returns an assignor's constraints, or an error after the
// timeout.
func askConstraints(
	ctx context.Context, timeout time.Duration, t *strategy.Table, a strategy.Assignor,
) (strategy.Constraints, error) {
	if strategy.ConstrainerOf(a) == nil { // saves the copy of the group that ask makes
		return strategy.Constraints{}, nil
	}

	stop := guard.Watch(ctx, "Constraints")
	defer stop()
	return ask(ctx, timeout, t, func(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
		return strategy.ConstraintsOf(ctx, a, t)
	})
}

// unitNamesOf returns a question for each partition's unit, indexed as in the
// table. Its result is nil for an assignor without units.
func unitNamesOf(a strategy.Assignor) question[[]string] {
	return func(ctx context.Context, t *strategy.Table) ([]string, error) {
		provider, err := strategy.UnitsOf(ctx, a, t.Group)
		if provider == nil || err != nil {
			return nil, err
		}

		names := make([]string, t.Len())
		for i := range names {
			topic, partition := t.Locate(i)
			names[i] = provider.Unit(t.Group, &t.Group.Topics[topic], partition)
		}
		return names, nil
	}
}

// ask runs a question on another goroutine, and abandons it after the timeout.
// It returns a panic as an error. With noTimeout, it waits until ctx ends
// instead.
func ask[T any](ctx context.Context, timeout time.Duration, t *strategy.Table, q question[T]) (T, error) {
	if timeout == noTimeout {
		return guard.Await(ctx, func() (T, error) { return q(ctx, t) })
	}

	var none T
	if timeout <= 0 {
		return none, context.DeadlineExceeded
	}

	// The end of ctx does not count, as Assign may have used up its time.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	own := t.Group.Clone() // an abandoned call goes on using its group
	return guard.Await(ctx, func() (T, error) {
		t, err := strategy.Tabulate(own)
		if err != nil {
			return none, err
		}
		return q(ctx, t)
	})
}
