package succession

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
)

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
