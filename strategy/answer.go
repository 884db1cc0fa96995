package strategy

import (
	"math/bits"
	"slices"
)

// Assignment builds an [Assignment] from a list of owners. owner holds a member
// index for each partition number, or a negative value for an unassigned
// partition. The caller must add unassigned partitions to Unassigned, with
// their reasons.
//
// If a member keeps exactly the partitions that it claims, the result reuses
// its Owned list. So a rebalance that moves little also copies little.
func (t *Table) Assignment(owner []int32) Assignment {
	members := t.Group.Members
	drafts, changed := t.draft(owner)
	lists, patches := t.newListWriter(owner, drafts), t.newPatcher(owner, drafts, changed)
	a := Assignment{Members: make(map[string][]TopicPartitions, len(members))}
	for m := range members {
		list, d := members[m].Owned, &drafts[m]
		if d.anew {
			if written := lists.next(d); len(written) > 0 || len(list) > 0 {
				list = written
			}
		} else if d.gains+d.losses > 0 {
			list = patches.next(d, list)
		}
		a.Members[members[m].ID] = list
	}
	return a
}

// A draft is what an answer does to one member, and how far its list is written.
type draft struct {
	gains, losses int32
	anew          bool // its list is written from scratch; otherwise its claim is patched

	change        int32 // if it is patched: the next one to enter among all members' changes
	entry, number int32 // otherwise: the next ones to write,
	topic         int32 // that of its last entry, or NoOwner,
	from          int32 // and where the numbers of that one begin
}

// draft finds what owner changes for each member. Where little changes it lists those partition numbers, and tidy claims are to be patched.
func (t *Table) draft(owner []int32) (drafts []draft, changed []int32) {
	drafts = make([]draft, len(t.tidy))
	most := len(owner) / 4
	if t.claimed {
		changed = countChanges(drafts, t.owner[:len(owner)], owner, most+1)
	}
	few := len(changed) <= most
	for m := range drafts {
		d := &drafts[m]
		d.anew = !t.claimed || !t.tidy[m] || !few && d.gains+d.losses > 0
	}
	if !few {
		return drafts, nil
	}
	return drafts, changed
}

// countChanges counts gains and losses, and returns the numbers of the first partitions whose owner changes, no more than most.
func countChanges(drafts []draft, was, now []int32, most int) (changed []int32) {
	const block = 32 // compared at once: arrays are compared as memory, slices number by number
	for from := 0; from < len(now); from += block {
		to := min(from+block, len(now))
		if to-from == block && *(*[block]int32)(now[from:]) == *(*[block]int32)(was[from:]) {
			continue
		}
		for x := differing(was[from:to], now[from:to]); x != 0; x &= x - 1 {
			i := from + bits.TrailingZeros32(x)
			if m := was[i]; m >= 0 {
				drafts[m].losses++
			}
			if m := now[i]; m >= 0 {
				drafts[m].gains++
			}
			if len(changed) == most {
				continue
			}
			if len(changed) == cap(changed) { // as many more as there will be at this rate
				changed = slices.Grow(changed, min(most-len(changed), block+len(changed)*(len(now)/to)))
			}
			changed = append(changed, int32(i))
		}
	}
	return changed
}

// differing has a bit for each of up to 32 places in which two lists differ. Which those are cannot be foreseen, so there is no branch on it.
func differing(a, b []int32) (places uint32) {
	b = b[:len(a)]
	for i := len(a) - 1; i >= 0; i-- {
		places = places<<1 | uint32(-int64(uint32(a[i]^b[i]))>>63)&1
	}
	return places
}

// eachOf calls f for every partition of the group in a list. What else the list may contain is passed over.
func (t *Table) eachOf(list []TopicPartitions, f func(i int32)) {
	at, step := int32(NoOwner), int32(1)
	for k := range list {
		n := t.names.guess(at+step, list[k].Topic)
		if n < 0 {
			continue
		}
		step, at = n-at, n
		base, count := t.base[n], t.base[n+1]-t.base[n]
		for _, p := range list[k].Partitions {
			if p >= 0 && p < count {
				f(base + p)
			}
		}
	}
}

// Owners is the inverse of [Table.Assignment]. For each partition number it
// returns the member that gets the partition in the assignment, or NoOwner. If
// a partition is assigned to several members, the last one wins; [Validate]
// reports such duplicates.
func (t *Table) Owners(a *Assignment) []int32 {
	owner := t.Unowned()
	for m := range t.Group.Members {
		t.eachOf(a.Members[t.Group.Members[m].ID], func(i int32) { owner[i] = int32(m) })
	}
	return owner
}
