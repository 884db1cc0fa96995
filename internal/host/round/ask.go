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

const (
	// askTime is the usual limit on a question for units or constraints.
	askTime = 2 * time.Second
	// overtime is how far a round may run past its deadline.
	// [strategy.Fallback] may have used it up.
	overtime = time.Second

	noTimeout time.Duration = math.MaxInt64
)

// deployConstraints returns the constraints by which successors are chosen.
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
	first, err := r.policyOf(ctx, r.first(), t, d)
	if len(d.Failures) == 0 || d.By == nil {
		return first, err
	}

	fallback, fallbackErr := r.policyOf(ctx, d.By, t, d)
	if err != nil || fallbackErr != nil {
		return fallback, fallbackErr
	}
	return both(first, fallback), nil
}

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

// both returns a policy with the conditions of a and b.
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

// askUnits returns an assignor's units, in a form that runs none of its code.
// If they are unknown, all partitions are one unit.
func (r *Round) askUnits(
	ctx context.Context, a strategy.Assignor, t *strategy.Table, d *Decision,
) (strategy.UnitProvider, error) {
	stop := guard.Watch(ctx, "Unit")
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

// timeAfter returns the time for a question that follows a decision.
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

// A question runs an assignor's code on a group.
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

// askConstraints spares an assignor without constraints the copy of the group.
func askConstraints(
	ctx context.Context, timeout time.Duration, t *strategy.Table, a strategy.Assignor,
) (strategy.Constraints, error) {
	if strategy.ConstrainerOf(a) == nil {
		return strategy.Constraints{}, nil
	}

	stop := guard.Watch(ctx, "Constraints")
	defer stop()
	return ask(ctx, timeout, t, func(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
		return strategy.ConstraintsOf(ctx, a, t)
	})
}

// unitNamesOf asks for each partition's unit. The answer is nil without units.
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

// ask abandons a question after the timeout, which may outlast ctx.
func ask[T any](ctx context.Context, timeout time.Duration, t *strategy.Table, q question[T]) (T, error) {
	if timeout == noTimeout {
		return guard.Await(ctx, func() (T, error) { return q(ctx, t) })
	}

	var none T
	if timeout <= 0 {
		return none, context.DeadlineExceeded
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	own := t.Group.Clone() // the call may outlast the timeout
	return guard.Await(ctx, func() (T, error) {
		t, err := strategy.Tabulate(own)
		if err != nil {
			return none, err
		}
		return q(ctx, t)
	})
}
