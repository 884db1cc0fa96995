package strategy

import (
	"context"
	"time"
)

// leastConstraintsTime is the time for asking an assignor for its constraints
// if it has used up the deadline.
const leastConstraintsTime = time.Second

// ConstrainedBy returns a source of First's constraints that never fails, or nil
// if First has none. If First cannot state them, that is logged. Only a
// partition's present owner is then eligible, because any other member might
// break the policy.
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

func (f *FallbackAssignor) constraints(ctx context.Context, t *Table) Constraints {
	if ConstrainerOf(f.First) == nil {
		return Constraints{}
	}
	own := t.Group.Clone()
	timeout := max(leastConstraintsTime, f.timeout(ctx, 1+len(f.Then)))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	c, err := await(ctx, func() (Constraints, error) {
		table, err := Tabulate(own)
		if err != nil {
			return Constraints{}, err
		}
		return ConstraintsOf(ctx, f.First, table)
	})
	if err == nil {
		return c
	}
	f.logger().Warn("reading the assignor's constraints failed; no partition gets a new owner",
		"group", t.Group.Name, "assignor", f.Name(), "error", err)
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
	if _, keeps := c.(interface{ KeepsConstraints() }); keeps || c == nil {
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
