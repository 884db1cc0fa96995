//go:build e2e

package uneven

import (
	"fmt"

	"github.com/assignkit/assignkit/consumer"
)

// reportedNeed returns c's estimate of how many members the group needs, or 0.
func reportedNeed(c *consumer.Consumer) float64 {
	if load := c.Stats().Load; load != nil {
		return load.MembersNeeded
	}
	return 0
}

// traceValue formats c's load statistics for the timeline. It returns nil if c
// has none.
func traceValue(c *consumer.Consumer) any {
	if l := c.Stats().Load; l != nil {
		return fmt.Sprintf("measured %.2f, slots %d, slowdown %.2f, needed %.1f",
			l.Utilisation, l.Slots, l.Slowdown, l.MembersNeeded)
	}
	return nil
}
