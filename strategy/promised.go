package strategy

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
)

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
	return &group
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
