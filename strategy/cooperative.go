package strategy

import (
	"context"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/call"
)

// Cooperative makes any assignor safe for cooperative rebalancing (KIP-429). If
// the wrapped assignor moves a partition that another member still owns, the
// partition is withheld for one round. The owner revokes the partition, and the
// next round assigns it. The returned assignor has the wrapped assignor's name
// with the prefix "cooperative-".
//
// [Tabulate] decides ownership. A stale ownership claim therefore has no
// effect. If two members' claims on a partition tie, neither member gets it in
// this round.
//
// A member lists in [Member.Expecting] the partitions that an earlier round
// chose for it. If such a partition has no owner, or its owner is releasing it,
// the wrapped assignor sees the expecting member as the owner. As a result, the
// partition goes to the chosen member, and does not move back while it is being
// released.
//
// Partitions that must move together are withheld together. By default, those
// are the partitions of one number that go to one member; see [UnitsOf].
//
// An assignor whose own Protocol method returns [ProtocolCooperative] is
// returned unchanged, and so is nil. A [Wrapper] that inherits that protocol,
// as from [Choose], keeps its name. If its result is invalid, as after changing
// an owner, it runs again: the assignor inside then withholds nothing, and
// Cooperative withholds afterwards.
//
// # Later rounds
//
// Assign runs in both rounds of a move. With hand-over, [Table.Keeper] already
// names the new owner in the second.
//
// If Assign chooses other moves in the second round although its inputs are
// unchanged, the leader warns and completes the first round's assignment.
// It does not warn if Assign repeats that assignment for the first round's
// group, and would keep it once it is complete. Changed user data does not
// count as a changed input. The different result does apply in these cases:
//
//   - A member has called the consumer's Rejoin.
//   - A failed assignor has recovered.
//   - The earlier result breaks the constraints.
//   - It keeps all earlier moves, and either assigns more partitions or is
//     confirmed by a second call.
//
// To decide whether to warn, the leader may call Assign twice more. During a
// rolling deploy it does not repeat the first round, and may not warn.
func Cooperative(a Assignor) Assignor {
	if a == nil {
		return nil
	}
	if ProtocolOf(a) != ProtocolCooperative {
		return cooperative{a}
	}
	if _, declares := a.(Protocoler); declares {
		return a
	}
	return cooperativeWrapper{declaration{a}}
}

const cooperativePrefix = "cooperative-"

type cooperative struct{ inner Assignor }

func (c cooperative) Name() string       { return cooperativePrefix + c.inner.Name() }
func (c cooperative) Unwrap() Assignor   { return c.inner }
func (c cooperative) Protocol() Protocol { return ProtocolCooperative }

func (cooperative) HostTraits() call.Traits { return call.Traits{AddsCooperation: true} }

func (c cooperative) Assign(ctx context.Context, group *Group) (Assignment, error) {
	table, err := Tabulate(group)
	if err != nil {
		return Assignment{}, err
	}

	// The inner assignor sees the owners that an earlier round chose.
	promised := table.promised()
	inner := notePromises(withholdingLater(ctx, false), promised != table.Group)
	assignment, err := c.inner.Assign(inner, promised)
	if err != nil {
		return Assignment{}, err
	}
	if withholdsLater(ctx) {
		return assignment, nil
	}

	provider, err := UnitsOf(ctx, c.inner, promised)
	if err != nil {
		return Assignment{}, err
	}

	// Withholding goes by the real owners, which must revoke first.
	withhold(table, &assignment, provider)
	return assignment, nil
}

// withhold moves partitions that another member still owns to
// assignment.Unassigned. It leaves the assignor's mistakes in place, so that
// Validate can report them.
func withhold(table *Table, assignment *Assignment, provider UnitProvider) {
	if !table.claimed {
		return
	}

	// Units matter only for an unowned partition. Any other either stays with
	// its owner or is withheld anyway.
	w := withholder{table: table, provider: provider}
	if provider != nil && slices.Contains(table.owner, NoOwner) {
		w.findWithheldUnits(assignment)
	}
	if len(w.units) == 0 {
		w.provider = nil
	}

	// The assignor may retain its map, so copy it before the first change.
	var members map[string][]TopicPartitions
	for m := range table.Group.Members {
		id := table.Group.Members[m].ID
		list := assignment.Members[id]
		if table.keepsAll(m, list) {
			continue
		}
		left, changed := w.filter(int32(m), list)
		if changed {
			if members == nil {
				members = maps.Clone(assignment.Members)
			}
			members[id] = left
		}
	}
	if members == nil {
		return
	}

	assignment.Members = members
	withheld := w.list()
	if len(assignment.Unassigned) == 0 {
		assignment.Unassigned = withheld
	} else {
		assignment.Unassigned = slices.Concat(assignment.Unassigned, withheld)
		sortUnassigned(assignment.Unassigned)
	}
}

