package strategy

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/call"
)

// Constraints are the conditions that a policy puts on every assignment of one
// group. Members and partitions are numbered as in the group's [Table]. A nil
// function sets no condition.
type Constraints struct {
	// Eligible reports whether a subscriber may own a partition.
	Eligible func(member, partition int) bool
	// Together names a partition's unit, or returns "" for none. A unit has one
	// owner, and moves in one cooperative round. If no member is eligible for a
	// whole unit, its partitions are assigned separately.
	Together func(partition int) string
	// Limit returns the most partitions that a member may own.
	Limit func(member int) int
}

// IsZero reports whether c sets no condition.
func (c Constraints) IsZero() bool { return c.Eligible == nil && c.Together == nil && c.Limit == nil }

// Constrainer is an optional interface for an [Assignor] that states the
// constraints of its policy. [Fallback] then keeps them if the assignor fails,
// and [Table.MeasureFor] measures within them.
//
// Fallback also rejects an assignment that breaks them.
//
// A [Wrapper] has the constraints of the assignor that it wraps. If it changes
// them, or the inputs that they read, it must state its own.
type Constrainer interface {
	// Constraints returns the constraints for a group. The rules for Assign
	// apply. It is also called after Assign has failed, so it should depend on
	// as little as possible.
	Constraints(ctx context.Context, t *Table) (Constraints, error)
}

// ConstraintsFunc adapts a function to a [Constrainer].
type ConstraintsFunc func(t *Table) Constraints

// Constraints calls f. A topic's signal is absent for f while any of its values
// is an estimate; see [SignalEstimated].
func (f ConstraintsFunc) Constraints(_ context.Context, t *Table) (Constraints, error) {
	measured := *t
	measured.own.Topics = slices.Clone(t.Group.Topics)
	measured.Group, measured.own.table = &measured.own, &measured
	for i := range t.Group.Topics {
		measured.own.Topics[i] = t.Group.Topics[i].WithoutEstimates()
	}
	return f(&measured), nil
}

// ConstrainerOf returns what states an assignor's constraints, or nil if it
// never has any. Like [As], it follows wrappers. An assignor whose constraints
// are an option, such as sticky, returns that from a method ConstrainedBy.
func ConstrainerOf(a Assignor) Constrainer {
	for _, layer := range chain(a) {
		if constrainer, ok := layer.(Constrainer); ok {
			return constrainer
		}
		if delegator, ok := layer.(interface{ ConstrainedBy() Constrainer }); ok {
			return delegator.ConstrainedBy()
		}
	}
	return nil
}

// ConstraintsOf returns the constraints that an assignor states for a group, or
// the zero value. It evaluates them at once, so the returned functions run none
// of the assignor's code. A panic is returned as an error.
func ConstraintsOf(ctx context.Context, assignor Assignor, table *Table) (Constraints, error) {
	problem, err := constrainedProblem(ctx, assignor, table)
	if problem == nil {
		return Constraints{}, err
	}
	return Constraints(problem.Constraints()), nil
}

// constrainedProblem returns the solvers' input with an assignor's constraints,
// or nil if it states none. That can take a call for each subscriber of each
// partition, so callers that need the problem do not use [ConstraintsOf].
func constrainedProblem(ctx context.Context, assignor Assignor, table *Table) (_ *weighted.Problem, err error) {
	defer recoverPanic(&err)

	constrainer := ConstrainerOf(assignor)
	if constrainer == nil {
		return nil, nil //nolint:nilnil // no constraints
	}

	bulk := &call.Eligibility{Of: constrainer}
	within, err := constrainer.Constraints(call.With(ctx, func(c *call.Call) { c.Eligibility = bulk }), table)
	if err != nil || within.IsZero() {
		return nil, err
	}

	problem := table.problem(Constraints{})
	if bulk.Known {
		problem.SetEligible(bulk.Rows)
		within.Eligible = nil
	}
	problem.Constrain(weighted.Constraints(within))
	return problem, nil
}

