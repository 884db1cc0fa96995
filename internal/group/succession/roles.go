package succession

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// outcome returns, by member, whether it ends up with partitions, and who gets
// those that it has now.
func (d *deploy) outcome(a *strategy.Assignment) (gets []bool, heirs [][]int32) {
	gets = make([]bool, len(d.members))
	heirs = make([][]int32, len(d.members))
	for i, m := range handover.Destinations(d.table, a) {
		if m < 0 {
			continue
		}
		gets[m] = true
		if from := d.table.Keeper(i); from >= 0 && !slices.Contains(heirs[from], m) {
			heirs[from] = append(heirs[from], m)
		}
	}
	return gets, heirs
}

// roles describes an outcome, which may differ from what the view suggested.
func (d *deploy) roles(gets []bool, heirs [][]int32) map[string]protocol.Succession {
	roles := map[string]protocol.Succession{}
	for m, role := range d.waits {
		id := d.members[m].ID
		switch {
		case role == protocol.RoleAwaitsPredecessor, role == protocol.RoleAwaitsSuccessor && gets[m]:
			roles[id] = protocol.Succession{Role: role}
		case d.members[m].Draining && len(heirs[m]) == 1 && d.maySucceed(int(heirs[m][0]), m):
			heir := d.members[heirs[m][0]].ID
			roles[id] = protocol.Succession{Role: protocol.RolePredecessor, Partner: heir}
			roles[heir] = protocol.Succession{Role: protocol.RoleSuccessor, Partner: id}
		}
	}
	return roles
}

// AddRoles returns the hints with a role for each member that has a revision.
// Members learn from it that the leader heeds revisions. The assignment and the
// roles are those of the [Plan].
func AddRoles(
	j *protocol.Join, a *strategy.Assignment, roles map[string]protocol.Succession, hints map[string]protocol.UserData,
) map[string]protocol.UserData {
	rollouts := RolloutsOf(j)
	all := map[string]protocol.UserData{}
	maps.Copy(all, hints)
	if len(rollouts) == 0 {
		return all
	}

	size := SizeOf(a, rollouts)
	proven := provenRevisions(rollouts)
	unproven := unprovenMembers(j, a, roles)
	ages := revisionAges(j.Members, rollouts)
	oldest := slices.Max(slices.Collect(maps.Values(ages)))

	for i := range j.Members {
		id := j.Members[i].ID
		u, hinted := hints[id]
		u.Succession = roles[id]
		u.Succession.Size = size
		u.Succession.Unproven = unproven[id]
		u.Succession.OnTrial = ages[rollouts[id].Revision] < oldest && !proven[rollouts[id].Revision]
		// Non-empty user data keeps the broker from converting the group to
		// KIP-848.
		if hinted || a.UserData[id] != nil || j.Conversions[i] != protocol.ConversionAllowed {
			u.Succession.Role = max(u.Succession.Role, protocol.RoleNone)
		}
		if rollouts[id].Revision != "" && u.Succession.Role != 0 && u.Fits(a.UserData[id]) {
			all[id] = u
		}
	}
	return all
}
