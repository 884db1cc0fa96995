// Package kafkacli reads what Kafka's tools print about consumer groups and
// topics, so that a group can be examined without a connection: from a ticket,
// or through a pipe.
//
// Each format turns its text into rows. The rows of a group's latest
// description are then merged into a [Group].
package kafkacli

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Group is what the text says about one consumer group.
type Group struct {
	Name       string   // "" if the text does not show it
	Generation int32    // the highest epoch that is shown, else [strategy.NoGeneration]: classic groups show none
	Members    []Member // in the order of the text
	// Rebalancing is true if the group was rebalancing, so its members and
	// assignment may be about to change.
	Rebalancing bool
	Topics      []Topic // by name
	// Protocol is the assignment strategy as the text names it, such as
	// "range" or "uniform". It is empty if the text does not show it.
	Protocol string
	// BrokerAssigned is true if the text shows that the group uses the
	// consumer protocol of KIP-848.
	BrokerAssigned bool
	// MembersUnknown is true if the text does not show who is in the group.
	MembersUnknown bool
	// Notes tell the user what was skipped, inferred or contradictory.
	Notes []string

	own *ownDocument
}

// ShowsSubscriptions reports whether the text says what each member reads.
func (g Group) ShowsSubscriptions() bool { return g.own != nil }

// A Member is one line of a table of members, or what the table of offsets says about one.
type Member struct {
	ID         string
	InstanceID string // "" for a dynamic member
	Host       string // as it is printed: /10.0.0.1
	ClientID   string
	Generation int32                      // its epoch, else [strategy.NoGeneration]
	Owned      []strategy.TopicPartitions // by topic and number
}

// A Topic is a topic for which the group has assigned partitions or offsets.
type Topic struct {
	Name       string
	Partitions int32 // the highest partition number shown, plus one
	// Lag has the lag of each partition, -1 where it is not known. It is nil if the text has no lags of this topic.
	Lag []int64
}

// Subscriptions says which topics the members are assumed to read.
type Subscriptions uint8

// Values of [Subscriptions].
const (
	AllTopics   Subscriptions = iota // every member reads every topic of the group
	OwnedTopics                      // every member reads the topics that it has partitions of
	ShownTopics                      // every member reads what the text says, see [Group.ShowsSubscriptions]
)

// Strategy returns the group as an assignor sees it, sharing memory with g. A
// topic's lags become its weights and its [strategy.SignalLag]; unknown lags
// count as 0. If no partition lags, there are no weights, because all
// assignments would look equally balanced.
func (g Group) Strategy(s Subscriptions) strategy.Group {
	out := strategy.Group{Name: g.Name, Generation: g.Generation + 1}
	all := make([]string, len(g.Topics))
	lags := slices.ContainsFunc(g.Topics, func(t Topic) bool {
		return slices.ContainsFunc(t.Lag, func(lag int64) bool { return lag > 0 })
	})
	for i := range g.Topics {
		t := &g.Topics[i]
		all[i] = t.Name
		topic := strategy.Topic{Name: t.Name, Partitions: t.Partitions}
		if t.Lag != nil {
			list := make([]float64, t.Partitions)
			for p, lag := range t.Lag {
				list[p] = float64(max(0, lag))
			}
			topic.Signals = map[string][]float64{strategy.SignalLag: list}
			if lags {
				topic.Weights = list
			}
		}
		out.Topics = append(out.Topics, topic)
	}
	for i := range g.Members {
		m := &g.Members[i]
		member := strategy.Member{ID: m.ID, InstanceID: m.InstanceID, Topics: all, Owned: m.Owned, Generation: m.Generation}
		if s == OwnedTopics {
			member.Topics = make([]string, len(m.Owned)) // not nil: a member without partitions reads nothing
			for k := range m.Owned {
				member.Topics[k] = m.Owned[k].Topic
			}
		}
		out.Members = append(out.Members, member)
	}
	if g.own != nil {
		g.own.complete(&out, s == ShownTopics)
	}
	return out
}

// sortOwned sorts partitions and removes duplicates.
func sortOwned(list []strategy.TopicPartition) []strategy.TopicPartitions {
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	return strategy.ByTopic(slices.Compact(list))
}
