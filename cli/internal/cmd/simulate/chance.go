package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/chance"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// tryOrders repeats a result with other orders of the member IDs. It returns
// the spans of its figures, or nil if none varies. For failures, see
// [source.Case.Recheck].
func (r *runner) tryOrders(
	ctx context.Context, input *source.Case, tested candidate, result *simulation.Result,
	failures []simulation.Failure, out *outcomes,
) (*report.Chance, error) {
	orders := input.Orders(result)
	if !leftToChance(input, result, orders) {
		return nil, nil
	}

	limit := r.affordableOrders(input, tested, result)
	if limit == 0 {
		if sortsByID(tested.Assignor) {
			out.remark("With " + tested.Spec +
				", this preview is too large to try other orders of the IDs that a broker " +
				"makes up. --full tries some.")
		}
		return nil, nil
	}

	// Other orders are made with new IDs. They say nothing about an assignor
	// that matches or hashes the IDs.
	script := chance.NewScript(&input.Scenario, result)
	if !goesByOrder(tested) && !script.Repeats(ctx, orders, tested.Assignor) {
		out.remark("With " + tested.Spec +
			", the result depends on more than the order of member IDs, so other orders " +
			"were not tried.")
		return nil, ctx.Err()
	}

	found, err := r.measureOrders(ctx, input, tested, script, orders, limit, result, input.Recheck(result, failures))
	if err != nil || !found.Varies() {
		return nil, err
	}

	if input.Origin != nil && !input.Origin.BrokerAssigned && input.CountsJoiners() {
		out.remark("To narrow the span, give --join the client IDs of the new members.")
	}
	return found, nil
}

// leftToChance reports whether another order could change a figure or an assertion.
func leftToChance(s *source.Case, result *simulation.Result, orders chance.Orders) bool {
	fellBack := slices.ContainsFunc(result.Steps, func(step simulation.Step) bool { return step.Fallback != "" })
	switch {
	case len(orders.Free) == 0 || len(orders.Free)+len(orders.Fixed) == 1:
		return false
	case fellBack: // that is a doubt already, and each run would fail again
		return false
	}

	// Members of one count are alike until an event or an assertion picks one.
	return len(result.Steps) > 1 || len(s.Scenario.Assertions) > 0
}

// measureOrders runs up to limit orders, and adds a doubt for each assertion that
// one of them breaks.
func (r *runner) measureOrders(ctx context.Context, input *source.Case, tested candidate, script *chance.Script,
	orders chance.Orders, limit int, result *simulation.Result, recheck *source.Recheck,
) (*report.Chance, error) {
	const other = "if a broker makes up other member IDs"

	// The spans must be in the table's units, which may be partition counts.
	shown, err := r.asShown(result)
	if err != nil {
		return nil, err
	}
	found := report.NewChance(shown)

	tried, all := orders.Try(limit)
	found.All = all
	for order := range tried {
		again, err := script.Run(ctx, order, tested.plain())
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			// The preview itself has succeeded, so this is only a doubt.
			r.doubts.Add(fmt.Sprintf("%sstrategy %s fails %s: %v", source.Prefix(input.Name), tested.Spec, other, err))
			found.All = false
			break
		}

		for _, text := range recheck.On(ctx, again, other) {
			r.doubts.Add(text + ". If the real members' order is fixed, name them")
		}

		shown, err := r.asShown(again)
		if err != nil {
			return nil, err
		}

		// found may keep the result, but needs no step rebuilt.
		found.Add(&simulation.Result{Strategy: shown.Strategy, Steps: shown.Steps, Hosts: shown.Hosts})
	}
	return found, nil
}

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
	_, isPlugin := strategy.As[*plugin.Assignor](c.Assignor)
	linear := sortsByID(c.Assignor) && len(s.Scenario.Assertions) == 0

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
	case s.Origin != nil && s.CountsJoiners() && sortsByID(c.Assignor):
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
	name, _, _ := strings.Cut(c.Spec, "?")
	return name == "sticky" || sortsByID(c.Assignor)
}
