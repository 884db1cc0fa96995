package output

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// Utilisation formats a fraction of a member's capacity as a percentage. It
// highlights 100% and above, where the member cannot keep up.
func Utilisation(share float64) Cell {
	c := Cell{Text: fmt.Sprintf("%.0f%%", 100*share)}
	if share >= 1 {
		c.Style = Bad
	}
	return c
}

// MembersNeeded returns a sentence that compares the required number of members
// with the actual number.
func MembersNeeded(needed float64, members int) string {
	return fmt.Sprintf("the measured load needs %.1f members at %.0f%% utilisation; the group has %d",
		needed, 100*workload.TargetUtilisation, members)
}

// TooHot returns a warning, with advice, about partitions that no member can
// keep up with. A long list is replaced by a count, unless full is set.
func TooHot(partitions []strategy.TopicPartitions, full bool) string {
	text := Partitions("", partitions)
	if len(text) > 160 && !full {
		text = words.Count(strategy.Count(partitions), "partition") + " (--full lists them)"
	}
	return "TOO HOT for any member: " + text + "; " + workload.HotAdvice
}
