package host

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// A Result is a valid assignment. It must not be changed.
type Result struct {
	*round.Decision
	Took time.Duration

	// Sent is the assignment to send, in which partitions with postponed moves
	// stay with their owners. Hints has each member's user data for that.
	Sent  *strategy.Assignment
	Hints map[string]protocol.UserData

	Missing  []string       // inputs that the assignor lacks, unless an earlier result had them
	Split    diagnose.Split // unless the group's last result had it too
	Problems []string       // what the round has worked around

	host    *Host
	request Request

	// The collector sets these fields.
	uses     []string // names of the signals that the assignor uses
	missing  []signals.Missing
	snapshot *signalSnapshot
}

// A Rebalance asks for a rebalance. It must not block.
type Rebalance func(cause membership.Cause, reason string)

// Lead returns what the request's watch needs for dry runs while the result is
// in effect. The watch calls rebalance for an edit or for signals that would
// move partitions, and if a failed assignor works again.
func (r *Result) Lead(rebalance Rebalance) *edit.Lead {
	lead := &edit.Lead{
		Decision:  r.Decision,
		Next:      func(context.Context) *round.Round { return r.roundOf(r.Next(r.request.Join.Members)) },
		Rebalance: func(reason string) { rebalance(membership.PolicyChanged, reason) },
		Recovered: func() { rebalance(membership.Asked, "the assignor works again") },
	}
	c := r.host.opts.Collector
	if c == nil {
		return lead
	}

	// An edited policy may use other signals, so its dry run measures them. If
	// the edit keeps the assignment, no rebalance tells the collector of those
	// signals. Confirm does, with this copy of the result.
	confirmed := *r
	lead.Next = func(ctx context.Context) *round.Round {
		dryRun := *r
		dryRun.request.Group = r.next(time.Now())
		for _, missing := range c.addSignals(ctx, &dryRun, false) {
			// Dry runs repeat, so only a signal that is new is reported. A
			// cancelled one has not waited for its values.
			if ctx.Err() == nil && !slices.Contains(confirmed.uses, missing.Signal) {
				c.opts.Missing(missing)
			}
		}
		confirmed.uses, confirmed.missing = dryRun.uses, dryRun.missing
		return r.roundOf(dryRun.request.Group)
	}
	lead.Confirm = func() { c.Assigned(new(confirmed)) }
	lead.Signals = func(ctx context.Context, try func(context.Context, *round.Round) *round.Decision) {
		c.dryRun(ctx, try, rebalance)
	}
	return lead
}

func (r *Result) assignor() hostedAssignor { return hostedAssignor{r.host, r.request.Watch} }

// roundOf returns a round for g, which remembers nothing and reports no failure,
// as in a dry run.
func (r *Result) roundOf(g *strategy.Group) *round.Round {
	return &round.Round{Assignor: r.host.Chain, Group: g, Rollouts: r.request.Rollouts, HandOver: r.request.HandOver}
}

// next returns the group once the result is applied, without new signal values.
func (r *Result) next(now time.Time) *strategy.Group {
	g := r.Next(r.request.Join.Members)
	r.setUptimes(g, now)
	return g
}

// setUptimes sets the uptime of members that report their start time.
func (r *Result) setUptimes(g *strategy.Group, now time.Time) {
	for i, at := range r.request.Join.Started {
		g.Members[i].Uptime = protocol.Uptime(at, now)
	}
}

// withoutUptime returns the ids of the members that report no start time.
func (r *Result) withoutUptime() (ids []string) {
	for i, at := range r.request.Join.Started {
		if at.IsZero() {
			ids = append(ids, r.request.Join.Members[i].ID)
		}
	}
	return ids
}
