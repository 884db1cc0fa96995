package group

import (
	"fmt"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// balanceText describes how evenly a group's partitions are spread. It returns
// "" if there are no members to compare.
func balanceText(c *live.Balance, protocol string) string {
	if c.Members == 0 {
		return ""
	}
	text := "loads " + loads(c.Max, c.Min)
	switch {
	case !judge.ByCounts(protocol):
		return text + "; " + judge.NotByCounts(output.Clean(protocol))
	case c.PerTopic:
		return text + ", balanced per topic"
	case c.Even:
		return text + ", balanced"
	case c.Moves == 0: // only unowned partitions need assigning
		return text + fmt.Sprintf("; %s once every partition is consumed", loads(c.BestMax, c.BestMin))
	}
	text += fmt.Sprintf("; %s is possible with %s", loads(c.BestMax, c.BestMin), words.Count(c.Moves, "move"))
	if c.Estimated {
		text += ", or close to it"
	}
	return text
}

func loads(most, least float64) string { return output.Number(least) + ".." + output.Number(most) }
