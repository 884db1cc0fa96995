package live

import (
	"context"
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/strategies/sticky"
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
	PerTopic         bool // it is optimal for sticky?per_topic, although the totals could be more even
	Estimated        bool // the search reached its work limit, so a better balance may exist
}

// Balance compares the current assignment with the most even loads that the
// members' subscriptions allow. Brokers do not report the parameters of sticky,
// so a group with that name is also even if it is right for per_topic.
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
	if c.Even || m.Unassigned > 0 || strings.TrimPrefix(g.Protocol, "cooperative-") != "sticky" {
		return c, nil
	}
	m, err = t.MeasureFor(context.Background(), sticky.Assignor{PerTopic: true}, &now)
	if err != nil {
		return nil, fmt.Errorf("group %q: %w", g.Name, err)
	}
	if m.Policy.Known && m.Policy.Regret == 0 {
		c.Even, c.PerTopic = true, true
		c.BestMax, c.BestMin = c.Max, c.Min
		c.Moves, c.Estimated = 0, false
	}
	return c, nil
}
