package strategy

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/call"
)

// leastConstraintsTime is the time for asking an assignor for its constraints
// if it has used up the deadline.
const leastConstraintsTime = time.Second

// ConstrainedBy returns a source of First's constraints that never fails, or
// nil if First has none. If First cannot state them, that is logged, and those
// of the first fallback that has its own apply. Without such a fallback only a
// partition's present owner is eligible, because any other member might break
// the policy.
func (f *FallbackAssignor) ConstrainedBy() Constrainer {
	if ConstrainerOf(f.First) == nil {
		return nil
	}
	return fallbackConstrainer{f}
}

type fallbackConstrainer struct{ fallback *FallbackAssignor }

func (fallbackConstrainer) HostTraits() call.Traits { return call.Traits{KeepsConstraints: true} }

func (c fallbackConstrainer) Constraints(ctx context.Context, t *Table) (Constraints, error) {
	return c.fallback.forCall(ctx).constraints(ctx, t), nil
}

// constraintsAfter returns the constraints once First has failed. Without a
// deadline, asking gets what First has left of its timeout, because a second
// timeout could outlast the leader's session. The cause alone does not tell: a
// plugin reports its own timeout as an error.
func (f *FallbackAssignor) constraintsAfter(
	ctx context.Context, table *Table, cause Cause, took time.Duration,
) Constraints {
	rest := *f
	if _, ok := ctx.Deadline(); !ok {
		rest.Timeout = max(f.timeout(ctx, 1)-took, leastConstraintsTime)
		if cause == CauseDeadline { // a client may report an earlier timeout at once
			rest.Timeout = leastConstraintsTime
		}
	}
	return rest.constraints(ctx, table)
}

// constraints returns the constraints that [FallbackAssignor.ConstrainedBy]
// describes.
func (f *FallbackAssignor) constraints(ctx context.Context, table *Table) Constraints {
	within, _, err := f.askConstraints(ctx, f.First, table)
	if err == nil {
		return within
	}

	log := f.logger().With("group", table.Group.Name, "assignor", f.Name(), "error", err)
	for _, next := range f.Then {
		within, stated, err := f.askConstraints(ctx, next, table)
		if err == nil && stated {
			log.Warn("reading the assignor's constraints failed; those of its fallback apply", "fallback", next.Name())
			return within
		}
	}

	log.Warn("reading the assignor's constraints failed; no partition gets a new owner")
	return onlyPresentOwners(table)
}

// askConstraints is [ConstraintsOf] with a timeout that leaves time for the
// fallbacks. It also reports whether the assignor states any constraint, even
// one that excludes nothing in this group.
func (f *FallbackAssignor) askConstraints(
	ctx context.Context, assignor Assignor, table *Table,
) (_ Constraints, stated bool, _ error) {
	constrainer := ConstrainerOf(assignor)
	if constrainer == nil {
		return Constraints{}, false, nil
	}

	// The constraints are needed even after ctx is done, so the call gets a
	// deadline of its own.
	shares := 1 + len(f.Then)
	timeout := f.timeout(ctx, shares)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/time.Duration(shares))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(timeout, leastConstraintsTime))
	defer cancel()

	// The assignor's code may outlive the timeout, so it gets a copy of the
	// group.
	own := table.Group.Clone()
	evaluated, err := await(ctx, func() (*Constraints, error) {
		ownTable, err := Tabulate(own)
		if err != nil {
			return nil, err
		}
		within, err := constrainer.Constraints(ctx, ownTable)
		if err != nil || within.IsZero() {
			return nil, err
		}
		within = ownTable.evaluate(within)
		return &within, nil
	})
	if evaluated == nil {
		return Constraints{}, false, err
	}
	return *evaluated, true, nil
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
func constraintsToCheck(ctx context.Context, assignor Assignor, group *Group) (Constraints, error) {
	constrainer := ConstrainerOf(assignor)
	if constrainer == nil || call.TraitsOf(constrainer).KeepsConstraints {
		return Constraints{}, nil
	}

	// Inside Cooperative, the assignor saw the owners that an earlier round
	// chose.
	table, err := Tabulate(group)
	if _, wrapped := As[cooperative](assignor); wrapped && err == nil {
		table, err = Tabulate(table.promised())
	}
	if err != nil {
		return Constraints{}, err
	}
	return ConstraintsOf(ctx, assignor, table)
}

// keepWithin checks a fallback's assignment against the constraints of the
// assignor that failed. It also withholds the units of those constraints whole.
func keepWithin(table *Table, assignment *Assignment, within Constraints) error {
	err := table.ValidateConstraints(assignment, within)
	if err != nil || within.Together == nil || !assignment.Withholds() {
		return err
	}

	// The fallback withheld by its own units. Undo that, and withhold by these.
	whole := table.withoutWithholding(assignment)
	withhold(table, &whole, unitsOf(table, within))
	*assignment = whole
	return nil
}

// A PartialError is the error of an assignor that has failed for only some
// partitions, as one from [Choose] can. If the first assignor of a [Fallback]
// returns it, the decided partitions count as constraints, so that the fallback
// assigns only the others.
type PartialError struct {
	Err error
	// Decided has the final owners, without a round of withholding. Its
	// Unassigned lists the partitions that must stay unread. The assignor has
	// failed for the partitions that it omits.
	Decided Assignment
}

func (e *PartialError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *PartialError) Unwrap() error { return e.Err }

// narrow returns constraints that also keep the decided partitions as they are.
// It ignores an owner that within or the subscriptions exclude, because a
// wrapper may have shown the assignor another group. The owner of any other
// partition must be eligible under fallback too.
func (e *PartialError) narrow(table *Table, within, fallback Constraints) Constraints {
	eligible := func(member, partition int) bool {
		return within.Eligible == nil || within.Eligible(member, partition)
	}

	decided := map[int]int{} // the owner by partition, or NoOwner
	for partition, member := range table.Owners(&e.Decided) {
		topic, _ := table.Locate(partition)
		if member != NoOwner && table.Subscribed(int(member), topic) && eligible(int(member), partition) {
			decided[partition] = int(member)
		}
	}
	for _, unread := range e.Decided.Unassigned {
		partition, err := table.partition(TopicPartition{unread.Topic, unread.Partition})
		if err == nil {
			decided[partition] = NoOwner
		}
	}
	if len(decided) == 0 {
		return within
	}

	narrowed := within
	narrowed.Eligible = func(member, partition int) bool {
		if owner, ok := decided[partition]; ok {
			return member == owner
		}
		return eligible(member, partition) && (fallback.Eligible == nil || fallback.Eligible(member, partition))
	}
	return narrowed
}
