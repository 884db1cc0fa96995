package strategytest

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// checkDeterministic expects the same assignment when Assign is called again,
// and when the group's lists are reversed or shuffled.
func checkDeterministic(c *checker) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, group := range c.groups {
		baseline, ok := c.answer(group)
		if !ok {
			continue
		}

		// A result that differs anyway says nothing about the order.
		again := c.assign(context.Background(), c.shared, group)
		if problems := unrepeatable(&baseline, again, "asked again"); len(problems) > 0 {
			c.faultAt(group, problems...)
			continue
		}

		variants := []struct {
			what  string
			group *strategy.Group
		}{
			{"with members and topics in reverse", reversed(group.Group)},
			{"with members, topics, subscriptions and claims in another order", shuffled(group.Group, random)},
		}
		for _, variant := range variants {
			reordered := testGroup{group.name + ", reordered", variant.group}
			got := c.assign(context.Background(), c.shared, reordered)
			if got.err != nil {
				c.faultAt(reordered, failure("Assign", got.err).when(variant.what).fixedBy(fixOrder))
				break
			}
			if difference := diff(&baseline, &got.answer); difference != "" {
				c.faultAt(group, problemf("%s, the assignment differs: %s", variant.what, difference).fixedBy(fixOrder))
				break
			}
		}
	}
}

func reversed(g *strategy.Group) *strategy.Group {
	r := g.Clone()
	slices.Reverse(r.Topics)
	slices.Reverse(r.Members)
	return r
}

// shuffled copies g and shuffles every list whose order has no meaning.
func shuffled(g *strategy.Group, random *rand.Rand) *strategy.Group {
	copied := g.Clone()
	shuffle(copied.Topics, random)
	shuffle(copied.Members, random)

	for i := range copied.Members {
		member := &copied.Members[i]
		shuffle(member.Topics, random)
		shuffle(member.Owned, random)
		for k := range member.Owned {
			shuffle(member.Owned[k].Partitions, random)
		}
	}

	for i := range copied.Topics {
		for p := range copied.Topics[i].Racks {
			shuffle(copied.Topics[i].Racks[p], random)
		}
	}
	return copied
}

func shuffle[T any](list []T, random *rand.Rand) {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}
