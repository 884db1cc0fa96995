package strategy

import (
	"context"
	"maps"
	"slices"
)

// Cooperative makes any assignor safe for cooperative rebalancing (KIP-429). If
// the wrapped assignor moves a partition that another member still owns, the
// partition is withheld for one round. The owner revokes the partition, and the
// next round assigns it. The returned assignor has the wrapped assignor's name
// with the prefix "cooperative-".
//
// [Tabulate] decides ownership. A stale ownership claim therefore has no
// effect, and a disputed partition goes to no member.
//
// A member may list a partition in [Member.Expecting]. If that partition has no
// owner, or its owner is releasing it, the wrapped assignor sees the expecting
// member as its owner. This sends the partition to the member that the previous
// round promised it to, and stops a partition from moving back while it is
// being released.
//
// If a is a [UnitProvider], each unit is withheld as a whole. If a is already
// cooperative, it is returned unchanged.
func Cooperative(a Assignor) Assignor {
	if ProtocolOf(a) == ProtocolCooperative {
		return a
	}
	return cooperative{a}
}

type cooperative struct{ inner Assignor }

func (c cooperative) Name() string       { return "cooperative-" + c.inner.Name() }
func (c cooperative) Unwrap() Assignor   { return c.inner }
func (c cooperative) Protocol() Protocol { return ProtocolCooperative }

func (c cooperative) Assign(ctx context.Context, g *Group) (Assignment, error) {
	t, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}
	will := t.promised()
	a, err := c.inner.Assign(notePromises(ctx, will != t.Group), will)
	if err != nil {
		return Assignment{}, err
	}
	provider, _ := As[UnitProvider](c.inner)
	withhold(t, &a, provider)
	return a, nil
}

// withhold takes out of a what somebody else than its new member still owns. Everything else stays as it was answered, faults
// included, which are for Validate to name.
func withhold(t *Table, a *Assignment, provider UnitProvider) {
	if !t.claimed {
		return
	}
	w := withholder{table: t, provider: provider}
	if provider != nil {
		w.noteUnits(a)
		if len(w.units) == 0 {
			w.provider = nil
		}
	}
	var members map[string][]TopicPartitions // a copy, if anything changes: the assignor may have kept its own
	for m := range t.Group.Members {
		id := t.Group.Members[m].ID
		list := a.Members[id]
		if t.keepsAll(m, list) {
			continue
		}
		if left, some := w.filter(int32(m), list); some {
			if members == nil {
				members = maps.Clone(a.Members)
			}
			members[id] = left
		}
	}
	if members == nil {
		return
	}
	a.Members = members
	if withheld := w.list(); len(a.Unassigned) == 0 {
		a.Unassigned = withheld
	} else {
		a.Unassigned = slices.Concat(a.Unassigned, withheld)
		sortUnassigned(a.Unassigned)
	}
}

// keepsAll says whether a list is a member's own claim, all of which is its own: nothing in it is held elsewhere.
func (t *Table) keepsAll(member int, list []TopicPartitions) bool {
	owned := t.Group.Members[member].Owned
	return t.tidy[member] && len(list) == len(owned) && (len(list) == 0 || &list[0] == &owned[0])
}
