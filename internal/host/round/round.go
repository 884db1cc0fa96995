package round

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// A Round is the leader's work between one JoinGroup and its SyncGroup. Every
// host and simulation calls [Round.Decide], and [Round.Arrange] if it sends
// hints. Whatever the assignor does, a cooperative group then keeps these
// rules:
//
//   - No member gets a partition while another owns part of its unit.
//   - Later rounds complete the first round's assignment; see [Memory].
//   - Postponed and announced moves keep the constraints.
type Round struct {
	// Assignor decides. Live hosts pass a [*describe.Chain]. The result of any
	// other assignor is not validated, and its error ends the round.
	Assignor strategy.Assignor
	// Assign, if not nil, is called in place of the assignor's own method.
	Assign func(context.Context, *strategy.Group) (strategy.Assignment, error)

	Group    *strategy.Group
	Join     *protocol.Join              // Decide accepts nil, for members that report nothing
	Rollouts map[string]protocol.Rollout // nil ignores revisions
	HandOver *handover.Timing            // nil sends no hints about moves
	Memory   *Memory                     // nil in a dry run

	// NoTimeouts waits for units and constraints exactly until the context
	// ends. A preview then does not depend on the machine's speed.
	NoTimeouts bool

	// Version names the policy, unless that cannot change. Pin, if not nil,
	// returns a context in which the assignors use that version.
	Version string
	Pin     func(context.Context) context.Context
	Origin  Origin

	// OnFailure reports a failure in a chain. It may be nil.
	OnFailure func(describe.Failure)
	// Warn reports a problem that the round works around. It may be nil.
	Warn func(message string, err error)

	// timedOut is the position at which the first assignor has timed out in this
	// rebalance, or nil. Later calls make it fail at once.
	timedOut *describe.Position
}

// A Decision is the outcome of a round. It must not be changed.
type Decision struct {
	Group      *strategy.Group // what the assignor saw
	Assignment strategy.Assignment
	Roles      map[string]protocol.Succession // in a deploy, by member id
	Failures   []strategy.Failure             // of the assignors that were tried before By
	By         strategy.Assignor              // nil for the last resort

	// Version names the policy, unless that cannot change; see
	// [strategy.Versioned].
	Version string

	// moved marks the partitions that earlier rounds of the rebalance revoked
	// or withheld. It is nil in a first round.
	moved    []bool
	timedOut *describe.Position // see [Round]
}

// Decide computes the assignment. It does not recover from a panic in the
// assignor's Name or Protocol method.
func (r *Round) Decide(ctx context.Context) (*Decision, error) {
	join := cmp.Or(r.Join, &protocol.Join{})
	p := strategy.ProtocolOf(r.Assignor)
	ctx = r.context(ctx)

	// Only a cooperative rebalance has later rounds. An application that asks
	// for a rebalance wants the assignor's present result.
	var earlier *plan
	if p == strategy.ProtocolCooperative && !join.Reassign {
		earlier = r.Memory.unfinished(r)
	}

	// Revoked partitions are idle during a later round, so that one does not
	// wait again for an assignor that timed out in an earlier one.
	r.timedOut = nil
	if earlier != nil {
		r.timedOut = earlier.timedOut
	}
	d, err := r.withAnnouncedMoves(join, func(g *strategy.Group) (*Decision, error) {
		return r.decideFor(ctx, join, g, earlier)
	})
	if err != nil {
		return nil, err
	}

	d.Version, d.timedOut = r.Version, r.timedOut
	r.Memory.remember(r.Group, d) // so that the next round completes d's moves
	return d, nil
}

// context returns the context for calls of the assignor, which carries the
// chain's settings and the policy's version.
func (r *Round) context(ctx context.Context) context.Context {
	if chain, ok := r.Assignor.(*describe.Chain); ok {
		ctx = chain.Context(ctx)
	}
	if r.Pin != nil {
		ctx = r.Pin(ctx)
	}
	return ctx
}

