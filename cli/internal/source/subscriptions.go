package source

import (
	"context"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/simulation"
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

// checkSubscriptions rejects a flag's topics=... that names an unknown topic.
// It also rejects topics=a,b, which would add a member called b.
func (o *Options) checkSubscriptions(s *simulation.Scenario) error {
	known := topicNames(s)
	for _, members := range o.describedMembers() {
		for i, m := range members {
			for _, topic := range m.Topics {
				if !known[topic] {
					return cmdutil.Usage("no topic %q at any step", topic)
				}
			}
			if m.Topics != nil && i+1 < len(members) && known[members[i+1].ID] && members[i+1].Topics == nil {
				return cmdutil.Usage("%q is a topic; to subscribe to it, write topics=%s+%[1]s",
					members[i+1].ID, strings.Join(m.Topics, "+"))
			}
		}
	}
	return nil
}

// describedMembers returns the members that each flag describes.
func (o *Options) describedMembers() [][]strategy.Member {
	lists := [][]strategy.Member{o.Members}
	for _, e := range o.Events {
		switch e := e.(type) {
		case simulation.Join:
			lists = append(lists, joiners(e))
		case simulation.Set:
			lists = append(lists, []strategy.Member{{Topics: e.Topics}})
		}
	}
	return lists
}

// joiners returns the named members of e, or the template of the unnamed ones.
func joiners(e simulation.Join) []strategy.Member {
	if e.Like != nil {
		return []strategy.Member{*e.Like}
	}
	return e.Members
}

// topicNames returns the topics that exist at any step.
func topicNames(s *simulation.Scenario) map[string]bool {
	names := map[string]bool{}
	add := func(topics []strategy.Topic) {
		for i := range topics {
			names[topics[i].Name] = true
		}
	}
	add(s.Group.Topics)
	for _, e := range s.Events {
		switch e := e.(type) {
		case simulation.Create:
			add(e.Topics)
		case simulation.Change:
			add(e.Topics)
		}
	}
	return names
}
