package leader

import (
	"crypto/rand"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// A Plan is an assignment together with its inputs. It does not change once
// [Planner.Plan] has returned it.
type Plan struct {
	*host.Result
	DecidedBy strategy.Assignor // By, with the group's rebalance protocol
	Spec      string            // the specification or name of By

	assignor *host.Host
}

func newPlan(assignor *host.Host, decided *host.Result, specOf func(strategy.Assignor) string) *Plan {
	// The protocol name stays if describing the assignor panics.
	p := &Plan{Result: decided, Spec: assignor.Name(), assignor: assignor}
	assignor.Contain("describing an assignor", func() { p.noteDecider(specOf) })
	return p
}

// noteDecider records which assignor computed the assignment. It calls the
// application's code, so it must not run on the event loop.
func (p *Plan) noteDecider(specOf func(strategy.Assignor) string) {
	if p.By == nil {
		p.Spec = p.Failures[len(p.Failures)-1].Next
		return
	}

	p.DecidedBy = p.By
	if strategy.ProtocolOf(p.Chain()) == strategy.ProtocolCooperative {
		p.DecidedBy = strategy.Cooperative(p.By)
	}
	p.Spec = specOf(p.By)
}

// Chain returns the group's assignor with its fallbacks.
func (p *Plan) Chain() *strategy.FallbackAssignor { return p.assignor.Chain.Root() }

// addHints returns each member's user data. That lists upcoming and postponed
// moves, newly added partitions, and the addresses of peers to notify of
// rebalances.
func (p *Planner) addHints(join *protocol.Join, decided *host.Result) map[string]protocol.UserData {
	sent, hints := decided.Sent, decided.Hints

	postponed := 0
	for _, u := range hints {
		if u.Postponed != nil {
			postponed += strategy.Count(u.Postponed.Incoming)
		}
	}
	if postponed > 0 {
		p.opts.Log.Info("moves wait for OnPrepare", "generation", decided.Group.Generation, "count", postponed)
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
		p.addWatched(join, decided.Group.Leader, sent, hints)
	}
	return hints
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

// Deploy describes each member that waits in a rolling deploy or has a partner,
// by member id.
func (p *Plan) Deploy() map[string]string {
	if len(p.Decision.Roles) == 0 {
		return nil
	}
	texts := make(map[string]string, len(p.Decision.Roles))
	for id, role := range p.Decision.Roles {
		texts[id] = role.String()
	}
	return texts
}

// Roles is like Deploy, for traces and explanations.
func (p *Plan) Roles() deploy.Roles {
	roles := deploy.Roles{}
	for id, role := range p.Decision.Roles {
		roles.Add(id, deploy.RoleOf(role))
	}
	return roles
}
