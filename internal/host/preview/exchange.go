package preview

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// In a hand-over, the leader withholds a moving partition until its owner has
// revoked it, and announces the move in hints. The next owner then reports in
// its join that it expects the partition.

// An Exchange is the JoinGroup and SyncGroup of one round, for members that use
// hand-over. It encodes only what the scenario does not state: user data and
// announced moves. A round that has neither encodes nothing.
type Exchange struct {
	// Group is the group as the leader decodes it.
	Group *strategy.Group

	hooks    *Hooks
	protocol strategy.Protocol
	members  []strategy.Member // as the scenario states them
	join     *protocol.Join    // nil until all members have been encoded
	round    *round.Round      // nil before Decide
}

// Join begins a round with the members of g, which must be in canonical order.
// If they have hooks or expect partitions, their subscriptions are encoded and
// decoded. The assignor then sees only what the format and its size limit
// carry, as in a live group.
func Join(ctx context.Context, hooks *Hooks, p strategy.Protocol, g *strategy.Group) (*Exchange, error) {
	e := &Exchange{Group: g, hooks: hooks, protocol: p, members: g.Members}
	expects := slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return len(m.Expecting) > 0 })
	if !hooks.Exist() && !expects {
		return e, nil
	}

	// Any other subscription decodes to what the scenario states, except in
	// Java's sticky format, which puts the owned partitions into the user data.
	all := hooks.Exist() || hooks.format.Name == protocol.StickyName
	join, err := e.decodeJoin(ctx, func(m *strategy.Member) bool { return all || len(m.Expecting) > 0 })
	if err != nil {
		return nil, err
	}

	decoded := *g
	decoded.Members = slices.Clone(g.Members)
	for _, sent := range join.Members {
		i, _ := slices.BinarySearchFunc(g.Members, sent, func(a, b strategy.Member) int { return a.Compare(&b) })
		decoded.Members[i].UserData, decoded.Members[i].Expecting = sent.UserData, sent.Expecting
	}
	e.Group = &decoded
	return e, nil
}

// decodeJoin returns what the leader reads from the subscriptions of the wanted
// members, and of those with user data. Encoding all members in each round
// would take a third of the time of a large deploy.
//
// It keeps a result that has all members, because a round calls each UserData
// hook only once.
func (e *Exchange) decodeJoin(ctx context.Context, wanted func(*strategy.Member) bool) (*protocol.Join, error) {
	if e.join != nil {
		return e.join, nil
	}

	var joined []protocol.JoinMember
	for i := range e.members {
		m := &e.members[i]
		if m.UserData == nil && !wanted(m) {
			continue
		}

		data, err := e.hooks.UserData(ctx, m)
		if err != nil {
			return nil, err
		}
		metadata, err := e.subscription(e.hooks.format, m, data)
		if err != nil {
			return nil, fmt.Errorf("encoding the subscription of member %q: %w", m.ID, err)
		}
		joined = append(joined, protocol.JoinMember{ID: m.ID, InstanceID: m.InstanceID, Metadata: metadata})
	}

	join := e.hooks.format.DecodeJoin(joined)
	if len(joined) == len(e.members) {
		e.join = join
	}
	return join, nil
}

// subscription encodes m's JoinGroup metadata with the assignor's user data. It
// omits topics and owned partitions, which the leader takes from the scenario.
func (e *Exchange) subscription(f describe.Format, m *strategy.Member, data []byte) ([]byte, error) {
	// Follows tells the leader that the member takes part in hand-overs.
	joiner := protocol.Joiner{
		Name: f.Name, Raw: f.Raw, Expecting: m.Expecting,
		Self:     protocol.UserData{Assignor: data, Follows: e.protocol == strategy.ProtocolCooperative},
		Previous: protocol.Previous{Generation: m.Generation},
	}

	// Java's sticky format carries the owned partitions, but only with a
	// generation, which a scenario may omit.
	if f.Name == protocol.StickyName && len(m.Owned) > 0 {
		joiner.Previous = protocol.Previous{Generation: max(m.Generation, 0), Partitions: m.Owned}
	}

	userData, err := joiner.UserData()
	if err != nil {
		return nil, err
	}
	s := protocol.Subscription{Version: protocol.Newest, Generation: m.Generation, UserData: userData}
	return s.AppendBinary(nil)
}

// Decide runs the leader's round, given the table of e.Group. The caller sets
// the round's assignor, memory and revisions.
func (e *Exchange) Decide(ctx context.Context, t *strategy.Table, r round.Round) (*round.Decision, error) {
	// The assignor gets only the signals that it declares, as from a live
	// leader. Timeouts would make the result depend on the machine's speed.
	r.Group, r.NoTimeouts = DeclaredFrom(t, r.Assignor, e.input(t)), true
	e.round = &r

	// A cooperative assignor may serve eager members, which have released all
	// their partitions. The leader then withholds none.
	if e.protocol != strategy.ProtocolOf(r.Assignor) {
		r.Join = &protocol.Join{Released: map[string]*protocol.Previous{}}
		for _, m := range r.Group.Members {
			r.Join.Released[m.ID] = &protocol.Previous{Generation: m.Generation, Partitions: m.Owned}
		}
	}
	return guard.Await(ctx, func() (*round.Decision, error) { return r.Decide(ctx) })
}

// input returns the assignor's input, without the topics that a live leader
// would not know, as nobody subscribes to them. An eager member owns nothing
// when it joins, and reports its last assignment in our envelope or in Java's
// sticky format. Another client's strategy (Raw) has neither, so it sees no
// owned partitions.
func (e *Exchange) input(t *strategy.Table) *strategy.Group {
	g := Subscribed(t.Group)
	if f := e.hooks.format; !f.Raw || e.protocol != strategy.ProtocolEager || f.Name == protocol.StickyName {
		return g
	}

	g = g.Clone()
	for i := range g.Members {
		g.Members[i].Owned = nil
	}
	return g
}

// Sync sends a valid decision to the members, and returns the hand-over hints
// by member id. The assignments are encoded and decoded as in a live group, so
// that user data that is too large shows. A member that neither gives up nor
// awaits a partition, and is not draining, may get no hints.
func (e *Exchange) Sync(ctx context.Context, d *round.Decision) (map[string]protocol.UserData, error) {
	a, generation := &d.Assignment, d.Group.Generation
	// Encoding is needless if no hook receives it and it has no user data.
	// Hints exist only for withheld partitions.
	sendsData := e.hooks.listens || len(a.UserData) > 0
	if !sendsData && !a.Withholds() {
		return nil, nil
	}

	awaits := map[string]bool{}
	for _, u := range a.Unassigned {
		awaits[u.For] = true
	}
	join, err := e.decodeJoin(ctx, func(m *strategy.Member) bool {
		return sendsData || m.Draining || awaits[m.ID] || !partitionlist.ContainsAll(a.Members[m.ID], m.Owned)
	})
	if err != nil {
		return nil, err
	}

	e.round.Join, e.round.HandOver = join, &handover.Timing{}
	_, hints := e.round.Arrange(ctx, d) // no member prepares, so no move is postponed
	if !sendsData {
		return hints, nil
	}

	encoded, err := join.EncodeAssignments(generation, a, hints)
	if err != nil {
		return nil, err
	}
	for i := range encoded {
		received, err := protocol.DecodeAssignment(encoded[i].Assignment)
		if err != nil {
			return nil, err
		}
		err = e.hooks.Receive(ctx, &e.members[i], generation, received.Partitions, received.UserData)
		if err != nil {
			return nil, err
		}
	}
	return hints, nil
}
