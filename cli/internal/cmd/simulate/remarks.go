package simulate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/chance"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	rangeassignor "github.com/assignkit/assignkit/strategies/range"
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

// kafkaRangeNote says how Kafka's range assignor differs from our strategy
// range, in the latest step in which it does. It returns "" for any other
// strategy.
func kafkaRangeNote(ctx context.Context, c candidate, result *simulation.Result) string {
	ours, isRange := strategy.As[rangeassignor.Assignor](c.Assignor)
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

// subscriptionNote says if the moves at the start rest on the assumption that
// every member reads every topic. Otherwise it returns "".
func subscriptionNote(s *source.Case, results []*simulation.Result) string {
	if s.Origin == nil || !s.Origin.GuessesTopics || !slices.ContainsFunc(results, startsWithNewTopic) {
		return ""
	}
	return "The moves at the start assume that every member reads every topic, also those in which it owns nothing. " +
		"If members read different topics, add --subscriptions owned."
}

// startsWithNewTopic reports whether the start gives a member that has
// partitions one of another topic. An idle member shows nothing of its
// subscription either way.
func startsWithNewTopic(result *simulation.Result) bool {
	start := &result.Steps[0]
	owned := map[string][]strategy.TopicPartitions{}
	for _, member := range start.Group.Members {
		owned[member.ID] = member.Owned
	}

	return slices.ContainsFunc(start.Moved, func(move simulation.Move) bool {
		isMoved := func(tp strategy.TopicPartitions) bool { return tp.Topic == move.Topic }
		return len(owned[move.To]) > 0 && !slices.ContainsFunc(owned[move.To], isMoved)
	})
}
