package strategy

import (
	"context"
	"time"
)

// leastConstraintsTime is the time for asking an assignor for its constraints
// if it has used up the deadline.
const leastConstraintsTime = time.Second

// Constraints returns the constraints of First, and never fails. If First
// cannot state them, that is logged. Only a partition's present owner is then
// eligible, because any other member might break the policy.
func (f *FallbackAssignor) Constraints(ctx context.Context, t *Table) (Constraints, error) {
	return f.constraints(ctx, t), nil
}

func (f *FallbackAssignor) constraints(ctx context.Context, t *Table) Constraints {
	if _, states := As[Constrainer](f.First); !states {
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
