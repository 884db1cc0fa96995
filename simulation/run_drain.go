package simulation

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// beginDrain keeps the members that a change stops in the group for its next
// round, as draining members. gone holds all that the change has removed.
func (r *runner) beginDrain(applied *change, gone []strategy.Member) (err error) {
	// Assignor methods such as Name run unguarded, and may panic.
	defer guard.Recover(&err)
	current := r.state
	drains := !current.noDrain || r.rollout != nil // only members that drain have revisions
	if len(applied.stop) == 0 || r.played || !drains || !current.handsOver(r.assignor) {
		return nil
	}

	stops := make(map[string]bool, len(applied.stop))
	for _, id := range applied.stop {
		_, returns := current.known[id]
		stops[id] = !returns // two members cannot share an id
	}

	// A static member does not leave when it closes. One that has drained
	// already, or has nothing to hand over, leaves without another round.
	var stopping []strategy.Member
	for _, m := range gone {
		if stops[m.ID] && m.InstanceID == "" && !m.Draining && len(m.Owned) > 0 {
			m.Draining = true
			stopping = append(stopping, m)
		}
	}
	current.stopping = merged(current.stopping, stopping)

	if chosen, _ := r.chosen(current.group()); !current.handsOver(chosen) {
		current.stopping = nil
	}

	if applied.inPlace && len(current.stopping) > 0 && r.rollout == nil {
		for _, m := range applied.join {
			current.starting = append(current.starting, *current.find(m.ID, m.InstanceID))
		}
		slices.SortFunc(current.starting, compareMembers)
		current.members = without(current.ownMembers(), current.starting)
	}
	return nil
}

// handsOver reports whether consumers with this assignor drain before they
// leave.
func (s *state) handsOver(a strategy.Assignor) bool {
	return handover.Possible(a.Name(), s.protocolWith(a), describe.IsRaw(a)) && !describe.RunsOnBroker(a)
}

// endDrain removes the stopping members that leave in place of rejoining, after
// a round for the group. It reports whether any has left.
func (r *runner) endDrain(ctx context.Context, group *strategy.Group, hints map[string]protocol.UserData) bool {
	before := len(r.state.stopping)
	r.state.stopping = slices.DeleteFunc(r.state.stopping, func(m strategy.Member) bool {
		i, _ := slices.BinarySearchFunc(group.Members, m, compareMembers)
		waits := r.rollout != nil && r.rollout.AwaitsSuccessor(m.ID)
		if waits || rejoins(group.Members[i].Owned, m.Owned, hints[m.ID].FollowUp) {
			return false
		}
		r.leave(ctx, &m)
		return true
	})

	if current := r.state; len(current.stopping) == 0 && current.starting != nil {
		current.members = merged(current.ownMembers(), current.starting)
		current.starting = nil
	}
	return len(r.state.stopping) < before
}

// rejoins reports whether a stopping member joins once more. It does if it
// revokes only some of its partitions, and the leader has set no time to leave.
func rejoins(had, has []strategy.TopicPartitions, next *protocol.FollowUp) bool {
	revoked := strategy.Count(partitionlist.Difference(had, has))
	return 0 < revoked && revoked < strategy.Count(had) && (next == nil || next.After == 0)
}

// leave forgets a member that is no longer in the group.
func (r *runner) leave(ctx context.Context, m *strategy.Member) {
	if r.hooks != nil {
		r.hooks.Leave(ctx, m.ID)
	}
	if r.rollout != nil {
		r.revoked += strategy.Count(m.Owned)
		r.rollout.Leave(m.ID)
	}
}

// stopMembers ends the processes that a change stops, unless they drain first.
func (r *runner) stopMembers(ctx context.Context, applied *change, gone []strategy.Member) error {
	err := r.beginDrain(applied, gone)
	if err != nil {
		return err
	}

	for i := range gone {
		switch {
		case !r.state.isStopping(gone[i].ID):
			r.leave(ctx, &gone[i])
		case r.rollout != nil:
			r.rollout.Stop(gone[i].ID)
		}
	}

	for _, id := range applied.restart {
		if r.hooks != nil {
			r.hooks.Restart(ctx, id)
		}
	}
	return nil
}

// afterEvent returns the table of a round's group as it is once the drain ends.
func (s *state) afterEvent(table *strategy.Table) (*strategy.Table, error) {
	if len(s.stopping) == 0 {
		return table, nil
	}

	group := table.Group
	members := merged(without(slices.Clone(group.Members), s.stopping), s.described(s.starting))
	return table.Retabulate(&strategy.Group{
		Name: group.Name, Generation: group.Generation, Leader: s.leaderAmong(members),
		Topics: group.Topics, Members: members,
	})
}

// isStopping reports whether the member with this id drains before it leaves.
func (s *state) isStopping(id string) bool {
	_, found := slices.BinarySearchFunc(s.stopping, strategy.Member{ID: id}, compareMembers) // all are dynamic
	return found
}

// ownerStops reports whether a stopping member owns a partition of the table.
func (s *state) ownerStops(table *strategy.Table, u *strategy.Unassigned) bool {
	if len(s.stopping) == 0 {
		return false
	}

	topic, _ := table.Topic(u.Topic)
	owner := table.Owner(table.Base(topic) + int(u.Partition))
	return owner >= 0 && s.isStopping(table.Group.Members[owner].ID)
}

// isEmpty reports whether the group has no member, not even a stopping one.
func (s *state) isEmpty() bool { return len(s.members)+len(s.stopping) == 0 }

// doubtGap adds a doubt if the step's drain left partitions unread that the
// remaining members then got. The step's figures show only its last round.
func (r *runner) doubtGap(ctx context.Context, step *Step) {
	gap := slices.DeleteFunc(slices.Clone(r.drainLeft), func(u strategy.Unassigned) bool {
		return u.Intended || u.Reason == strategy.ReasonWithheld
	})
	r.drainLeft = nil
	if len(gap) == 0 {
		return
	}

	owners := r.table.Owners(&step.Assignment)
	for _, u := range gap {
		topic, _ := r.table.Topic(u.Topic)
		if owners[r.table.Base(topic)+int(u.Partition)] >= 0 {
			call.AddDoubt(ctx, "drain", "it leaves partitions unread while a member drains, "+
				"and assigns them only once that member has left")
			return
		}
	}
}
