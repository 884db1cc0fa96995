package round

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A Memory carries a leader's assignment from one round of a cooperative
// rebalance to the next. An assignor that never repeats itself would otherwise
// move partitions for ever. The zero value is ready, and it is safe for
// concurrent use.
//
// The assignor runs in every round. While moves are under way and its inputs
// and policy are unchanged, a different result counts only if:
//
//   - an application asked for the rebalance;
//   - a failed assignor has recovered;
//   - it keeps all earlier moves, and either assigns more partitions or is
//     confirmed by a second run, as with an assignor that moves a few
//     partitions at a time; or
//   - the earlier assignment now breaks the constraints.
//
// Otherwise the round completes the earlier assignment, and warns unless the
// assignor has only broken a tie another way.
//
// User data does not count as an input, because it often echoes the last round.
// Members cannot carry the assignment instead, as other clients would not.
//
// A new leader needs no memory: the old one has left, so the group has changed
// anyway.
type Memory struct{ last atomic.Pointer[pastRound] }

// A pastRound is the latest round. It does not change once it is stored.
type pastRound struct {
	group    *strategy.Group // as the members joined; a deploy shows the assignor another
	decision *Decision
	// source is the rebalance's first decision with these destinations. The
	// assignor chose them for its group; later rounds may only have kept them.
	source *Decision
}

// A plan is an assignment whose moves are under way. Its slices are indexed by
// partition.
type plan struct {
	*Decision
	source *Decision // see [pastRound]
	owners []int32   // once the moves are complete
	moved  []bool    // in any round so far
}

// unfinished returns the plan that r should complete. It returns nil if there
// is none, or if the policy or the assignor's inputs have changed since, as
// another result is then to be expected.
func (m *Memory) unfinished(r *Round) *plan {
	if m == nil {
		return nil
	}

	last := m.last.Load()
	if last == nil || last.decision.Version != r.Version {
		return nil
	}
	if !sameInputs(last.group, r.Group) || hasStoppedWaiting(last.decision, r.Rollouts) {
		return nil
	}
	return planOf(last.decision, last.source)
}

// remember records the decision for a group.
func (m *Memory) remember(g *strategy.Group, d *Decision) {
	if m == nil {
		return
	}

	last := m.last.Load()
	// A leader that is asked again for one generation sends its first decision,
	// so that one counts. Kafka's generations start at 1, so a lower one is
	// unknown, and does not identify a round.
	if last != nil && g.Generation > 0 && g.Generation == last.group.Generation && sameInputs(last.group, g) {
		return
	}

	// A later round, which alone has d.moved, keeps the source if it has the
	// same destinations.
	source := d
	if last != nil && d.moved != nil && slices.Equal(d.destinations(), last.source.destinations()) {
		source = last.source
	}
	m.last.Store(&pastRound{group: g, decision: d, source: source})
}

// destinations returns each partition's owner once the moves are complete.
func (d *Decision) destinations() []int32 {
	t, err := strategy.Tabulate(d.Group)
	if err != nil {
		return nil // unreachable, as the assignor has accepted the group
	}
	return handover.Destinations(t, &d.Assignment)
}

// sameInputs reports whether two groups differ only in what a round itself
// changes: ownership, announced moves, generations and user data.
func sameInputs(a, b *strategy.Group) bool {
	// reflect.DeepEqual would take a fifth of a large preview, or of a round with
	// racks. Members usually share their labels and their long list of topics.
	sameMember := func(a, b strategy.Member) bool {
		sharesLabels := reflect.ValueOf(a.Labels).Pointer() == reflect.ValueOf(b.Labels).Pointer()
		return a.ID == b.ID && a.InstanceID == b.InstanceID && a.Rack == b.Rack &&
			a.Capacity == b.Capacity && a.Draining == b.Draining && a.Uptime == b.Uptime &&
			(sharesLabels || maps.Equal(a.Labels, b.Labels)) && maps.Equal(a.Signals, b.Signals) &&
			alias.Equal(a.Topics, b.Topics)
	}
	sameTopic := func(a, b strategy.Topic) bool {
		return a.Name == b.Name && a.Partitions == b.Partitions && slices.Equal(a.Weights, b.Weights) &&
			slices.EqualFunc(a.Racks, b.Racks, slices.Equal) && slices.Equal(a.LeaderRacks, b.LeaderRacks) &&
			maps.EqualFunc(a.Signals, b.Signals, slices.Equal)
	}
	return slices.EqualFunc(a.Members, b.Members, sameMember) && slices.EqualFunc(a.Topics, b.Topics, sameTopic)
}

// hasStoppedWaiting reports whether a member that waits in a deploy has run out
// of time. The assignor then sees that member differently.
func hasStoppedWaiting(d *Decision, rollouts map[string]protocol.Rollout) bool {
	for id, s := range d.Roles {
		if s.Role.Waits() && rollouts[id].Patience == 0 {
			return true
		}
	}
	return false
}

// planOf returns the plan that a decision leaves for the next round. It returns
// nil if the decision needs no further round, or does not say where its
// withheld partitions go.
func planOf(d, source *Decision) *plan {
	t, err := strategy.Tabulate(d.Group)
	if err != nil || !namesNextOwners(&d.Assignment) {
		return nil
	}

	p := &plan{
		Decision: d, source: source, owners: handover.Destinations(t, &d.Assignment), moved: make([]bool, t.Len()),
	}
	copy(p.moved, d.moved)

	// A partition is moving if this round takes it from its owner, or does not
	// yet give it to its destination.
	unfinished := false
	for i, now := range t.Owners(&d.Assignment) {
		from := t.Owner(i)
		revoked := from != strategy.NoOwner && from != int(now)
		if revoked || now != p.owners[i] {
			p.moved[i] = true
			unfinished = true
		}
	}
	if !unfinished {
		return nil
	}
	return p
}

