package assignors

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Isolate reserves the first member for each topic's partition with most lag.
var Isolate = strategy.WithSignals(strategy.Choose("isolate", isolate), strategy.SignalLag)

func isolate(c strategy.Choice) *strategy.Member {
	topic := slices.IndexFunc(c.Group.Topics, func(t strategy.Topic) bool { return t.Name == c.Topic })
	lag := c.Group.Topics[topic].Signals[strategy.SignalLag] // empty if measuring has failed
	if len(lag) > 0 && len(c.Members) > 1 {
		if int(c.Partition) == slices.Index(lag, slices.Max(lag)) {
			return c.Members[0]
		}
		c.Members = c.Members[1:]
	}
	return slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return c.Count(a) - c.Count(b) })
}
