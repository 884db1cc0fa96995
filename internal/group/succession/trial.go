package succession

import (
	"cmp"
	"maps"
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

// revisionsOnTrial returns the revisions that are younger than the oldest one,
// and have not proven themselves.
func revisionsOnTrial(members []strategy.Member, rollouts map[string]protocol.Rollout) map[string]bool {
	ages, proven := revisionAges(members, rollouts), provenRevisions(rollouts)
	oldest := slices.Max(append(slices.Collect(maps.Values(ages)), 0))

	onTrial := map[string]bool{}
	for revision, age := range ages {
		onTrial[revision] = age < oldest && !proven[revision]
	}
	return onTrial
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

// Rest is the wait between a revision's trials. It does not grow, because the
// older members may break meanwhile, as when a password changes.
const Rest = time.Minute

// failedRevisions returns the revisions that leave their partitions to older
// members. It takes them whole, or one member's partitions would go to the
// next.
func (d *deploy) failedRevisions() map[string]bool {
	asking := slices.DeleteFunc(slices.Clone(d.order), func(m int) bool {
		return d.members[m].Draining || !d.rollouts[m].Health.AsksToHandBack()
	})
	oldestFirst := func(a, b int) int { return cmp.Compare(d.ageOf(b), d.ageOf(a)) }
	slices.SortStableFunc(asking, oldestFirst)

	failed := map[string]bool{}
	for _, m := range asking {
		olds := slices.DeleteFunc(slices.Clone(d.order), func(old int) bool {
			return d.ageOf(old) <= d.ageOf(m) || d.members[old].Draining || failed[d.rollouts[old].Revision]
		})
		if d.mayHandBack(m, olds) {
			failed[d.rollouts[m].Revision] = true
		}
	}
	return failed
}

func (d *deploy) ageOf(m int) time.Duration { return d.ages[d.rollouts[m].Revision] }

// mayHandBack reports whether older members are a better place for a member's
// partitions. If one of them fails too, the cause may be an outage.
func (d *deploy) mayHandBack(m int, olds []int) bool {
	if d.rollouts[m].Health == protocol.HealthResting {
		return len(olds) > 0
	}

	isInDoubt := func(old int) bool {
		return len(d.members[old].Owned) > 0 && d.rollouts[old].Health != protocol.HealthGood
	}
	owned := d.numbers(d.members[m].Owned)
	isEligible := func(old int) bool { return len(d.takes(old, owned)) > 0 }
	vouches := func(r protocol.Rollout) bool { return r.Revision == d.rollouts[m].Revision && (r.Proven || r.Passed) }
	passed := slices.ContainsFunc(d.rollouts, vouches)
	return !passed && !slices.ContainsFunc(olds, isInDoubt) && slices.ContainsFunc(olds, isEligible)
}

// handBack runs the round as if the members of failed revisions were draining.
func (r Planner) handBack(failed map[string]bool) (Plan, error) {
	r.Group = r.Group.Clone()
	r.Rollouts = maps.Clone(r.Rollouts)

	roles := map[string]protocol.Succession{}
	for i := range r.Group.Members {
		m := &r.Group.Members[i]
		rollout := r.Rollouts[m.ID]
		if !failed[rollout.Revision] {
			continue
		}
		if !m.Draining {
			roles[m.ID] = protocol.Succession{Role: protocol.RoleHandsBack}
		}
		m.Draining = true
		rollout.Patience = 0
		r.Rollouts[m.ID] = rollout
	}

	result, err := r.pairUp(r.deploy())
	for id, role := range result.Roles {
		if roles[id].Role == 0 {
			roles[id] = role
		}
	}
	result.Roles = roles
	return result, err
}
