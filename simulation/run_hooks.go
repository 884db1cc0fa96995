package simulation

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// PerMember wraps an assignor so that [Run] gives each member an instance of its
// own, as a live group does. Each member's hooks run on its instance, and Assign
// runs on the leader's. Run closes an instance when its member stops.
//
// The function create returns a new assignor with the name and protocol of a.
// It must not modify m, and concurrent runs call it concurrently. Apply
// PerMember around all wrappers that have hooks.
func PerMember(a strategy.Assignor, create func(m *strategy.Member) (strategy.Assignor, error)) strategy.Assignor {
	return &preview.PerMember{Assignor: a, New: create}
}

// startHooks creates the hooks, and applies [Scenario.UserDataFor].
func (r *runner) startHooks() {
	current := r.state
	r.hooks = preview.NewHooks(current.name, r.assignor)
	if current.userDataFor == "" {
		return
	}

	// Real members sent the initial user data for one assignor. An assignor
	// that cannot read that format must not get it.
	reads := preview.Reads(r.assignor, current.userDataFor)
	members := current.ownMembers()
	for i := range members {
		member := &members[i]
		switch {
		case !current.known[member.ID].initial:
		case reads:
			r.hooks.Record(member.ID)
		default:
			member.UserData = nil
		}
	}
}

func (r *runner) closeHooks(ctx context.Context) {
	if r.hooks != nil {
		r.hooks.Close(ctx)
	}
}

// findDoubts looks for faults that a live group would meet only after the last
// step. That takes more calls of the assignor.
func (r *runner) findDoubts(ctx context.Context) error {
	if r.hooks == nil {
		return nil
	}

	last := len(r.result.Steps) - 1
	event := r.result.Steps[last].Event
	ctx = guard.At(ctx, "after "+stepName(last, event))
	err := r.hooks.Finish(ctx, r.state.group().Members)
	if err == nil {
		r.doubtIDs(ctx)
		err = ctx.Err()
	}
	if err != nil {
		return &RunError{Strategy: r.result.Strategy, Step: last, Event: event, Err: err}
	}
	return nil
}

// doubtIDs adds a doubt if it matters that restarted static members have kept
// their ids here.
func (r *runner) doubtIDs(ctx context.Context) {
	// A fallback is a doubt already, and each probe would fail again.
	fellBack := slices.ContainsFunc(r.result.Steps, func(step Step) bool { return step.Fallback != "" })
	if r.restarted == nil || fellBack {
		return
	}

	chosen, substitute := r.chosen(r.restarted)
	if !substitute && preview.DependsOnIDs(ctx, chosen, r.restarted) {
		call.AddDoubt(ctx, "member ids", preview.IDDoubt)
	}
}
