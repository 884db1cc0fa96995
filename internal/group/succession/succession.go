// Package succession makes a rolling deploy move each partition once: from a
// member that stops to the member that replaces it.
//
// It changes the assignor's input so that the group seems to keep its size:
//
//   - A new member that waits for a predecessor is shown as draining.
//   - A stopping member that waits for a successor is shown as staying.
//   - A successor is shown as expecting its predecessor's partitions.
//
// A sticky assignor then moves nothing else. It still decides, so its
// constraints hold.
//
// An orchestrator stops old members for new ones that are ready. So the first
// member of a revision does not wait: it is on trial, with its ordinary share.
// Until a member has proven the revision, those that wait are not ready. If the
// trial fails, the revision's members are shown as draining for a while. If the
// assignor moves nothing for lack of a signal, a member on trial is shown as
// expecting its share.
//
// The leader keeps no state and needs no clock. Members report how much longer
// they may wait, and rejoin when that time is over.
//
// # Reasons
//
// The input is changed because a step that moved partitions afterwards would
// have to know every policy. The first member is on trial because one that has
// done nothing is no evidence of a good image.
//
// The leader decides on a failed trial. Only it can see whether older members
// fail too, and whether they may take the partitions. It shows the revision as
// draining, so a member's own draining and capacity never change.
//
// # When a member does not wait
//
// A new member gets partitions at once if:
//
//   - it is the first of its revision, and so on trial;
//   - it has the revision that has run longest, as in a scale-out or a
//     rollback. A scale-out of the new revision during a rollout does wait;
//   - it fills the place of a member that crashed or left within the last
//     CloseTimeout; or
//   - it is the only one that may read a partition.
//
// A stopping member does not wait for a successor if:
//
//   - the whole group is stopping;
//   - it is among the last of its revision, and the other members already make
//     up the group's former size; or
//   - it does no work, as with a stuck handler, or Drain was called.
//
// No member waits if that would break the assignor's constraints, or if limits
// leave a partition unassigned. With an assignor that uses the signal
// load_delay, such as load, none waits while a member falls behind.
package succession

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A Planner has the input of one cooperative rebalance round.
type Planner struct {
	Group    *strategy.Group
	Rollouts map[string]protocol.Rollout // by member id; see [RolloutsOf]
	// Constraints returns the assignor's constraints. It is called only during
	// a deploy. If it fails, the round ignores revisions.
	Constraints func(*strategy.Table) (strategy.Constraints, error)
	// Assign runs the assignor. It may be called several times, and the last
	// result counts.
	Assign func(*strategy.Group) (strategy.Assignment, error)
}

// A Plan is the outcome of a [Planner].
type Plan struct {
	Group      *strategy.Group // what the assignor saw
	Assignment strategy.Assignment
	Roles      map[string]protocol.Succession // of the members that wait or have a partner
}

// RolloutsOf returns the members' reports. It returns nil if a member does not
// support hand-over, as that member would stop without draining.
func RolloutsOf(j *protocol.Join) map[string]protocol.Rollout {
	if !j.AllHandOver() {
		return nil
	}
	return j.Rollouts
}

// attempts limits how often a round chooses partners.
const attempts = 3

// Run computes the round's assignment. It returns only errors of r.Assign.
func (r Planner) Run() (Plan, error) {
	d := r.deploy()
	if d == nil {
		return r.withoutRevisions()
	}

	failed := d.failedRevisions()
	if len(failed) > 0 {
		result, err := r.handBack(failed)
		if err != nil || d.allows(&result.Assignment) {
			return result, err
		}
	}
	return r.pairUp(d)
}

// pairUp computes an assignment in which members wait for their partners. d may
// be nil.
func (r Planner) pairUp(d *deploy) (Plan, error) {
	if d == nil {
		return r.withoutRevisions()
	}

	for range attempts {
		d.choose()
		result, err := d.assign(r.Assign)
		if err != nil {
			return result, err
		}
		a := &result.Assignment
		if !d.allows(a) {
			break
		}

		gets, heirs := d.outcome(a)
		again := d.passOver(gets)
		if !again {
			result.Roles = d.roles(gets, heirs)
			return result, nil
		}
	}
	return r.withoutRevisions()
}

func (d *deploy) assign(assign func(*strategy.Group) (strategy.Assignment, error)) (r Plan, err error) {
	r.Group = d.view(true)
	r.Assignment, err = assign(r.Group)
	kept, gains := d.keptByStopping(&r.Assignment)
	if err != nil || !gains {
		return r, err
	}

	// A stopping member must get nothing new. So assign its partitions too, and
	// then call off those moves.
	r.Group = d.view(false)
	r.Assignment, err = assign(r.Group)
	if err == nil {
		r.Assignment = d.callOff(r.Assignment, kept)
	}
	return r, err
}

func (r Planner) withoutRevisions() (Plan, error) {
	a, err := r.Assign(r.Group)
	return Plan{Group: r.Group, Assignment: a}, err
}

// allows reports whether an assignment for a view suits the real group. Its
// constraints may depend on who is draining.
func (d *deploy) allows(a *strategy.Assignment) bool {
	return !slices.ContainsFunc(a.Unassigned, d.lacksRoom) && d.table.ValidateConstraints(a, d.within) == nil
}

// lacksRoom reports whether a partition stays unread although a member may own
// it. The group then needs all its members.
func (d *deploy) lacksRoom(u strategy.Unassigned) bool {
	i := d.number(u.Topic, u.Partition)
	if u.Reason == strategy.ReasonWithheld || i < 0 {
		return false
	}

	for m := range d.members {
		if d.mayOwn(m, i) {
			return true
		}
	}
	return false
}

// keptByStopping returns the partitions that stay with members that wait for a
// successor, and whether those members get any others.
func (d *deploy) keptByStopping(a *strategy.Assignment) (kept map[int]bool, gains bool) {
	kept = map[int]bool{}
	for i, m := range handover.Destinations(d.table, a) {
		switch {
		case m < 0 || d.waits[m] != protocol.RoleAwaitsSuccessor:
		case d.table.Keeper(i) == int(m) && !d.released[i]:
			kept[i] = true
		default:
			gains = true
		}
	}
	return kept, gains
}

// callOff leaves the kept partitions with their owners. It returns a unchanged
// if that would be invalid, as when the rest of a unit moves.
func (d *deploy) callOff(a strategy.Assignment, kept map[int]bool) strategy.Assignment {
	t := d.table
	owners := t.Owners(&a)
	for i := range kept {
		owners[i] = int32(t.Keeper(i))
	}

	changed := a
	changed.Members = t.Assignment(owners).Members
	changed.Unassigned = slices.DeleteFunc(slices.Clone(a.Unassigned), func(u strategy.Unassigned) bool {
		return kept[d.number(u.Topic, u.Partition)]
	})
	if t.Validate(&changed, strategy.ProtocolCooperative) != nil || t.ValidateConstraints(&changed, d.within) != nil {
		return a
	}
	return changed
}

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
	unproven := unprovenMembers(j, a, roles)
	onTrial := revisionsOnTrial(j.Members, rollouts)

	for i := range j.Members {
		id := j.Members[i].ID
		u, hinted := hints[id]
		u.Succession = roles[id]
		u.Succession.Size = size
		u.Succession.Unproven = unproven[id]
		u.Succession.OnTrial = onTrial[rollouts[id].Revision]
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
