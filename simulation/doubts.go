package simulation

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/preview"
)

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
