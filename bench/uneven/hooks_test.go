package uneven

import "github.com/assignkit/assignkit/consumer"

// reportedNeed returns the members that c says the group needs, or 0.
func reportedNeed(c *consumer.Consumer) float64 { return 0 }

// traceValue returns what the timeline prints for c, or nil.
func traceValue(c *consumer.Consumer) any { return nil }