// evaluate calls c's functions now, and returns equivalent constraints that
// only look up the stored results.
func (t *Table) evaluate(c Constraints) Constraints { return Constraints(t.problem(c).Constraints()) }

// problem returns the solvers' input for the group, without racks.
func (t *Table) problem(within Constraints) *weighted.Problem {
	problem := &weighted.Problem{
		Partitions: t.Sizes(), Members: len(t.Group.Members), Capacity: t.Shares(), Owner: t.Keepers(),
	}
	problem.Start, problem.Subscribers = t.Subscriptions()
	problem.Constrain(weighted.Constraints(within))
	return problem
}

// AssignmentWithin is like [Table.Assignment], and also lists the subscribed
// partitions without an owner. Their reason is [ReasonLimit] if a member is
// eligible and [Validate] accepts that reason, and otherwise
// [ReasonIneligible].
func (t *Table) AssignmentWithin(owner []int32, within Constraints) Assignment {
	assignment := t.Assignment(owner)
	isIdle := func(m int32) bool {
		return !t.Group.Members[m].Draining && len(assignment.Members[t.Group.Members[m].ID]) == 0
	}

	for topic := range t.Group.Topics {
		subscribers := t.Subscribers(topic)
		if len(subscribers) == 0 {
			continue
		}

		// Validate rejects ReasonLimit while a subscriber that is not draining
		// has no partitions.
		mayBeFull := within.Limit != nil && !slices.ContainsFunc(subscribers, isIdle)
		for i := t.Base(topic); i < t.Base(topic+1); i++ {
			if owner[i] >= 0 {
				continue
			}
			name := t.Name(i)
			unassigned := Unassigned{Topic: name.Topic, Partition: name.Partition, Reason: ReasonIneligible}
			isEligible := func(m int32) bool { return within.Eligible == nil || within.Eligible(int(m), i) }
			if mayBeFull && slices.ContainsFunc(subscribers, isEligible) {
				unassigned.Reason = ReasonLimit
			}
			assignment.Unassigned = append(assignment.Unassigned, unassigned)
		}
	}
	return assignment
}

// ValidateConstraints returns an [*InvalidError] if an assignment breaks the
// constraints. A withheld partition counts for the member that will get it.
func (t *Table) ValidateConstraints(a *Assignment, c Constraints) error {
	if c.IsZero() {
		return nil
	}
	v := validator{table: t, owner: t.intended(a)}
	v.constraints(t.problem(c))
	return v.result()
}

// constraints checks v.owner against eligibility, limits and units.
func (v *validator) constraints(problem *weighted.Problem) {
	members := v.table.Group.Members
	counts := make([]int32, len(members))
	for i, member := range v.owner {
		if member < 0 {
			continue
		}
		counts[member]++
		if !problem.Allows(int(member), i) {
			name := v.table.Name(i)
			v.report(RuleConstraint, members[member].ID, name.Topic, name.Partition, "the member is not eligible")
		}
	}

	for m, limit := range problem.Limits {
		if counts[m] > limit {
			v.report(RuleConstraint, members[m].ID, "", -1, "has %d partitions, and its limit is %d", counts[m], limit)
		}
	}

	if problem.Together == nil {
		return
	}
	for _, u := range problem.Units() {
		v.unit(u.Partitions)
	}
}

// unit reports the partitions that are not with the unit's first assigned one.
func (v *validator) unit(partitions []int32) {
	first := -1
	for _, i := range partitions {
		switch owner := v.owner[i]; {
		case owner < 0:
		case first < 0:
			first = int(i)
		case owner != v.owner[first]:
			name := v.table.Name(int(i))
			v.report(RuleConstraint, v.table.Group.Members[owner].ID, name.Topic, name.Partition,
				"must have the same owner as %s", nameOf(v.table.Name(first)))
		}
	}
}