// decideFor decides for g, which is the round's group with or without its
// announced moves. It runs the assignor, reconciles the result with the earlier
// round's, and keeps units together. With eager members in a cooperative group,
// these steps may repeat, and the last result counts. earlier is nil in a first
// round.
func (r *Round) decideFor(
	ctx context.Context, join *protocol.Join, g *strategy.Group, earlier *plan,
) (d *Decision, err error) {
	round := func(g *strategy.Group) (_ *strategy.Assignment, err error) {
		d, err = r.assign(ctx, g)
		if err != nil {
			return nil, err
		}
		if earlier != nil {
			d = r.complete(ctx, earlier, g, d)
		}
		r.keepUnits(ctx, d)
		return &d.Assignment, nil
	}

	err = withEager(strategy.ProtocolOf(r.Assignor), join, g, round)
	return d, err
}

// assign runs the assignor on g. If members report revisions, a planner first
// pairs leaving members with their successors, and may show the assignor a
// changed group.
func (r *Round) assign(ctx context.Context, g *strategy.Group) (*Decision, error) {
	d := &Decision{Group: g}
	if len(r.Rollouts) == 0 {
		var err error
		d.Assignment, err = r.call(ctx, g, d)
		return d, err
	}

	result, err := succession.Planner{
		Group: g, Rollouts: r.Rollouts,
		Constraints: func(t *strategy.Table) (strategy.Constraints, error) { return r.deployConstraints(ctx, t) },
		Assign:      func(g *strategy.Group) (strategy.Assignment, error) { return r.call(ctx, g, d) },
	}.Run()
	d.Group = result.Group
	d.Assignment = result.Assignment
	d.Roles = result.Roles
	return d, err
}

var errTimedOut = fmt.Errorf("%w earlier in this rebalance", strategy.ErrUnanswered)

// call runs the assignor once, and notes in d which assignor decided and which
// failed. It notes in r if the first one timed out.
func (r *Round) call(ctx context.Context, g *strategy.Group, d *Decision) (strategy.Assignment, error) {
	stop := guard.Watch(ctx, "Assign") // reports a slow call, if ctx asks for that
	defer stop()

	d.By, d.Failures = r.first(), nil
	chain, ok := r.Assignor.(*describe.Chain)
	switch {
	case r.Assign != nil:
		return r.Assign(ctx, g)
	case !ok:
		return r.Assignor.Assign(ctx, g)
	}

	if r.timedOut != nil { // a round may need several calls, and has no time for a timeout in each
		chain = chain.Failing(*r.timedOut, errTimedOut)
	}

	// A built-in assignor needs no copy of a table's group, and reuses the table.
	// Run reports an invalid group.
	if t, err := strategy.Tabulate(g); err == nil {
		g = t.Group
	}
	outcome, err := chain.Run(ctx, g, r.OnFailure)

	d.By = outcome.By
	for _, f := range outcome.Failures {
		d.Failures = append(d.Failures, f.Failure)

		// A plugin has a time limit of its own, which it reports as an error.
		late := f.Cause == strategy.CauseDeadline || errors.Is(f.Err, context.DeadlineExceeded)
		if late && chain.IsFirst(f.At) {
			r.timedOut = &f.At
		}
	}
	return outcome.Assignment, err
}

// first returns the assignor without its outermost fallback.
func (r *Round) first() strategy.Assignor {
	switch a := r.Assignor.(type) {
	case *describe.Chain:
		return a.Root().First
	case *strategy.FallbackAssignor:
		return a.First
	}
	return r.Assignor
}

// Arrange returns the assignment to send, in which partitions with postponed
// moves stay with their owners. It also returns each member's hints about moves
// and about its role in a deploy. The hints are not nil.
func (r *Round) Arrange(ctx context.Context, d *Decision) (*strategy.Assignment, map[string]protocol.UserData) {
	sent, hints := &d.Assignment, map[string]protocol.UserData(nil)
	if r.HandOver != nil && (sent.Withholds() || handover.IsPreparing(r.Join)) {
		sent, hints = r.handOver(r.context(ctx), d)
	}
	return sent, succession.AddRoles(r.Join, &d.Assignment, d.Roles, hints)
}

// handOver announces or postpones the decision's moves; see [handover.Arrange].
func (r *Round) handOver(ctx context.Context, d *Decision) (*strategy.Assignment, map[string]protocol.UserData) {
	t, err := strategy.Tabulate(d.Group)
	if err != nil {
		return &d.Assignment, nil // unreachable, as the assignor has accepted the group
	}

	// A handover.Policy holds the assignor's units and constraints. They cost
	// calls of the assignor, so they are asked for only if they can matter.
	// After an error, it has strict ones that are safe for any assignor.
	var policy handover.Policy
	if handover.NeedsPolicy(r.Join, t, &d.Assignment) {
		policy, err = r.policy(ctx, t, d)
		r.warn("arranging hand-overs failed", err)
	}

	// A member that has prepared for the old policy's move must not get the
	// partition as its temporary owner.
	policy.Changed = r.Origin == OtherPolicy
	return handover.Arrange(r.Join, t, &d.Assignment, policy, *r.HandOver)
}

