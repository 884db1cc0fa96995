package simulate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/chance"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	rangeassignor "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// kafkaRangeNote says how Kafka's range assignor differs from our strategy
// range, in the latest step in which it does. It returns "" for any other
// strategy.
func kafkaRangeNote(ctx context.Context, c candidate, result *simulation.Result) string {
	ours, isRange := strategy.As[rangeassignor.Assignor](c.assignor)
	if !isRange || ours.Even {
		return ""
	}

	for i, figures := range slices.Backward(result.Steps) {
		// A step without a rebalance has no new assignment to compare.
		if figures.Rounds == 0 {
			continue
		}

		step := result.Step(i, simulation.Owners)
		kafkas, err := rangeassignor.Assignor{Even: true}.Assign(ctx, step.Group)
		if err != nil { // the group is valid, so ctx has ended, and the caller stops
			return ""
		}
		if chance.SameOwners(step.Group, &kafkas, &step.Assignment) {
			continue
		}

		members := "the " + words.Count(len(step.Group.Members), "member")
		difference := members + " other partitions"
		if theirs, own := countsOf(&kafkas), countsOf(&step.Assignment); theirs != own {
			difference = fmt.Sprintf("%s %s partitions, not %s", members, theirs, own)
		}
		switch {
		case i > 0:
			difference += fmt.Sprintf(", after step %d", i)
		case len(result.Steps) > 1:
			difference += ", at the start"
		}
		return "Kafka's range assignor is range-even, not range. It gives " + difference + "."
	}
	return ""
}

// countsOf lists the members' partition counts, or their extremes if they are many.
func countsOf(a *strategy.Assignment) string {
	const mostListed = 8

	var counts []int
	for _, id := range slices.SortedFunc(maps.Keys(a.Members), words.CompareNatural) {
		counts = append(counts, a.Count(id))
	}
	if len(counts) > mostListed {
		return span{slices.Min(counts), slices.Max(counts)}.words()
	}

	texts := make([]string, len(counts))
	for i, n := range counts {
		texts[i] = strconv.Itoa(n)
	}
	return strings.Join(texts, ", ")
}
