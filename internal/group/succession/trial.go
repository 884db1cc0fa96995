package succession

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// TrialTime is how long a member has partitions before it can be proven. It
// exceeds the time after which a failing handler makes a member unready.
const TrialTime = 15 * time.Second

// beginTrials gives one waiting member its ordinary share, for each revision
// that has no work yet.
func (d *deploy) beginTrials() {
	hasWork := map[string]bool{}
	for m, r := range d.rollouts {
		hasWork[r.Revision] = hasWork[r.Revision] || len(d.holds[m]) > 0 || slices.Contains(d.replacements, m)
	}

	for _, m := range d.order {
		revision := d.rollouts[m].Revision
		if d.waits[m] == protocol.RoleAwaitsPredecessor && !hasWork[revision] {
			hasWork[revision] = true
			d.waits[m] = 0
			d.replacements = append(d.replacements, m)
		}
	}
}

func provenRevisions(rollouts map[string]protocol.Rollout) map[string]bool {
	proven := map[string]bool{}
	for _, r := range rollouts {
		proven[r.Revision] = proven[r.Revision] || r.Proven
	}
	return proven
}

// unprovenMembers returns the members that get [protocol.Succession.Unproven].
// A group with one revision has none.
func unprovenMembers(j *protocol.Join, a *strategy.Assignment, roles map[string]protocol.Succession) map[string]bool {
	pending := map[string]bool{} // members whose partitions are yet to come
	for _, u := range a.Unassigned {
		pending[u.For] = true
	}

	hasWaiting := map[string]bool{} // by revision
	for i := range j.Members {
		id := j.Members[i].ID
		revision := j.Rollouts[id].Revision
		waits := roles[id].Role == protocol.RoleAwaitsPredecessor
		pending[id] = pending[id] || waits
		hasWaiting[revision] = hasWaiting[revision] || waits
	}
	if len(hasWaiting) < 2 {
		return nil
	}

	proven := provenRevisions(j.Rollouts)
	unproven := map[string]bool{}
	for id, r := range j.Rollouts {
		switch {
		case proven[r.Revision]:
		case len(a.Members[id]) == 0:
			unproven[id] = pending[id]
		default:
			unproven[id] = hasWaiting[r.Revision]
		}
	}
	return unproven
}

// hasOrphans reports whether a partition has no holder, although a member that
// works may own it.
func (d *deploy) hasOrphans() bool {
	held := make([]bool, d.table.Len())
	for _, i := range slices.Concat(d.holds...) {
		held[i] = true
	}

	for i := range held {
		mayOwn := func(m int) bool { return len(d.holds[m]) > 0 && d.mayOwn(m, i) }
		if !held[i] && slices.ContainsFunc(d.order, mayOwn) {
			return true
		}
	}
	return false
}

// holdBackUnproven lets the new members of unproven revisions wait until the
// next rebalance, and returns the other new members. A successor that is killed
// as it loads state leaves orphans, which would go to it again after each
// restart.
func (d *deploy) holdBackUnproven(fresh []int) (others []int) {
	for _, m := range fresh {
		stays := func(old int) bool { return !d.members[old].Draining && d.mayReplace(m, old) }
		if !d.proven[d.rollouts[m].Revision] && slices.ContainsFunc(d.order, stays) {
			d.waits[m] = protocol.RoleAwaitsPredecessor
		} else {
			others = append(others, m)
		}
	}
	return others
}
