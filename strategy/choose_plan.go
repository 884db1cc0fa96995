package strategy

import (
	"cmp"
	"context"
	"slices"
	"unsafe"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// maxChanges is how often one partition may change hands before its function
// counts as unsettled. A limit on passes would not do: evening out a large
// group can take a hundred, in each of which a few other partitions move.
const maxChanges = 20

// maxSimulations returns how many second rounds [choices.plan] may simulate.
// With unequal subscriptions, a large group can need a thousand, each of which
// moves a few other partitions. Small groups can afford all that they need.
func maxSimulations(partitions int) int { return max(4, 8000/max(partitions, 1)) }

// choices runs the function of [Choose] on one group, and holds the owners that
// it has chosen so far. In its comments, "the function" is that one.
type choices struct {
	table   *Table
	choose  func(Choice) *Member
	problem *weighted.Problem
	indexes map[string]int32 // by member id

	units   []chosenUnit
	counts  []int     // by member
	inTopic [][]int32 // by topic and member; nil for a topic that has had no owner

	failure error          // the function's first
	failed  map[int32]bool // the units that it has failed for, by their first partition

	offered []int32   // the members offered in the current call, ascending
	members []*Member // the buffer that each Choice.Members reuses
}

// A chosenUnit is what one choice decides: a partition, or those that must stay
// together. Its Members include the draining ones.
type chosenUnit struct {
	weighted.Unit
	owner    int32
	declined bool // the function returned nil for the members that it was offered
}

func newChoices(table *Table, choose func(Choice) *Member, within Constraints) *choices {
	return &choices{
		table:   table,
		choose:  choose,
		problem: table.problem(within),
		failed:  map[int32]bool{},
		indexes: table.memberIndexes(),
	}
}

// index returns the index of a member, or of the member that m is a copy of.
// The receiver is nil if a caller built the [Choice] itself.
func (c *choices) index(m *Member) (member int32, found bool) {
	if c == nil || m == nil {
		return 0, false
	}

	// Most functions count every member for every partition, and m usually
	// points into the group's slice. Its offset there gives an index, which is
	// checked before use. BenchmarkChoose takes three times as long with only
	// the map by id, and twice as long with a map by pointer.
	members := c.table.Group.Members
	i := (uintptr(unsafe.Pointer(m)) - uintptr(unsafe.Pointer(&members[0]))) / unsafe.Sizeof(*m)
	if i < uintptr(len(members)) && &members[i] == m {
		return int32(i), true
	}

	member, found = c.indexes[m.ID]
	return member, found
}

// plan returns each partition's owner. It simulates the second cooperative
// round, in which the function may place the revoked partitions differently and
// then move others. The result includes those moves, so no third round follows,
// unless the simulations run out. Even then the function has settled on it.
func (c *choices) plan(ctx context.Context) (owner []int32, settled bool, err error) {
	owner, settled, err = c.round(ctx, c.table.Keepers())

	changes := make([]int, len(owner))
	for left := maxSimulations(len(owner)); settled && left > 0; left-- {
		kept := c.withoutWithheld(owner)
		if slices.Equal(kept, owner) {
			break // nothing is withheld, so no second round follows
		}

		var second []int32
		second, settled, err = c.round(ctx, kept)

		// If the second round moves a partition that has an owner, that takes a
		// third round. Make its result the first round's, and simulate again.
		needsThird := false
		for i := range second {
			if kept[i] != NoOwner && kept[i] != second[i] {
				changes[i]++
				needsThird = true
			}
		}
		if settled && (!needsThird || slices.Max(changes) > maxChanges) {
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
	order, unplaced := c.order()

	// Place the units that need an owner first, so that the counts include them
	// when the function considers moving the others.
	_, err = c.settle(ctx, order[:unplaced])
	if err != nil {
		return nil, false, err
	}
	settled, err = c.settle(ctx, order)
	if !settled || !c.lacksRoom() {
		return c.owners(), settled, err
	}

	// Limits may have kept a unit from getting an owner. Making room changes
	// the counts, so the function then decides on all units again.
	err = c.makeRoom(ctx)
	if err != nil {
		return nil, false, err
	}
	settled, err = c.settle(ctx, order)
	return c.owners(), settled, err
}

// start resets the units and counts. Each unit goes to its owner in keepers, if
// that member is eligible.
func (c *choices) start(keepers []int32) {
	problem := *c.problem
	problem.Owner = keepers
	problem.Capacity = nil // so that units list their draining members too
	units := problem.Units()

	c.units = make([]chosenUnit, len(units))
	c.counts = make([]int, problem.Members)
	c.inTopic = make([][]int32, len(c.table.Group.Topics))
	for k, unit := range units {
		c.units[k] = chosenUnit{Unit: unit, owner: NoOwner}
		c.set(&c.units[k], unit.Home)
	}
}

// set gives a unit to a member or to NoOwner.
func (c *choices) set(unit *chosenUnit, member int32) {
	c.count(unit, -1)
	unit.owner = member
	c.count(unit, 1)
}

// count adds change to the owner's counts, once for each partition of the unit.
func (c *choices) count(unit *chosenUnit, change int) {
	if unit.owner == NoOwner {
		return
	}
	for _, i := range unit.Partitions {
		topic, _ := c.table.Locate(int(i))
		if c.inTopic[topic] == nil {
			c.inTopic[topic] = make([]int32, len(c.counts))
		}
		c.inTopic[topic][unit.owner] += int32(change)
		c.counts[unit.owner] += change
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

// stays reports whether a member is not draining.
func (c *choices) stays(member int32) bool { return !c.table.Group.Members[member].Draining }

// needsOwner reports whether a unit has no owner, or has a draining owner
// although a member that stays is eligible.
func (c *choices) needsOwner(unit *chosenUnit) bool {
	return unit.owner == NoOwner || !c.stays(unit.owner) && slices.ContainsFunc(unit.Members, c.stays)
}

// order returns the units' indexes in the order in which to ask about them, and
// how many units need an owner. Those come first, as placing them adds no move.
// The fullest members then take turns, so that no member gives up a partition
// while another has more to spare.
func (c *choices) order() (order []int, unplaced int) {
	order = make([]int, len(c.units))
	rank := make([]int, len(c.units))
	seen := make([]int, len(c.counts))

	// A unit's rank is its owner's running partition count, and the highest
	// rank goes first. No count exceeds the group's total.
	for k := range c.units {
		unit := &c.units[k]
		order[k] = k
		if c.needsOwner(unit) {
			rank[k] = c.table.Len() + 1
			unplaced++
			continue
		}

		seen[unit.owner] += len(unit.Partitions)
		rank[k] = seen[unit.owner]
	}

	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(rank[j], rank[i]) })
	return order, unplaced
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
