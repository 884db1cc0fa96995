package assignors

import (
	"cmp"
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

// fewest evens out each topic, and then the totals. The owner wins a tie.
func fewest(c strategy.Choice) *strategy.Member {
	compare := func(a, b *strategy.Member) int {
		return cmp.Or(c.CountInTopic(a)-c.CountInTopic(b), c.Count(a)-c.Count(b))
	}
	least := slices.MinFunc(c.Members, compare)
	if slices.Contains(c.Members, c.Owner) && compare(c.Owner, least) == 0 {
		return c.Owner
	}
	return least
}

// Even is judged by how even it keeps each topic.
var Even = strategy.WithBalance(strategy.Choose("even", fewest), strategy.BalancesTopics)
