package strategy

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/optional"
)

// leastConstraintsTime is the time for asking an assignor for its constraints
// if it has used up the deadline.
const leastConstraintsTime = time.Second

var (
	_ optional.ConstraintDelegator[Constrainer] = (*FallbackAssignor)(nil)
	_ optional.ConstraintKeeper                 = fallbackConstrainer{}
)

// ConstrainedBy returns a source of First's constraints that never fails, or nil
// if First has none. If First cannot state them, that is logged, and those of
// the first fallback that has its own apply. Without such a fallback only a
// partition's present owner is eligible, because any other member might break
// the policy.
func (f *FallbackAssignor) ConstrainedBy() Constrainer {
	if ConstrainerOf(f.First) == nil {
		return nil
	}
	return fallbackConstrainer{f}
}

type fallbackConstrainer struct{ fallback *FallbackAssignor }

func (fallbackConstrainer) KeepsConstraints() {}

func (c fallbackConstrainer) Constraints(ctx context.Context, t *Table) (Constraints, error) {
	return c.fallback.constraints(ctx, t), nil
}

// constraintsAfter returns the constraints once First has failed. Without a
// deadline, First's timeout stands for one, so that it does not get a second.
func (f *FallbackAssignor) constraintsAfter(ctx context.Context, t *Table, cause Cause) Constraints {
	if _, ok := ctx.Deadline(); !ok && cause == CauseDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 0)
		defer cancel()
	}
	return f.constraints(ctx, t)
}

func (f *FallbackAssignor) constraints(ctx context.Context, t *Table) Constraints {
	c, _, err := f.askConstraints(ctx, f.First, t)
	if err == nil {
		return c
	}
	log := f.logger().With("group", t.Group.Name, "assignor", f.Name(), "error", err)
	for _, a := range f.Then {
		c, stated, err := f.askConstraints(ctx, a, t)
		if err == nil && stated {
			log.Warn("reading the assignor's constraints failed; those of its fallback apply", "fallback", a.Name())
			return c
		}
	}
	log.Warn("reading the assignor's constraints failed; no partition gets a new owner")
	return onlyPresentOwners(t)
}

// askConstraints is [ConstraintsOf] with a timeout that leaves time for the
// fallbacks. It also reports whether the assignor states any constraint, even
// one that excludes nothing in this group.
func (f *FallbackAssignor) askConstraints(
	ctx context.Context, a Assignor, t *Table,
) (_ Constraints, stated bool, _ error) {
	constrainer := ConstrainerOf(a)
	if constrainer == nil {
		return Constraints{}, false, nil
	}
	shares := 1 + len(f.Then)
	timeout := f.timeout(ctx, shares)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/time.Duration(shares))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(timeout, leastConstraintsTime))
	defer cancel()
	own := t.Group.Clone()
	c, err := await(ctx, func() (*Constraints, error) {
		table, err := Tabulate(own)
		if err != nil {
			return nil, err
		}
		c, err := constrainer.Constraints(ctx, table)
		if err != nil || c.IsZero() {
			return nil, err
		}
		return new(table.evaluate(c)), nil
	})
	if c == nil {
		return Constraints{}, false, err
	}
	return *c, true, nil
}

// onlyPresentOwners allows a partition only its owner, or the member that an
// earlier round chose for it.
func onlyPresentOwners(t *Table) Constraints {
	promised := t.expectations()
	return Constraints{Eligible: func(member, partition int) bool {
		if to, ok := promised[int32(partition)]; ok {
			return member == int(to)
		}
		return member == t.Keeper(partition)
	}}
}

// constraintsToCheck returns the constraints by which an assignor's own result
// is checked. They are those of the group that its Assign saw.
func constraintsToCheck(ctx context.Context, a Assignor, g *Group) (Constraints, error) {
	c := ConstrainerOf(a)
	if _, keeps := c.(optional.ConstraintKeeper); keeps || c == nil {
		return Constraints{}, nil
	}
	t, err := Tabulate(g)
	if _, wrapped := As[cooperative](a); wrapped && err == nil {
		t, err = Tabulate(t.promised())
	}
	if err != nil {
		return Constraints{}, err
	}
	return ConstraintsOf(ctx, a, t)
}

// keepWithin checks a fallback's assignment against the constraints of the
// assignor that failed. It also withholds the units of those constraints whole.
func keepWithin(t *Table, a *Assignment, c Constraints) error {
	err := t.ValidateConstraints(a, c)
	if err != nil || c.Together == nil || !a.Withholds() {
		return err
	}
	whole := t.withoutWithholding(a)
	withhold(t, &whole, unitsOf(t, c))
	*a = whole
	return nil
}
