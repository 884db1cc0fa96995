package simulate

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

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
