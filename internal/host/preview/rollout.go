package preview

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// A Rollout plays the members' part in a deploy with revisions, which name the
// application's versions. The leader pairs each stopping member with a new one,
// its partner, so that partitions move only once; see package succession. The
// rebalances take no time. A Rollout is not safe for concurrent use.
type Rollout struct {
	closeTimeout, now time.Duration

	// The maps are keyed by member id.
	updated    map[string]bool             // the members of the new revision
	reports    map[string]protocol.Rollout // for the last round
	size       succession.RecentSize
	stopping   map[string]bool
	waitsUntil map[string]time.Duration       // when a new or stopping member gives up waiting for a partner
	roles      map[string]protocol.Succession // from the last round
}

// NewRollout returns a rollout in which all members have the old revision.
func NewRollout(closeTimeout time.Duration) *Rollout {
	return &Rollout{
		closeTimeout: closeTimeout,
		updated:      map[string]bool{}, stopping: map[string]bool{}, waitsUntil: map[string]time.Duration{},
	}
}

// Start adds a member of the new revision.
func (r *Rollout) Start(m *strategy.Member) {
	r.updated[m.ID] = true
	if !m.Draining {
		r.waitsUntil[m.ID] = r.now + succession.NewcomerPatience(r.closeTimeout)
	}
}

// Stop begins a member's shutdown. The caller marks the member as draining.
func (r *Rollout) Stop(id string) {
	r.stopping[id] = true
	r.waitsUntil[id] = r.now + succession.StoppingPatience(r.closeTimeout)
}

// Leave forgets a member.
func (r *Rollout) Leave(id string) {
	delete(r.stopping, id)
	delete(r.waitsUntil, id)
}

// Advance sets the time. If a member gives up waiting for its partner earlier,
// Advance stops there and returns true: that member rejoins, so the caller must
// run a round first.
func (r *Rollout) Advance(to time.Duration) (rejoins bool) {
	for id, until := range r.waitsUntil {
		if r.roles[id].Role.Waits() && until < to {
			to, rejoins = until, true
		}
	}
	r.now = to
	return rejoins
}

// Note records the outcome of a round, as members learn it from their
// assignments: their roles and the group's size.
func (r *Rollout) Note(d *round.Decision) {
	r.roles = d.Roles
	r.size.Note(r.now, r.closeTimeout, succession.SizeOf(&d.Assignment, r.reports))

	for id := range r.waitsUntil {
		if !r.stopping[id] && len(d.Assignment.Members[id]) > 0 {
			delete(r.waitsUntil, id) // the member is no longer new
		}
	}
}

// Reports returns what the members of g report in their next join: revision,
// remaining time to wait, and the group's recent size. Static members report
// nothing, as they restart in place and need no successor.
func (r *Rollout) Reports(g *strategy.Group) map[string]protocol.Rollout {
	reports := make(map[string]protocol.Rollout, len(g.Members))
	for i := range g.Members {
		m := &g.Members[i]
		report := protocol.Rollout{Revision: "old", Patience: max(r.waitsUntil[m.ID]-r.now, 0), Size: r.size.At(r.now)}
		if r.updated[m.ID] {
			report.Revision = "new"
			report.Proven = true // the revision needs no trial, as it cannot fail in a preview
		}
		if m.InstanceID == "" {
			reports[m.ID] = report
		}
	}
	r.reports = reports // for Note
	return reports
}

// AwaitsSuccessor reports whether the last round asked a stopping member to wait.
func (r *Rollout) AwaitsSuccessor(id string) bool {
	return r.roles[id].Role == protocol.RoleAwaitsSuccessor
}
