package protocols

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Costs holds the rebalance cost of each step of one result under one protocol.
type Costs struct {
	Strategy string
	Protocol protosim.Protocol
	Steps    []protosim.Cost
}

// Simulate simulates the steps of r under each protocol and returns their
// costs. If r was recorded in a trace, the assignor is nil and only classic
// protocols are simulated.
func (o *Options) Simulate(ctx context.Context, r *simulation.Result, a strategy.Assignor) ([]Costs, error) {
	ctx = guard.ForStrategy(ctx, r.Strategy)
	var all []Costs
	for _, p := range o.Protocols {
		if a == nil && !p.Classic() {
			continue
		}
		cfg := o.Config
		cfg.Protocol = p
		steps, err := protosim.Play(guard.At(ctx, "--protocol "+string(p)), cfg, r, a, o.Crash)
		if err != nil {
			return nil, fmt.Errorf("--protocol %s: %w", p, err)
		}
		all = append(all, Costs{Strategy: r.Strategy, Protocol: p, Steps: steps})
	}
	return all, nil
}

// A Cost is the JSON form of a step's cost. Times are in milliseconds.
type Cost struct {
	Protocol   protosim.Protocol `json:"protocol"`
	Rounds     int               `json:"rounds"`
	Settle     float64           `json:"settle_ms"`
	LongestGap float64           `json:"longest_gap_ms"`
	Longest    *partition        `json:"longest,omitempty"`
	Unowned    float64           `json:"unowned_ms"`
	Double     float64           `json:"double_ms"`
	Disturbed  int               `json:"disturbed"`
	Requests   int               `json:"requests"`
	GaveUp     int               `json:"gave_up"`
	Orphaned   int               `json:"orphaned"`
}

type partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// Documents returns a step's cost under each protocol, in JSON form.
func Documents(all []Costs, step int) []Cost {
	list := make([]Cost, len(all))
	for i := range all {
		list[i] = Document(all[i].Protocol, &all[i].Steps[step])
	}
	return list
}

// Document converts a cost to its JSON form.
func Document(p protosim.Protocol, c *protosim.Cost) Cost {
	out := Cost{
		Protocol: p, Rounds: c.Rounds, Settle: Milliseconds(c.Settle), LongestGap: Milliseconds(c.LongestGap),
		Unowned: Milliseconds(c.Unowned), Double: Milliseconds(c.Double),
		Disturbed: c.Disturbed, Requests: c.Requests, GaveUp: c.GaveUp, Orphaned: c.Orphaned,
	}
	if c.LongestGap > 0 {
		out.Longest = &partition{c.Longest.Topic, c.Longest.Partition}
	}
	return out
}

// Sum combines the costs of several steps. Settle and LongestGap are maxima,
// Orphaned comes from the last step, and the other numbers are totals.
func Sum(steps []protosim.Cost) protosim.Cost {
	var sum protosim.Cost
	for i := range steps {
		c := &steps[i]
		sum.Rounds += c.Rounds
		sum.Settle = max(sum.Settle, c.Settle)
		if c.LongestGap > sum.LongestGap {
			sum.LongestGap, sum.Longest = c.LongestGap, c.Longest
		}
		sum.Unowned += c.Unowned
		sum.Double += c.Double
		sum.Disturbed += c.Disturbed
		sum.Requests += c.Requests
		sum.GaveUp += c.GaveUp
		sum.Orphaned = c.Orphaned
	}
	return sum
}
