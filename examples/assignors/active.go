package assignors

import (
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Active spreads each topic's active partitions evenly, and its idle ones too.
var Active = strategy.WithSignals(sticky.Assignor{Spread: sticky.ClassFunc(activity)}, strategy.SignalActive)

func activity(topic *strategy.Topic) []float64 { return topic.Signals[strategy.SignalActive] }
