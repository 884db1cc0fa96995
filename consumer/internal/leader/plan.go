package leader

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/leader/signals"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// A Plan is an assignment together with its inputs. It does not change once
// [Planner.Plan] has returned it.
type Plan struct {
	policy.Decision
	Took      time.Duration
	DecidedBy strategy.Assignor // By, with the group's rebalance protocol
	Spec      string            // the specification or name of By

	assignor *strategy.FallbackAssignor
	watch    *policy.Watch
	started  []time.Time // when each member started; zero if not reported
	uses     []string    // names of the signals that the assignor uses
	missing  []signals.Missing
	snapshot *signalSnapshot

	joined   []strategy.Member // as they joined; in a deploy, Group shows them differently
	rollouts map[string]protocol.Rollout
}

// round returns a round of the plan's assignor on g.
func (p *Plan) round(o *Options, g *strategy.Group) *policy.Round {
	return &policy.Round{
		Assignor: p.assignor, Group: g, Rollouts: p.rollouts, HandOver: o.HandOver,
		Warn: func(message string, err error) {
			if omitted, ok := o.failures.Allow(); ok {
				o.Log.With(omitted...).Warn(message, "assignor", p.assignor.Name(), "error", err)
			}
		},
	}
}

// assign runs a round, and stores its decision in the plan. name is the
// assignor's protocol name.
func (p *Plan) assign(ctx context.Context, opts *Options, round *policy.Round, name string) error {
	round.OnFailure = func(f strategy.Failure) {
		opts.AssignorFailed(f)
		if p.assignor.OnFailure != nil {
			opts.guard("calling OnFailure", f.Assignor, func() error { p.assignor.OnFailure(f); return nil })
		}
	}

	// A strategy written for another client returns an error to reject a group,
	// for example if the topics are not co-partitioned. Do not use the
	// last-resort assignment then, because it would ignore that requirement.
	_, foreign := strategy.As[protocol.Foreign](p.assignor.First)
	rejects := foreign && len(p.assignor.Then) == 0
	if rejects {
		ctx = optional.WithFinalErrors(ctx)
	}

	began := time.Now()
	err := opts.Call(func() error {
		d, err := round.Decide(ctx)
		if err == nil {
			p.Decision = *d
		}
		return err
	})
	if err != nil {
		return err
	}

	p.Took = time.Since(began)
	// The protocol name stays if describing the assignor panics.
	p.Spec = name
	opts.guard("describing an assignor", name, func() error { p.noteDecider(opts.SpecOf); return nil })

	if rejects && len(p.Failures) > 0 && p.Failures[0].Cause == strategy.CauseError {
		return p.Failures[0].Err
	}
	return nil
}

// noteDecider records which assignor computed the assignment. It calls the
// application's code, so it must not run on the event loop.
func (p *Plan) noteDecider(specOf func(strategy.Assignor) string) {
	if p.By == nil {
		p.Spec = p.Failures[len(p.Failures)-1].Next
		return
	}

	p.DecidedBy = p.By
	if p.assignor.Protocol() == strategy.ProtocolCooperative {
		p.DecidedBy = strategy.Cooperative(p.By)
	}
	p.Spec = specOf(p.By)
}

// Chain returns the group's assignor with its fallbacks.
func (p *Plan) Chain() *strategy.FallbackAssignor { return p.assignor }

// next returns the state that the group will have once the plan is applied. The
// result has no signal values.
func (p *Plan) next(now time.Time) *strategy.Group {
	g := p.Next(p.joined)
	p.setUptimes(g, now)
	return g
}

// setUptimes sets the uptime of members that report their start time.
func (p *Plan) setUptimes(g *strategy.Group, now time.Time) {
	for i, at := range p.started {
		g.Members[i].Uptime = protocol.Uptime(at, now)
	}
}

func (p *Plan) withoutUptime() (ids []string) {
	for i, at := range p.started {
		if at.IsZero() {
			ids = append(ids, p.Group.Members[i].ID)
		}
	}
	return ids
}

// arrange returns the assignment to send, in which partitions with postponed
// moves stay with their owners. It also returns each member's user data. That
// data lists upcoming and postponed moves, newly added partitions, and the
// addresses of peers to notify of rebalances.
func (p *Planner) arrange(
	ctx context.Context, round *policy.Round, plan *Plan,
) (*strategy.Assignment, map[string]protocol.UserData) {
	join := round.Join
	sent, hints := round.Arrange(ctx, &plan.Decision)

	postponed := 0
	for _, u := range hints {
		if u.Postponed != nil {
			postponed += strategy.Count(u.Postponed.Incoming)
		}
	}
	if postponed > 0 {
		p.opts.Log.Info("moves wait for OnPrepare", "generation", plan.Group.Generation, "count", postponed)
	}

	shared := maps.Clone(hints)
	needed := p.opts.Starts.Share(join, sent, shared)
	addPeers(join, sent, shared)
	for i, conversion := range join.Conversions {
		// The data about added partitions and peer addresses goes into every
		// assignment. Such user data would permanently stop the broker from
		// converting the group to KIP-848. Omit it for members that allow
		// conversion, unless records depend on it.
		id := join.Members[i].ID
		if u, ok := shared[id]; ok && (conversion != protocol.ConversionAllowed || needed[id]) {
			hints[id] = u
		}
	}

	// Hints or a member's refusal already block a conversion to KIP-848, so
	// more user data does no harm.
	if len(hints) > 0 || slices.Contains(join.Conversions, protocol.ConversionRefused) {
		p.addWatched(join, plan.Group.Leader, sent, hints)
	}
	return sent, hints
}

// addWatched offers to watch the topics for the other members. The offer is
// user data, so it is only for a group that the broker cannot convert anyway.
func (p *Planner) addWatched(
	join *protocol.Join, leader string, a *strategy.Assignment, hints map[string]protocol.UserData,
) {
	digest := p.opts.Topics.Digest()
	for i, c := range join.Conversions {
		id := join.Members[i].ID
		u := hints[id]
		u.Watched = digest
		if digest != 0 && id != leader && c != protocol.ConversionAllowed && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
}

// addPeers adds a new shared key and the peers' addresses to the user data of
// each member that listens for rebalance notifications. It skips a member whose
// user data is full. It does nothing if more than MaxPeers members listen.
func addPeers(join *protocol.Join, a *strategy.Assignment, hints map[string]protocol.UserData) {
	peers := &protocol.Peers{}
	for _, addr := range join.Nudge {
		if addr.IsValid() {
			peers.Addrs = append(peers.Addrs, addr)
		}
	}
	if len(peers.Addrs) < 2 || len(peers.Addrs) > protocol.MaxPeers {
		return
	}

	_, _ = rand.Read(peers.Key[:]) // never fails
	for i, addr := range join.Nudge {
		id := join.Members[i].ID
		u := hints[id]
		u.Peers = peers
		if addr.IsValid() && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
}
