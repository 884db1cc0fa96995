package live

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/strategy"
)

// Balance says how even a group's loads are. A load is a member's partition
// count divided by its capacity. Draining members are left out.
type Balance struct {
	Members          int
	Max, Min         float64
	BestMax, BestMin float64
	Moves            int  // fewest partition moves that reach the best balance
	HasCapacities    bool // some loads are not plain partition counts
	Even             bool // the balance is already optimal
	Estimated        bool // the search reached its work limit, so a better balance may exist
}

// Balance compares the current assignment with the most even loads that the
// members' subscriptions allow.
func (g *Group) Balance() (*Balance, error) {
	group := g.Strategy()
	g.discountDeploy(group.Members)
	now := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for i := range group.Members {
		now.Members[group.Members[i].ID] = group.Members[i].Owned
	}
	for i := range group.Topics { // count partitions, whatever their lag
		group.Topics[i].Weights = nil
	}
	t, err := strategy.Tabulate(&group)
	if err != nil {
		return nil, fmt.Errorf("group %q: %w", g.Name, err)
	}
	m, err := t.Measure(&now)
	if err != nil {
		return nil, fmt.Errorf("group %q: %w", g.Name, err)
	}
	start, subscribers := t.Subscriptions()
	best, err := balance.Optimum(&balance.Problem{
		Partitions: t.Sizes(), Members: len(t.Group.Members), Capacity: t.Shares(), Start: start,
		Subscribers: subscribers, Owner: t.Keepers(),
	}, balance.Options{})
	if err != nil {
		return nil, fmt.Errorf("group %q: %w", g.Name, err)
	}
	c := &Balance{
		Max: m.Max, Min: m.Min, Moves: m.VoluntaryMinimum, Even: m.Regret == 0 && m.Unassigned == 0, Estimated: m.Bound,
	}
	for i := range t.Group.Members {
		share := t.Group.Members[i].Share()
		if share == 0 {
			continue
		}
		c.HasCapacities = c.HasCapacities || share != 1
		load := float64(best.Loads[i]) / float64(share)
		if c.Members == 0 {
			c.BestMax, c.BestMin = load, load
		}
		c.BestMax, c.BestMin = max(c.BestMax, load), min(c.BestMin, load)
		c.Members++
	}
	return c, nil
}
