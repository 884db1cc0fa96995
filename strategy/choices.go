package strategy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"unsafe"
)

// maxPasses limits each of the loops that wait for a function to settle.
const maxPasses = 10

// choices runs the function of [Choose] on one group, and holds the owners that
// it has chosen so far.
type choices struct {
	table   *Table
	choose  func(Choice) *Member
	readers [][]int32        // by topic
	indexes map[string]int32 // by member id
	owner   []int32          // by partition number; a reader or NoOwner
	counts  []int            // by member
	offered []*Member        // the memory of Choice.Members
}

// newChoices starts from the present owners that may keep their partitions.
func newChoices(t *Table, choose func(Choice) *Member) *choices {
	c := &choices{
		table:   t,
		choose:  choose,
		readers: make([][]int32, len(t.Group.Topics)),
		indexes: make(map[string]int32, len(t.Group.Members)),
		owner:   t.Unowned(),
		counts:  make([]int, len(t.Group.Members)),
	}
	for m := range t.Group.Members {
		c.indexes[t.Group.Members[m].ID] = int32(m)
	}
	for topic := range c.readers {
		c.readers[topic] = t.Readers(topic)
		for i := t.Base(topic); i < t.Base(topic+1); i++ {
			keeper := int32(t.Keeper(i))
			if c.reads(keeper, topic) {
				c.set(i, keeper)
			}
		}
	}
	return c
}

// count implements [Choice.Count]. Functions call it for each pair of member and
// partition, so it finds a member by its address where it can.
func (c *choices) count(m *Member) int {
	if c == nil || m == nil {
		return 0
	}
	members := c.table.Group.Members
	at := (uintptr(unsafe.Pointer(m)) - uintptr(unsafe.Pointer(unsafe.SliceData(members)))) / unsafe.Sizeof(*m)
	if at < uintptr(len(members)) && &members[at] == m {
		return c.counts[at]
	}
	index, found := c.indexes[m.ID] // a copy of a member
	if !found {
		return 0
	}
	return c.counts[index]
}

func (c *choices) reads(member int32, topic int) bool {
	_, found := slices.BinarySearch(c.readers[topic], member)
	return found
}

// set gives partition number i to a member or to NoOwner.
func (c *choices) set(i int, member int32) {
	if c.owner[i] != NoOwner {
		c.counts[c.owner[i]]--
	}
	c.owner[i] = member
	if member != NoOwner {
		c.counts[member]++
	}
}

// order returns the partition numbers in the order in which to ask for them.
// Unowned partitions come first, as placing them moves nothing. The fullest
// members then take turns, so that no member gives up a partition while another
// has more to spare.
func (c *choices) order() []int {
	order := make([]int, len(c.owner))
	rank := make([]int, len(c.owner))
	seen := make([]int, len(c.counts))
	for i, member := range c.owner {
		order[i] = i
		rank[i] = len(c.owner) + 1
		if member != NoOwner {
			seen[member]++
			rank[i] = seen[member]
		}
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(rank[j], rank[i]) })
	return order
}

// plan returns each partition's owner. It rehearses the second cooperative
// round, in which the function may place the revoked partitions differently and
// then move others. The plan takes in those moves, so no third round follows.
func (c *choices) plan(ctx context.Context) (owner []int32, settled bool, err error) {
	settled, err = c.settle(ctx)
	for pass := 0; settled && pass < maxPasses; pass++ {
		owner = slices.Clone(c.owner)
		revoked := c.revokeMoved()
		if revoked == 0 {
			return owner, true, nil
		}
		kept := slices.Clone(c.owner)
		settled, err = c.settle(ctx)
		if settled && slices.EqualFunc(kept, c.owner, func(was, is int32) bool { return was == NoOwner || was == is }) {
			return owner, true, nil
		}
	}
	return c.owner, false, err
}

// revokeMoved removes the owners of the partitions that [Cooperative] would
// withhold, and counts them.
func (c *choices) revokeMoved() (revoked int) {
	first := c.table.Assignment(c.owner)
	withhold(c.table, &first, numberUnits{})
	for i, member := range c.table.Owners(&first) {
		if member != c.owner[i] {
			c.set(i, NoOwner)
			revoked++
		}
	}
	return revoked
}

// settle places the unowned partitions, and then decides all of them.
func (c *choices) settle(ctx context.Context) (settled bool, err error) {
	order := c.order()
	unowned := slices.IndexFunc(order, func(i int) bool { return c.owner[i] != NoOwner })
	if unowned > 0 {
		_, err = c.repeat(ctx, order[:unowned])
	}
	if err != nil {
		return false, err
	}
	return c.repeat(ctx, order)
}

// repeat makes passes until one changes nothing, and reports whether one did so
// in time.
func (c *choices) repeat(ctx context.Context, partitions []int) (bool, error) {
	for range maxPasses {
		changed, err := c.pass(ctx, partitions)
		if err != nil || !changed {
			return err == nil, err
		}
	}
	return false, nil
}

// pass asks about each partition once, and reports whether an owner changed.
func (c *choices) pass(ctx context.Context, partitions []int) (changed bool, err error) {
	for _, i := range partitions {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		before := c.owner[i]
		err = c.ask(i)
		if err != nil {
			return false, err
		}
		changed = changed || c.owner[i] != before
	}
	return changed, nil
}

// ask has the function choose the owner of partition number i.
func (c *choices) ask(i int) error {
	g := c.table.Group
	topic, partition := c.table.Locate(i)
	if len(c.readers[topic]) == 0 {
		return nil
	}
	c.offered = c.offered[:0]
	for _, m := range c.readers[topic] {
		c.offered = append(c.offered, &g.Members[m])
	}
	choice := Choice{Topic: g.Topics[topic].Name, Partition: partition, Members: c.offered, Group: g, choices: c}
	if len(g.Topics[topic].Racks) > 0 {
		choice.Racks = g.Topics[topic].Racks[partition]
	}
	if c.owner[i] != NoOwner {
		choice.Owner = &g.Members[c.owner[i]]
	}
	c.set(i, NoOwner) // Count leaves this partition out
	chosen := c.choose(choice)
	if chosen == nil {
		return nil
	}
	member, found := c.indexes[chosen.ID]
	if !found || !c.reads(member, topic) {
		return fmt.Errorf("for %s:%d, the function chose member %q, which %s; return one of Choice.Members, or nil",
			choice.Topic, partition, chosen.ID, c.whyNot(chosen.ID, topic))
	}
	c.set(i, member)
	return nil
}

// whyNot says why a member is not among a topic's readers.
func (c *choices) whyNot(id string, topic int) string {
	member, found := c.indexes[id]
	switch {
	case !found:
		return "is not in the group"
	case !c.table.Subscribed(int(member), topic):
		return "does not subscribe to that topic"
	}
	return "is draining"
}