// keepsAll reports whether list is the same slice as the member's Owned, and
// all of the member's ownership claims are valid. No partition in such a list
// needs to be withheld. Checking each partition instead makes sticky's
// BenchmarkGrid well over a fifth slower.
func (t *Table) keepsAll(member int, list []TopicPartitions) bool {
	return t.tidy[member] && alias.Same(list, t.Group.Members[member].Owned)
}

// notePromises tells the built-in assignors that [Cooperative] calls them.
func notePromises(ctx context.Context, some bool) context.Context {
	return call.With(ctx, func(c *call.Call) { c.Cooperative, c.Promises = true, c.Promises || some })
}

// promised returns a copy of the group in which members already own the
// partitions that an earlier round chose for them. If there are no such
// partitions, it returns t.Group.
func (t *Table) promised() *Group {
	expects := t.expectations()
	if len(expects) == 0 {
		return t.Group
	}

	owner := slices.Clone(t.owner)
	for i, m := range expects {
		owner[i] = m
	}
	promised := t.Assignment(owner).Members

	group := *t.Group
	group.Members = slices.Clone(group.Members)
	for m := range group.Members {
		member := &group.Members[m]
		// These claims never conflict, so generations do not matter.
		member.Owned = promised[member.ID]
		member.Releasing = nil
		member.Expecting = nil
	}

	// The inner assignor and UnitsOf both need the copy's table.
	table, err := t.Retabulate(&group)
	if err != nil {
		return &group // unreachable, as no claim makes a group invalid
	}
	return table.Group
}

// expectations maps partition numbers to the members that list them in
// [Member.Expecting]. It includes a partition only if a single non-draining
// member expects it, and that member subscribes to the topic. The partition
// must be unowned, or its owner must be releasing it.
func (t *Table) expectations() map[int32]int32 {
	// A partition that is expected twice is marked here, and dropped below.
	var expects map[int32]int32
	for m := range t.Group.Members {
		if t.Group.Members[m].Draining || len(t.Group.Members[m].Expecting) == 0 {
			continue
		}
		t.eachPartition(t.Group.Members[m].Expecting, func(i int32) {
			if expects == nil {
				expects = map[int32]int32{}
			}
			if _, twice := expects[i]; twice {
				expects[i] = Disputed
				return
			}
			expects[i] = int32(m)
		})
	}
	if len(expects) == 0 {
		return nil
	}

	releasing := map[int32]bool{} // partitions that their owner is releasing
	for m := range t.Group.Members {
		t.eachPartition(t.Group.Members[m].Releasing, func(i int32) {
			if t.Owner(int(i)) == m {
				releasing[i] = true
			}
		})
	}

	// A promise never takes a partition from a member that still wants it.
	for i, member := range expects {
		topic, _ := t.Locate(int(i))
		owner := t.Owner(int(i))
		if member < 0 || !t.Subscribed(int(member), topic) || owner == Disputed || owner >= 0 && !releasing[i] {
			delete(expects, i)
		}
	}
	return expects
}

// A cooperativeWrapper makes a wrapper safe that changes the result of a
// cooperative assignor.
type cooperativeWrapper struct{ declaration }

func (cooperativeWrapper) Protocol() Protocol { return ProtocolCooperative }

// Assign calls the wrapper once, and a second time if the result is invalid.
//
// In the first call, the cooperative assignor inside withholds as usual. The
// wrapper may depend on seeing the withheld partitions, so Assign returns a
// valid result unchanged. But a wrapper that changes owners may give a
// partition to a new member while the old member still owns it. A wrapper that
// rebuilds the assignment may also drop the withheld partitions, so the first
// result cannot be repaired. The second call therefore tells the assignor
// inside to withhold nothing, and Assign withholds from the complete result.
func (w cooperativeWrapper) Assign(ctx context.Context, group *Group) (Assignment, error) {
	table, err := Tabulate(group)
	if err != nil {
		return Assignment{}, err
	}

	assignment, err := w.Assignor.Assign(ctx, group)
	if err != nil || withholdsLater(ctx) || table.Validate(&assignment, ProtocolCooperative) == nil {
		return assignment, err
	}

	assignment, err = w.Assignor.Assign(withholdingLater(ctx, true), group)
	if err != nil {
		return Assignment{}, err
	}
	provider, err := UnitsOf(ctx, w.Assignor, group)
	if err != nil {
		return Assignment{}, err
	}
	withhold(table, &assignment, provider)
	return assignment, nil
}

// withholdingLater returns a context that says whether the caller of a
// cooperative assignor withholds in its place.
func withholdingLater(ctx context.Context, later bool) context.Context {
	if withholdsLater(ctx) == later {
		return ctx
	}
	return call.With(ctx, func(c *call.Call) { c.WithholdsLater = later })
}

func withholdsLater(ctx context.Context) bool { return call.From(ctx).WithholdsLater }
