package source

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// idleAssumption describes a group whose input may hide members.
const idleAssumption = "no member is idle, although this input would omit one " +
	"(import the output of --describe --members --verbose)"

// IdleDoubts returns a doubt for each assertion that holds in an assignor's result,
// but fails if the group has idle members that the input omits.
func (s *Case) IdleDoubts(ctx context.Context, a strategy.Assignor, result *simulation.Result) []string {
	const condition = "if the group has idle members (~idle-N here), which the input omits"
	if s.Origin == nil || !s.Origin.MayHideIdle || len(s.Scenario.Assertions) == 0 {
		return nil
	}

	// With more members than partitions, some are idle under any strategy. Their IDs
	// sort last, where range and round robin have their idle members.
	scenario := s.Scenario
	members := slices.Clone(scenario.Group.Members)
	wanted := min(max(result.Steps[0].Metrics.Partitions, len(members))+1, simulation.MaxMembers/2)
	for i := 1; len(members) < wanted; i++ {
		members = append(members, strategy.Member{ID: "~idle-" + strconv.Itoa(i), Generation: strategy.NoGeneration})
	}
	scenario.Group.Members = members

	crowded, err := simulation.Run(ctx, &scenario, result.Strategy, a)
	if err != nil {
		return []string{fmt.Sprintf("strategy %s could not be checked %s: %v", result.Strategy, condition, err)}
	}

	failures, _, err := simulation.Assert(ctx, result, s.Scenario.Assertions)
	if err != nil {
		return nil // checking the result itself reports that
	}
	return s.Recheck(result, failures).On(ctx, crowded, condition)
}
