package simulate

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// dynamicJoinerNote says that a count adds dynamic members to a static group, or
// returns "".
func dynamicJoinerNote(s *source.Case, result *simulation.Result) string {
	isDynamic := func(m strategy.Member) bool { return m.InstanceID == "" }
	start := result.Steps[0].Group.Members
	if !s.CountsJoiners() || len(start) == 0 || slices.ContainsFunc(start, isDynamic) {
		return ""
	}

	return "The group is static, but members that join by a count are dynamic, and sort after static ones. " +
		"That can change the moves. To add static members, write --join N,instance=" + nextSeries(start) + "."
}

// nextSeries returns the series of instance IDs that new static members would
// continue, or a placeholder. If each pod has its own, as in web-0-1 and web-1-1,
// that is the series of the next pod.
func nextSeries(members []strategy.Member) string {
	const placeholder = "NAME"

	var all []string
	for _, member := range members {
		if membername.ClientOf(member.InstanceID) != member.InstanceID { // --static has taken the member's ID
			return placeholder
		}
		series, _, _ := source.CutNumber(member.InstanceID)
		all = append(all, series)
	}

	last := slices.MaxFunc(all, words.CompareNatural)
	if slices.MinFunc(all, words.CompareNatural) == last {
		return last
	}
	if pods, number, ok := source.CutNumber(last); ok {
		return fmt.Sprintf("%s-%d", pods, number+1)
	}
	return placeholder
}

// podJoinerNote says that a joining member has a name like a pod's, or returns "".
func podJoinerNote(s *source.Case, result *simulation.Result) string {
	if !s.HasPods() {
		return ""
	}

	series := map[string]bool{}
	for _, host := range result.Hosts {
		name, _, _ := source.CutNumber(host)
		series[name] = true
	}

	for _, event := range s.Scenario.Events {
		join, _ := event.(simulation.Join)
		for _, member := range join.Members {
			name, _, _ := source.CutNumber(member.ID)
			if series[name] && result.Hosts[member.ID] == "" {
				return fmt.Sprintf("%s joins as one member. To add a pod, write --join N,host=%[1]s.", member.ID)
			}
		}
	}
	return ""
}