var errChangedAssignment = errors.New("the assignor returned a different result although the group is unchanged; " +
	"if its outside data has changed, rebalance again once the group is stable; " +
	"an assignor must not depend on map order, random numbers or the time")

// complete returns the decision of a later round: either d, which the assignor
// has just made for g, or the next step of the plan p. [Memory] says when d
// wins.
func (r *Round) complete(ctx context.Context, p *plan, g *strategy.Group, d *Decision) *Decision {
	t, err := strategy.Tabulate(d.Group)
	if err != nil || !sameInputs(p.Group, d.Group) { // a deploy may present the same group differently
		return d
	}

	// An assignor that precedes the plan's among the fallbacks always wins, and
	// a later one does not. The same one wins if it repeats or extends the
	// plan.
	d.moved = p.moved
	next := handover.Destinations(t, &d.Assignment)
	recovered := len(d.Failures) < len(p.Failures)
	sameAssignor := len(d.Failures) == len(p.Failures)
	if recovered || sameAssignor && (slices.Equal(next, p.owners) || r.extends(ctx, p, g, t, next)) {
		return d
	}

	// The plan stands only if it is valid for this round's owners and
	// constraints. Constraints that are unknown do not overturn it. They come
	// from the plan's assignor, with a time limit that depends on this round's
	// failures.
	policy, unknown := r.policy(ctx, t, &Decision{By: p.By, Failures: d.Failures})
	a := withhold(ctx, t, &p.Assignment, policy.Units)
	err = t.Validate(&a, strategy.ProtocolCooperative)
	if err == nil && unknown == nil {
		err = t.ValidateConstraints(&a, policy.Within)
	}
	if err != nil {
		return d
	}

	// Warn only if the difference is more than another way to break a tie.
	if sameAssignor && (p.wouldLose(t, next) && !r.wouldKeep(ctx, p) || r.contradicts(ctx, p)) {
		r.warn("the assignor changed its result between rounds; completing the first one", errChangedAssignment)
	}
	return &Decision{Group: d.Group, Assignment: a, Roles: p.Roles, Failures: p.Failures, By: p.By, moved: p.moved}
}

// countAssigned counts the partitions that have an owner.
func countAssigned(owners []int32) (n int) {
	for _, m := range owners {
		if m >= 0 {
			n++
		}
	}
	return n
}

// extends reports whether the destinations in next keep all of the plan's
// moves, and add to them for a better reason than chance. An assignor that
// moves a few partitions in each round does that.
func (r *Round) extends(ctx context.Context, p *plan, g *strategy.Group, t *strategy.Table, next []int32) bool {
	// A partition that has moved must keep its destination. One that the plan
	// leaves without an owner may get one, if next assigns more in all.
	more := countAssigned(next) > countAssigned(p.owners)
	for i, moved := range p.moved {
		if moved && next[i] != p.owners[i] && (p.owners[i] >= 0 || !more) {
			return false
		}
	}

	// The assignor may have left partitions unassigned only until their owners
	// revoked them, without marking them as withheld.
	if more {
		return true
	}
	if len(p.Failures) > 0 { // a second run could miss the deadline
		return false
	}

	// An assignor that depends on chance is unlikely to repeat itself.
	again, err := r.assign(ctx, g)
	return err == nil && slices.Equal(handover.Destinations(t, &again.Assignment), next)
}

// wouldLose reports whether next takes a partition from an owner that the plan
// leaves it with.
func (p *plan) wouldLose(t *strategy.Table, next []int32) bool {
	for i, m := range p.owners {
		if m >= 0 && t.Owner(i) == int(m) && next[i] != m {
			return true
		}
	}
	return false
}

// wouldKeep reports whether the assignor would move nothing once the plan is
// complete. It may then have two results that are as good, as [strategy.Choose]
// has if it places the revoked partitions in another order.
func (r *Round) wouldKeep(ctx context.Context, p *plan) bool {
	// The run only decides on a warning. After a failure, it could miss the
	// deadline.
	if r.Warn == nil || len(p.Failures) > 0 {
		return false
	}
	owners, ok := r.rerun(ctx, p.Next(p.Group.Members))
	return ok && slices.Equal(owners, p.owners)
}

// contradicts reports whether the assignor now has another result for the very
// group that the plan was made for. A different result for a later round's
// group proves nothing, because other owners may break a tie another way.
func (r *Round) contradicts(ctx context.Context, p *plan) bool {
	// After a failure, another run could miss the deadline. With roles, the
	// plan also reflects how a deploy pairs its members, which the run would
	// lack.
	if r.Warn == nil || len(p.Failures) > 0 || len(p.Roles) > 0 {
		return false
	}

	owners, ok := r.rerun(ctx, p.source.Group)
	return ok && !slices.Equal(owners, p.owners)
}

// rerun runs the assignor only to compare its destinations, and so reports no
// failure to the application. ok is false if the assignor fails, as a
// fallback's result says nothing about it.
func (r *Round) rerun(ctx context.Context, g *strategy.Group) (owners []int32, ok bool) {
	quiet := *r
	quiet.OnFailure = nil
	again := &Decision{Group: g}
	var err error
	again.Assignment, err = quiet.call(ctx, g, again)
	if err != nil || len(again.Failures) > 0 {
		return nil, false
	}
	return again.destinations(), true
}
