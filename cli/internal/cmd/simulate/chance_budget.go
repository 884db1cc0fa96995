package simulate

import (
	"strings"

	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Other orders get a budget of work and not of time, so that the output is the same
// on every machine. The unit is about the work of one partition in one step.
const (
	orderBudget = 200_000
	stepWork    = 250
	memberWork  = 20
	// A plugin may be slow, so it gets no more than 20 steps.
	pluginWork = orderBudget / 20

	largeGroup     = 10_000 // partitions
	maxOrders      = 720    // all orders of six members
	extremeOrders  = 2      // see [chance.Orders.Try]
	ordersWithFull = 20
)

// affordableOrders returns how many other orders to try. A large preview
// usually gets none, because even one would double its cost.
func (r *runner) affordableOrders(s *source.Case, c candidate, result *simulation.Result) int {
	_, isPlugin := strategy.As[*plugin.Assignor](c.assignor)
	linear := sortsByID(c.assignor) && len(s.Scenario.Assertions) == 0

	work := int64(0)
	for i := range result.Steps {
		m := &result.Steps[i].Metrics
		work += stepWork + int64(m.Partitions) + memberWork*int64(m.Members)
		if !linear { // solvers, rules and assertions may look at each pair
			work += int64(m.Partitions) * int64(m.Members) / 10
		}
		if isPlugin {
			work += pluginWork
		}
		if m.Partitions >= largeGroup {
			work += orderBudget
		}
	}

	limit := int(min(orderBudget/work, maxOrders))
	switch {
	case r.full:
		return max(limit, ordersWithFull)
	case limit >= extremeOrders:
		return limit
	case len(s.Scenario.Assertions) > 0:
		return extremeOrders // a verdict is worth its time
	case s.Origin != nil && s.CountsJoiners() && sortsByID(c.assignor):
		return extremeOrders // an operator is about to scale this very group
	}
	return 0
}

// sortsByID reports whether an assignor is a range or a round robin. Those are known
// to go by the order of member IDs, and by nothing else in them.
func sortsByID(a strategy.Assignor) bool {
	if _, isPlugin := strategy.As[*plugin.Assignor](a); isPlugin {
		return false
	}
	name := strings.TrimPrefix(a.Name(), "cooperative-")
	return name == "range" || name == "roundrobin"
}

// goesByOrder reports whether a strategy is known to read nothing of the member
// IDs but their order. That spares the run that would show it.
func goesByOrder(c candidate) bool {
	name, _, _ := strings.Cut(c.spec, "?")
	return name == "sticky" || sortsByID(c.assignor)
}
