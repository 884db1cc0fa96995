package leader

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/policy"
)

// watchPolicies makes a watch for each assignor whose policy can change.
func (p *Planner) watchPolicies() {
	p.watches = map[string]*policy.Watch{}
	for i, name := range p.names {
		log := p.opts.Log.With("assignor", name)
		p.watches[name] = policy.NewWatch(p.assignors[name], p.opts.AssignTimeout, func() *slog.Logger { return log })
		if i == 0 {
			p.current.Store(p.watches[name])
		}
	}
}

// WatchPolicies follows edits of rules and reloads of plugins until ctx ends.
// [Planner.Close] waits for that.
func (p *Planner) WatchPolicies(ctx context.Context) {
	for _, w := range p.watches {
		p.collector.working.Go(func() { w.Run(ctx) })
	}
}

// Policy returns the status of the group's policy, or nil if it cannot change.
func (p *Planner) Policy() *policy.Status { return p.current.Load().Status() }

// followPolicy tells the watches the outcome of a rebalance.
func (p *Planner) followPolicy(assignorName string, plan *Plan) {
	watch := p.watches[assignorName]
	previous := p.current.Swap(watch)
	if previous != watch {
		previous.Assigned(nil)
	}
	if plan == nil {
		watch.Assigned(nil)
		return
	}
	confirmed := *plan // with the signals that the policy on trial uses
	lead := &policy.Lead{
		Decision: &plan.Decision,
		Next: func(ctx context.Context) *policy.Round {
			trial := *plan
			trial.Group = plan.next(time.Now())
			for _, missing := range p.collector.addSignals(ctx, &trial) {
				if ctx.Err() == nil && !slices.Contains(confirmed.uses, missing.Signal) {
					p.opts.SignalMissing(missing)
				}
			}
			confirmed.uses, confirmed.missing = trial.uses, trial.missing
			return plan.round(p.opts, trial.Group)
		},
		Confirm: func() { p.collector.assigned(new(confirmed)) },
	}
	if p.opts.Signals.HoldDown >= 0 {
		lead.Rebalance = func(reason string) { p.opts.PolicyChanged(plan.Group.Generation, reason) }
	}
	watch.Assigned(lead)
}
