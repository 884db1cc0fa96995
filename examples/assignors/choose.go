package assignors

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Pinned gives each topic to the members whose label "topic" names it.
var Pinned = strategy.Choose("pinned", func(c strategy.Choice) *strategy.Member {
	c.Members = slices.DeleteFunc(c.Members, func(m *strategy.Member) bool { return m.Labels["topic"] != c.Topic })
	if len(c.Members) == 0 {
		return nil // the partition stays unread, and the leader reports that
	}
	return fewest(c)
})

// fewest keeps the owner, unless another member has fewer partitions.
func fewest(c strategy.Choice) *strategy.Member {
	least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return c.Count(a) - c.Count(b) })
	if slices.Contains(c.Members, c.Owner) && c.Count(c.Owner) <= c.Count(least) {
		return c.Owner
	}
	return least
}
