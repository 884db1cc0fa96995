package report

import (
	"testing"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// step builds a step with 8 partitions and the given metrics.
func step(rounds int, m strategy.Metrics, unassigned ...strategy.Unassigned) simulation.Step {
	m.Partitions = 8
	if m.Members == 0 {
		m.Members = 2
	}
	group := &strategy.Group{Topics: []strategy.Topic{{Name: "orders", Partitions: 8}}}
	return simulation.Step{
		Event: "event", Group: group, Rounds: rounds, Metrics: m,
		Assignment: strategy.Assignment{Unassigned: unassigned},
	}
}

func TestSummary(t *testing.T) {
	start := step(1, strategy.Metrics{Max: 4, Min: 4, Placed: 8})
	takeover := start
	takeover.Moved = make([]simulation.Move, 3)
	takeover.Metrics.Voluntary = 2
	takeover.Metrics.VoluntaryMinimum = 1
	takeover.Metrics.Forced = 1
	takeover.Metrics.Excess = 1
	limit := strategy.Unassigned{Topic: "orders", Reason: strategy.ReasonLimit}
	draining := strategy.Unassigned{Topic: "orders", Partition: 1, Reason: strategy.ReasonDraining}
	tests := []struct {
		name  string
		steps []simulation.Step
		want  string
	}{
		{"at rest", []simulation.Step{start}, "8 partitions on 2 members, skew 0, balanced"},
		{"found", []simulation.Step{takeover},
			"3 of 8 partitions move at the start (1 forced, 1 needed for balance, 1 not needed); " +
				"then skew 0, balanced"},
		{"one event", []simulation.Step{
			start,
			step(1, strategy.Metrics{Voluntary: 1, VoluntaryMinimum: 1, Placed: 2, Skew: 1}),
		},
			"1 of 8 partitions moves (needed), 2 newly placed, skew 1, balanced"},
		{"cooperative", []simulation.Step{start, step(2, strategy.Metrics{Voluntary: 2, VoluntaryMinimum: 2})},
			"2 of 8 partitions move in 2 rebalances (all needed), skew 0, balanced"},
		{"needless moves",
			[]simulation.Step{start, step(1, strategy.Metrics{Voluntary: 6, VoluntaryMinimum: 2, Excess: 4})},
			"6 of 8 partitions move (2 needed, 4 not needed), skew 0, balanced"},
		{"too few moves", []simulation.Step{start, step(1, strategy.Metrics{
			Voluntary: 1, VoluntaryMinimum: 2, Forced: 1, Skew: 2, Regret: 2, RegretRatio: 0.25})},
			"2 of 8 partitions move (1 forced, 1 voluntary, balance needs 2), skew 2, " +
				"unbalanced"},
		{"nothing moves", []simulation.Step{start, step(1, strategy.Metrics{})}, "nothing moves, skew 0, balanced"},
		{"nothing happens", []simulation.Step{
			start,
			step(0, strategy.Metrics{VoluntaryMinimum: 1}),
			step(0, strategy.Metrics{}),
		},
			"nothing moves, no rebalance, skew 0, balanced"},
		{"found, then events", []simulation.Step{
			takeover,
			step(1, strategy.Metrics{Max: 5, Min: 1, Skew: 4, Forced: 2}),
			step(2, strategy.Metrics{Max: 4, Min: 4}),
		},
			"2 moves in 3 rebalances (all forced), and 3 more at the start; " +
				"skew up to 4 on the way; in the end skew 0, balanced"},
		{"placed", []simulation.Step{
			start,
			step(1, strategy.Metrics{Placed: 4}),
			step(1, strategy.Metrics{Placed: 4, Max: 8, Min: 8}),
		},
			"8 newly placed in 2 rebalances, skew 0, balanced"},
		{"regret", []simulation.Step{start, step(1, strategy.Metrics{Skew: 2, Regret: 2, RegretRatio: 0.25})},
			"nothing moves, skew 2, unbalanced"},
		{"weights", []simulation.Step{
			start,
			step(1, strategy.Metrics{
				Voluntary: 3, VoluntaryMinimum: 2, Skew: 2, Bound: true, Regret: 2, RegretRatio: 0.25,
			}),
		},
			"3 of 8 partitions move (3 voluntary), skew 2, at most 25% from the best balance"},
		{"weights at their best", []simulation.Step{start, step(1, strategy.Metrics{Bound: true})},
			"nothing moves, skew 0, balanced"},
		{"unassigned", []simulation.Step{step(1, strategy.Metrics{Unassigned: 2}, limit, limit)},
			"2 unassigned (limit); 6 partitions on 2 members, skew 0"},
		{"unassigned for two reasons", []simulation.Step{
			step(1, strategy.Metrics{Unassigned: 3}, limit, draining, limit),
		},
			"3 unassigned (1 draining, 2 limit); 5 partitions on 2 members, skew 0"},
	}
	for _, test := range tests {
		summary := Summary{Result: &simulation.Result{Strategy: "s", Steps: test.steps}}
		got := string(summary.Append(nil, output.Terminal{}))
		if got != "s: "+test.want+"\n" {
			t.Errorf("%s:\n%swant\ns: %s", test.name, got, test.want)
		}
	}
}
