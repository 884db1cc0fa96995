package source

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/strategy"
)

// MeasureRates gives a live group the signal rate, if an assignor declares it.
// If the measurement fails, the signal stays missing, as it does for a leader.
func (o *Options) MeasureRates(ctx context.Context, s *Case, assignors ...strategy.Assignor) {
	if o.client == nil || !slices.ContainsFunc(assignors, declaresRate) {
		return
	}
	rates, err := live.MeasureRates(ctx, o.client, s.Scenario.Group.Topics)
	if err != nil && ctx.Err() == nil {
		o.Say(o.IO.Name + ": measuring the signal rate failed: " + output.Clean(output.OneLine(err.Error())))
	}
	if len(rates.PerSecond) > 0 {
		s.setRates(rates)
	}
}

func declaresRate(a strategy.Assignor) bool {
	return slices.Contains(strategy.SignalsOf(a), strategy.SignalRate)
}

func (s *Case) setRates(rates live.Rates) {
	s.Origin.roughRates = rates.Rough
	for i := range s.Scenario.Group.Topics {
		t := &s.Scenario.Group.Topics[i]
		values := make([]float64, t.Partitions)
		for p := range t.Partitions {
			rate, known := rates.PerSecond[strategy.TopicPartition{Topic: t.Name, Partition: p}]
			values[p] = rate
			if !known {
				s.Origin.unknownRates++
			}
		}
		if t.Signals == nil {
			t.Signals = map[string][]float64{}
		}
		t.Signals[strategy.SignalRate] = values
	}
}