func (r *Round) warn(message string, err error) {
	if err != nil && r.Warn != nil {
		r.Warn(message, err)
	}
}

// An Origin says which policy has announced the moves that are under way.
type Origin int

// The origins.
const (
	SamePolicy Origin = iota
	OtherPolicy
	UnknownPolicy // another member has led, or this one is new
)

// withAnnouncedMoves calls decide for the round's group, with or without the
// moves that an earlier round has announced. A sticky assignor that sees those
// moves confirms them, so the members' preparation is not wasted. After an edit
// of the policy they are hidden, or the old policy's moves would still be made.
func (r *Round) withAnnouncedMoves(
	join *protocol.Join, decide func(*strategy.Group) (*Decision, error),
) (*Decision, error) {
	// Pin marks the partitions that members are preparing as expected too.
	announced := handover.Pin(join, r.Group)
	expects := func(m strategy.Member) bool { return len(m.Expecting) > 0 }
	if r.Origin == SamePolicy || !slices.ContainsFunc(announced.Members, expects) {
		return decide(announced)
	}
	if r.Origin == OtherPolicy {
		return decide(withoutExpectations(r.Group))
	}

	// Another leader has announced the moves, by a policy that may have
	// differed. They are cancelled if fewer partitions then move. That takes a
	// second run, for which a failure may have left no time.
	d, err := decide(announced)
	if err != nil || len(d.Failures) > 0 || d.withheld() == 0 {
		return d, err
	}

	plain, err := decide(withoutExpectations(r.Group))
	if err == nil && len(plain.Failures) == 0 && plain.withheld() < d.withheld() {
		return plain, nil
	}
	return d, nil
}

// withheld returns how many partitions wait for their owners to give them up.
func (d *Decision) withheld() (n int) {
	for _, u := range d.Assignment.Unassigned {
		if u.Reason == strategy.ReasonWithheld {
			n++
		}
	}
	return n
}

// Unread returns how many partitions get no owner, not even in a later round.
func (d *Decision) Unread() int { return len(d.Assignment.Unassigned) - d.withheld() }

// AwaitsSignal reports whether the assignor has put off moves because it lacks
// a signal for spread. New members may be idle meanwhile.
func (d *Decision) AwaitsSignal() bool { return d.Assignment.Stopped == weighted.StoppedUnknownClass }

// withoutExpectations returns a copy of g in which no member expects a
// partition.
func withoutExpectations(g *strategy.Group) *strategy.Group {
	plain := &strategy.Group{
		Name: g.Name, Generation: g.Generation, Leader: g.Leader, Topics: g.Topics, Members: slices.Clone(g.Members),
	}
	for i := range plain.Members {
		plain.Members[i].Expecting = nil
	}
	return plain
}

// Next returns the group once the decision's moves are complete, as the input
// of a dry run. joined has the members as they joined. Their draining flags are
// restored from it, because a deploy shows the assignor other flags.
func (d *Decision) Next(joined []strategy.Member) *strategy.Group {
	was := d.Group
	g := &strategy.Group{
		Name: was.Name, Generation: was.Generation + 1, Leader: was.Leader,
		Topics: slices.Clone(was.Topics), Members: slices.Clone(was.Members),
	}

	owned := d.Assignment.Members
	if d.Assignment.Withholds() {
		t, err := strategy.Tabulate(was)
		if err == nil { // always, as the assignor has accepted the group
			owned = t.Assignment(handover.Destinations(t, &d.Assignment)).Members
		}
	}

	draining := map[string]bool{}
	for _, m := range joined {
		draining[m.ID] = m.Draining
	}
	for i := range g.Members {
		m := &g.Members[i]
		// With a generation of -1, the member would look as if it had never had
		// an assignment.
		m.Owned, m.Generation = owned[m.ID], max(was.Generation, 0)
		m.Releasing, m.Expecting = nil, nil
		m.Draining = draining[m.ID]
	}
	return g
}
