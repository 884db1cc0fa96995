package strategy

import (
	"cmp"
	"context"
	"slices"
	"unsafe"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// maxChanges is how often one partition may change hands before its function
// counts as unsettled. A limit on passes would not do: evening out a large group
// can take a hundred, in each of which a few other partitions move.
const maxChanges = 20

// choices runs the function of [Choose] on one group, and holds the owners that
// it has chosen so far.
type choices struct {
	table   *Table
	choose  func(Choice) *Member
	problem *weighted.Problem
	indexes map[string]int32 // by member id

	units   []chosenUnit
	counts  []int // by member
	inTopic map[topicMember]int

	offered []int32   // the members of the present choice, ascending
	members []*Member // the memory of Choice.Members
}

type topicMember struct{ topic, member int32 }

// A chosenUnit is what one choice decides: a partition, or those that must stay
// together. Its Members include the draining ones.
type chosenUnit struct {
	weighted.Unit
	owner    int32
	declined bool // the function returned nil for the members that it was offered
}

func newChoices(t *Table, choose func(Choice) *Member, within Constraints) *choices {
	c := &choices{
		table:   t,
		choose:  choose,
		problem: t.problem(within),
		indexes: make(map[string]int32, len(t.Group.Members)),
	}
	for m := range t.Group.Members {
		c.indexes[t.Group.Members[m].ID] = int32(m)
	}
	return c
}

// index finds a member or a copy of one. A [Choice] made by hand has a nil c.
func (c *choices) index(m *Member) (member int32, found bool) {
	if c == nil || m == nil {
		return 0, false
	}
	// Most functions count every member for every partition. Hashing the id
	// would take most of their time, so its address gives a guess, which is checked.
	members := c.table.Group.Members
	i := (uintptr(unsafe.Pointer(m)) - uintptr(unsafe.Pointer(&members[0]))) / unsafe.Sizeof(*m)
	if i < uintptr(len(members)) && &members[i] == m {
		return int32(i), true
	}
	member, found = c.indexes[m.ID]
	return member, found
}

// plan returns each partition's owner. It rehearses the second cooperative
// round, in which the function may place the revoked partitions differently and
// then move others. The plan takes in those moves, so no third round follows.
func (c *choices) plan(ctx context.Context) (owner []int32, settled bool, err error) {
	owner, settled, err = c.round(ctx, c.table.Keepers())
	changes := make([]int, len(owner))
	for settled {
		kept := c.withoutWithheld(owner)
		if slices.Equal(kept, owner) {
			break
		}
		var second []int32
		second, settled, err = c.round(ctx, kept)
		again := false
		for i := range second {
			if kept[i] != NoOwner && kept[i] != second[i] {
				changes[i]++
				again = true
			}
		}
		if settled && (!again || slices.Max(changes) > maxChanges) {
			break
		}
		owner = second
	}
	return owner, settled, err
}

// withoutWithheld returns the owners after the first round of [Cooperative].
func (c *choices) withoutWithheld(owner []int32) []int32 {
	var units UnitProvider = numberUnits{}
	if c.problem.Together != nil {
		units = unitsOf(c.table, Constraints(c.problem.Constraints()))
	}
	first := c.table.Assignment(owner)
	withhold(c.table, &first, units)
	return c.table.Owners(&first)
}

// round starts from the given owners, and returns those that the function
// settles on.
func (c *choices) round(ctx context.Context, keepers []int32) (owner []int32, settled bool, err error) {
	c.start(keepers)
	order, homeless := c.order()
	_, err = c.settle(ctx, order[:homeless])
	if err != nil {
		return nil, false, err
	}
	settled, err = c.settle(ctx, order)
	if !settled || !c.lacksRoom() {
		return c.owners(), settled, err
	}
	err = c.makeRoom(ctx)
	if err != nil {
		return nil, false, err
	}
	settled, err = c.settle(ctx, order)
	return c.owners(), settled, err
}

func (c *choices) start(keepers []int32) {
	p := *c.problem
	p.Owner = keepers
	p.Capacity = nil // so that units list their draining members too
	units := p.Units()
	c.units = make([]chosenUnit, len(units))
	c.counts = make([]int, p.Members)
	c.inTopic = map[topicMember]int{}
	for k, u := range units {
		c.units[k] = chosenUnit{Unit: u, owner: NoOwner}
		c.set(&c.units[k], u.Home)
	}
}

// set gives a unit to a member or to NoOwner.
func (c *choices) set(u *chosenUnit, member int32) {
	c.count(u, -1)
	u.owner = member
	c.count(u, 1)
}

func (c *choices) count(u *chosenUnit, change int) {
	if u.owner == NoOwner {
		return
	}
	for _, i := range u.Partitions {
		topic, _ := c.table.Locate(int(i))
		c.counts[u.owner] += change
		c.inTopic[topicMember{int32(topic), u.owner}] += change
	}
}

// owners returns each partition's owner.
func (c *choices) owners() []int32 {
	owner := c.table.Unowned()
	for _, u := range c.units {
		for _, i := range u.Partitions {
			owner[i] = u.owner
		}
	}
	return owner
}

func (c *choices) stays(member int32) bool { return !c.table.Group.Members[member].Draining }

// isHomeless reports whether a unit has no owner, or a draining one in whose place
// another member is eligible.
func (c *choices) isHomeless(u *chosenUnit) bool {
	return u.owner == NoOwner || !c.stays(u.owner) && slices.ContainsFunc(u.Members, c.stays)
}

// order returns the units in the order in which to ask for them. The homeless
// ones come first, as placing them adds no move. The fullest members then take
// turns, so that no member gives up a partition while another has more to spare.
func (c *choices) order() (order []int, homeless int) {
	order = make([]int, len(c.units))
	rank := make([]int, len(c.units))
	seen := make([]int, len(c.counts))
	for k := range c.units {
		u := &c.units[k]
		order[k] = k
		if c.isHomeless(u) {
			rank[k] = c.table.Len() + 1
			homeless++
			continue
		}
		seen[u.owner] += len(u.Partitions)
		rank[k] = seen[u.owner]
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(rank[j], rank[i]) })
	return order, homeless
}

// settle asks about the units in passes, until one changes nothing. It reports
// false if a unit keeps changing hands.
func (c *choices) settle(ctx context.Context, units []int) (bool, error) {
	changes := make([]int, len(c.units))
	for {
		changed := false
		for _, k := range units {
			before := c.units[k].owner
			err := c.decide(ctx, &c.units[k])
			if err != nil {
				return false, err
			}
			if c.units[k].owner != before {
				changes[k]++
				changed = true
			}
		}
		if !changed || slices.Max(changes) > maxChanges {
			return !changed, nil
		}
	}
}
