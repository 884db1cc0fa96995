package output

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// Utilisation shows a share of what a member can do, highlighted if the member
// cannot keep up.
func Utilisation(share float64) Cell {
	c := Cell{Text: fmt.Sprintf("%.0f%%", 100*share)}
	if share >= 1 {
		c.Style = Bad
	}
	return c
}

// MembersNeeded compares the members that a group needs with those that it has.
func MembersNeeded(needed float64, members int) string {
	return fmt.Sprintf("the measured load needs %.1f members at %.0f%% utilisation; the group has %d",
		needed, 100*workload.TargetUtilisation, members)
}

// TooHot names the partitions that no member can keep up with, and says what
// helps. Unless full is set, it only counts those of a long list.
func TooHot(partitions []strategy.TopicPartitions, full bool) string {
	text := Partitions("", partitions)
	if len(text) > 160 && !full {
		text = Count(strategy.Count(partitions), "partition") + " (--full lists them)"
	}
	return "TOO HOT for any member: " + text + "; " + workload.HotAdvice
}
