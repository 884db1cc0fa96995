package strategytest

import "strings"

// traits is a set of the ways in which a group differs from alike members on
// alike partitions. Most generated groups have one, so that a note can name it.
type traits uint8

const (
	withRacks traits = 1 << iota
	withSubscriptions
	withCapacities
	withWeights
	withStaticMembers
	withOddities // some of each but withSubscriptions, and labels, signals, draining members and invalid claims
	withLike
)

var traitNames = []string{
	"racks", "unequal subscriptions", "capacities", "weights", "static members", "mixed metadata", "Options.Like",
}

func (t traits) String() string {
	var names []string
	for bit, name := range traitNames {
		if t&(1<<bit) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " and ")
}

// covers reports whether a group with these traits may have all the others.
func (t traits) covers(others traits) bool {
	if t&withOddities != 0 {
		t |= withRacks | withCapacities | withWeights | withStaticMembers
	}
	return others&^t == 0
}
