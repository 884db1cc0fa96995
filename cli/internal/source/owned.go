package source

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/strategy"
)

// The assumptions for an input without subscriptions.
const (
	readAllTopics   = "every member subscribes to all of these topics"
	readOwnedTopics = "members subscribe only to the topics in which they own partitions"
)

// JoinersReadAllTopics is the assumption for members that an event adds to a
// real group.
const JoinersReadAllTopics = "new members subscribe to all of these topics"

// inferSubscriptions applies --subscriptions owned unasked, if the group's
// strategy reproduces the present assignment only with it.
func (o *Options) inferSubscriptions(ctx context.Context, s *Case) {
	if o.Subscriptions != "" || s.Origin == nil || !s.Origin.GuessesTopics {
		return
	}
	if !judge.ByCounts(s.Origin.Protocol) || !suggestsOwnTopics(s.Scenario.Group.Members) {
		return
	}

	// Model never guesses sticky, which may give each member a whole topic.
	if _, reproduces := s.Model(ctx); reproduces || s.Origin.Protocol == "" && s.isKeptBy(ctx, "sticky") {
		return
	}

	trial := *s
	trial.Scenario.Group.Members = withOwnedTopics(s.Scenario.Group.Members)
	if _, reproduces := trial.Model(ctx); !reproduces {
		return
	}

	s.Scenario = trial.Scenario
	s.Origin.GuessesTopics = false
	s.assumed[slices.Index(s.assumed, readAllTopics)] = readOwnedTopics +
		", as only that explains the assignment (see --subscriptions)"
	s.assume(o.joinerAssumption(&s.Scenario.Group))
}

// suggestsOwnTopics reports whether a member that has partitions lacks a topic
// of which another has several. A strategy reproduces almost any table once
// each member reads only what it owns, so that alone is no evidence. Smaller
// differences can come from racks, or from an order that the input hides.
func suggestsOwnTopics(members []strategy.Member) bool {
	most := map[string]int{} // partitions on one member, by topic
	for _, member := range members {
		for _, owned := range member.Owned {
			most[owned.Topic] = max(most[owned.Topic], len(owned.Partitions))
		}
	}

	spare := 0 // topics that a further subscriber would get a part of
	for _, n := range most {
		if n > 1 {
			spare++
		}
	}

	found := false
	for _, member := range members {
		// An idle member reads some topic too, which must have nothing to spare.
		if len(member.Owned) == 0 && spare == len(most) {
			return false
		}

		lacked := spare
		for _, owned := range member.Owned {
			if most[owned.Topic] > 1 {
				lacked--
			}
		}
		found = found || len(member.Owned) > 0 && lacked > 0
	}
	return found
}

// withOwnedTopics returns copies of members that subscribe only to the topics in
// which they own partitions.
func withOwnedTopics(members []strategy.Member) []strategy.Member {
	members = slices.Clone(members)
	for i := range members {
		member := &members[i]
		member.Topics = []string{} // nil would mean all topics
		for _, owned := range member.Owned {
			member.Topics = append(member.Topics, owned.Topic)
		}
	}
	return members
}
