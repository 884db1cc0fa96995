package source

import (
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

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
