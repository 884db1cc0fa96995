// Package kafkacli parses the output of Kafka's command-line tools about
// consumer groups and topics. A group can thus be examined without a cluster
// connection, for example from output pasted into a ticket.
//
// The parser for each format turns the input into rows. The rows of a group's
// latest description are then merged into a [Group].
package kafkacli

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Group is one consumer group, as parsed from a tool's output.
type Group struct {
	Name       string   // "" if the input does not name the group
	Generation int32    // the highest epoch in the input, or [strategy.NoGeneration], as for classic groups
	Members    []Member // in input order
	// Rebalancing is true if the group was rebalancing, so its members and
	// assignment may be about to change.
	Rebalancing bool
	Topics      []Topic // sorted by name
	// Protocol is the name of the assignment strategy, such as "range" or
	// "uniform". It is empty if the input does not include it.
	Protocol string
	// BrokerAssigned is true if the input shows that the group uses the
	// consumer protocol of KIP-848.
	BrokerAssigned bool
	// MembersUnknown is true if the input does not list the group's members.
	MembersUnknown bool
	// StaticByID is true if some instance ids were inferred from member ids,
	// which begin with the instance id in place of the client id.
	StaticByID bool
	// InstancesUnknown is true if the input has members but cannot show their
	// instance ids. Members without one are then only assumed to be dynamic.
	InstancesUnknown bool
	// Notes tell the user what was skipped, inferred or contradictory.
	Notes []string
	// PastEnd holds how many records each commit is past the log's end. That is
	// negative for a partition with lag.
	PastEnd map[strategy.TopicPartition]int64

	own       *ownDocument
	unread    []string // see DropUnread
	omitsIdle bool     // the input lists only members that own partitions, and does not count the others
}

// MayHideIdle reports whether the group may have idle members that the input
// omits. If a topic has more partitions than there are members, every usual
// assignor would have given one of them to a further member.
func (g Group) MayHideIdle() bool {
	spare := func(t Topic) bool { return int(t.Partitions) > len(g.Members) }
	return g.omitsIdle && len(g.Members) > 0 && !slices.ContainsFunc(g.Topics, spare)
}

// ShowsSubscriptions reports whether the input lists each member's subscribed
// topics.
func (g Group) ShowsSubscriptions() bool { return g.own != nil }

// A Member is one group member, as parsed from a members table or an offsets
// table.
type Member struct {
	ID         string
	InstanceID string // "" for a dynamic member
	Host       string // as the tool prints it, such as /10.0.0.1
	ClientID   string
	Generation int32                      // the member epoch, or [strategy.NoGeneration]
	Owned      []strategy.TopicPartitions // sorted by topic and partition
}

// A Topic is a topic for which the group has assigned partitions or offsets.
type Topic struct {
	Name       string
	Partitions int32 // the highest partition number shown, plus one
	// Lag holds each partition's lag, or -1 if unknown. It is nil if the input
	// has no lag for this topic.
	Lag []int64
}

// UnknownLags counts the partitions whose lag the input does not give.
func (t Topic) UnknownLags() int {
	n := int(t.Partitions)
	for _, lag := range t.Lag {
		if lag >= 0 {
			n--
		}
	}
	return n
}

// Strategy converts g to an assignor's input, which shares memory with g. A
// topic's lags become its weights and its [strategy.SignalLag]; unknown lags
// count as 0, unless all are unknown. If no partition has lag, Strategy sets no
// weights, because zero weights would make all assignments look balanced.
// Members subscribe to all topics, unless [Group.ShowsSubscriptions].
func (g Group) Strategy() strategy.Group {
	out := strategy.Group{Name: g.Name, Generation: g.Generation + 1}
	allTopics := make([]string, len(g.Topics))
	hasLag := slices.ContainsFunc(g.Topics, func(t Topic) bool {
		return slices.ContainsFunc(t.Lag, func(lag int64) bool { return lag > 0 })
	})

	// If no lag is known, lags of 0 would pass for a group that has caught up.
	measured := slices.ContainsFunc(g.Topics, func(t Topic) bool { return t.UnknownLags() < int(t.Partitions) })
	for i := range g.Topics {
		parsed := &g.Topics[i]
		allTopics[i] = parsed.Name
		topic := strategy.Topic{Name: parsed.Name, Partitions: parsed.Partitions}
		if parsed.Lag != nil && measured {
			lags := make([]float64, parsed.Partitions)
			for p, lag := range parsed.Lag {
				lags[p] = float64(max(0, lag))
			}
			topic.Signals = map[string][]float64{strategy.SignalLag: lags}
			if hasLag {
				topic.Weights = lags
			}
		}
		out.Topics = append(out.Topics, topic)
	}

	for i := range g.Members {
		parsed := &g.Members[i]
		member := strategy.Member{ID: parsed.ID, InstanceID: parsed.InstanceID, Topics: allTopics,
			Owned: parsed.Owned, Generation: parsed.Generation}
		out.Members = append(out.Members, member)
	}

	// Only assignctl's own JSON says more about the group than the tables do.
	if g.own != nil {
		g.own.complete(&out)
	}
	return out
}

// DropUnread removes the topics that have offsets but no subscriber, and returns
// their names. Kafka keeps such offsets for days after the last subscriber.
func (g *Group) DropUnread() []string {
	g.Topics = slices.DeleteFunc(g.Topics, func(t Topic) bool {
		_, unread := slices.BinarySearch(g.unread, t.Name)
		return unread
	})
	return g.unread
}

// unreadTopics returns the sorted topics without a subscriber. Unless the input
// shows subscriptions, those are the topics of which no member has or awaits a
// partition. If nothing is assigned at all, any topic may be read.
func (m *merger) unreadTopics() (names []string) {
	if m.own != nil {
		for _, t := range m.own.Topics {
			if !t.Subscribed && len(m.own.Members) > 0 {
				names = append(names, t.Topic)
			}
		}
		slices.Sort(names)
		return names
	}
	read := map[string]bool{}
	for _, member := range m.Members {
		for _, tp := range member.Owned {
			read[tp.Topic] = true
		}
	}
	for _, r := range m.rows[assignmentRows] {
		for _, tp := range r.target {
			read[tp.Topic] = true
		}
	}
	for _, t := range m.Topics {
		if len(read) > 0 && !read[t.Name] {
			names = append(names, t.Name)
		}
	}
	return names
}
