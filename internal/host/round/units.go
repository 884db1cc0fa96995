package round

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// keepUnits changes d so that no member gets part of a unit while another part
// is withheld for it. The unit's old and new owners would otherwise read it at
// the same time. [strategy.Cooperative] sees to that, but an assignor that
// withholds by itself, such as a cooperative plugin, may not.
func (r *Round) keepUnits(ctx context.Context, d *Decision) {
	// Without the next owners, the assignment cannot be withheld anew.
	if !d.Assignment.Withholds() || !namesNextOwners(&d.Assignment) {
		return
	}

	// Asking for units costs calls of the assignor, so cheaper tests come
	// first. By is nil if all assignors have failed, which leaves none to ask.
	t, err := strategy.Tabulate(d.Group)
	if err != nil || d.By == nil || !getsAndAwaits(t, &d.Assignment) {
		return
	}
	if t.Validate(&d.Assignment, strategy.ProtocolCooperative) != nil {
		return // a preview must get the invalid assignment, to report it
	}

	// After an error, all partitions count as one unit. The assignor's own
	// result stays unless more must be withheld.
	units, err := r.askUnits(ctx, d.By, t, d)
	r.warn("reading the assignor's units failed; withholding more partitions", err)
	a := withhold(ctx, t, &d.Assignment, units)
	if len(a.Unassigned) > len(d.Assignment.Unassigned) {
		d.Assignment = a
	}
}

// getsAndAwaits reports whether a member gets an unowned partition while
// another is withheld for it. Only then can it get part of a unit early, as a
// valid assignment withholds every partition that another member owns.
func getsAndAwaits(t *strategy.Table, a *strategy.Assignment) bool {
	if !slices.Contains(t.Keepers(), strategy.NoOwner) {
		return false
	}

	awaits := map[string]bool{}
	for _, u := range a.Unassigned {
		awaits[u.For] = true
	}
	for i, m := range t.Owners(a) {
		if m >= 0 && t.Owner(i) == strategy.NoOwner && awaits[t.Group.Members[m].ID] {
			return true
		}
	}
	return false
}

// namesNextOwners reports whether each withheld partition has a next owner.
func namesNextOwners(a *strategy.Assignment) bool {
	return !slices.ContainsFunc(a.Unassigned, func(u strategy.Unassigned) bool {
		return u.Reason == strategy.ReasonWithheld && u.For == ""
	})
}

// withhold returns an assignment with the same destinations as a, but works out
// anew which partitions must wait for their owners in t. It lets
// [strategy.Cooperative] do that, so that there is one rule for it.
func withhold(
	ctx context.Context, t *strategy.Table, a *strategy.Assignment, units strategy.UnitProvider,
) strategy.Assignment {
	whole := *a
	whole.Members = t.Assignment(handover.Destinations(t, a)).Members
	whole.Unassigned = slices.DeleteFunc(slices.Clone(a.Unassigned), func(u strategy.Unassigned) bool {
		return u.Reason == strategy.ReasonWithheld
	})
	withheld, _ := strategy.Cooperative(fixed{whole, units}).Assign(ctx, t.Group) // fails only for an invalid group
	return withheld
}

// fixed is an assignor with a given result and given units.
type fixed struct {
	assignment strategy.Assignment
	strategy.UnitProvider
}

func (fixed) Name() string { return "fixed" }

func (f fixed) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return f.assignment, nil
}

// NewSplit returns the units that a decision splits among members, for a
// warning. It returns none if seen has as many from the group's last rebalance.
//
// Only a rebalance's last round counts, and only if no assignor has failed. A
// failure has its own report, and the assignor may not respond.
func (r *Round) NewSplit(ctx context.Context, d *Decision, seen *diagnose.Splits) diagnose.Split {
	if d.By == nil || len(d.Failures) > 0 || d.Assignment.Withholds() || !diagnose.WantsSplitCheck(d.By) {
		return diagnose.Split{}
	}
	t, err := strategy.Tabulate(d.Group)
	if err != nil {
		return diagnose.Split{} // unreachable, as the assignor has accepted the group
	}

	find := func(ctx context.Context, t *strategy.Table) (diagnose.Split, error) {
		return diagnose.SplitOf(ctx, d.By, t, &d.Assignment)
	}
	split, err := ask(r.context(ctx), min(askTime, r.timeAfter(ctx, d)), t, find)
	if err != nil {
		r.warn("looking for split units failed", err)
		return diagnose.Split{}
	}
	return seen.Changed(d.Group, split)
}
