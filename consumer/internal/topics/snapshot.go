package topics

import (
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A snapshot is a decoded metadata response. A requested topic that is in none
// of found, denied and failed does not exist.
type snapshot struct {
	names       []string // the requested topics
	found       map[string]Topic
	denied      []string         // topics that the user may not see, sorted
	failed      map[string]error // errors that do not say whether the topic exists
	nodes       map[int32]string // broker addresses
	unconfirmed bool             // only one broker says that expected topics are missing
}

// namesAndFound returns names together with the found topics, sorted.
func (s *snapshot) namesAndFound(names []string) []string {
	return sortedSet(slices.AppendSeq(slices.Clone(names), maps.Keys(s.found)))
}

func decode(resp *sarama.MetadataResponse, keep filter) snapshot {
	s := snapshot{found: map[string]Topic{}, failed: map[string]error{}, nodes: map[int32]string{}}
	racks := map[int32]string{}
	for _, b := range resp.Brokers {
		s.nodes[b.ID()], racks[b.ID()] = b.Addr(), b.Rack()
	}
	for _, m := range resp.Topics {
		if keep != nil && !keep(m.Name, m.IsInternal) {
			continue
		}
		switch m.Err { //nolint:exhaustive // all others are transient, or local to this broker
		case sarama.ErrNoError, sarama.ErrLeaderNotAvailable, sarama.ErrReplicaNotAvailable:
			if len(m.Partitions) > 0 {
				s.found[m.Name] = Topic{describe(m, racks), m.Uuid, m.IsInternal, leaders(m)}
			}
		case sarama.ErrUnknownTopicOrPartition, sarama.ErrInvalidTopic:
		case sarama.ErrTopicAuthorizationFailed:
			s.denied = append(s.denied, m.Name)
		default:
			s.failed[m.Name] = fmt.Errorf("metadata: %w", m.Err)
		}
	}
	slices.Sort(s.denied)
	return s
}

// describe returns a topic as assignors see it. Racks are set only if brokers
// have them.
func describe(m *sarama.TopicMetadata, racks map[int32]string) strategy.Topic {
	topic := strategy.Topic{Name: m.Name}
	for _, p := range m.Partitions {
		topic.Partitions = max(topic.Partitions, p.ID+1)
	}
	replicaRacks, leaderRacks := make([][]string, topic.Partitions), make([]string, topic.Partitions)
	for _, p := range m.Partitions {
		var list []string
		for _, replica := range p.Replicas {
			if rack := racks[replica]; rack != "" {
				list = append(list, rack)
			}
		}
		slices.Sort(list)
		if replicaRacks[p.ID] = slices.Compact(list); len(list) > 0 {
			topic.Racks = replicaRacks
		}
		if leaderRacks[p.ID] = racks[p.Leader]; leaderRacks[p.ID] != "" {
			topic.LeaderRacks = leaderRacks
		}
	}
	return topic
}

// leaders returns the leader of each partition, or -1 where there is none.
func leaders(m *sarama.TopicMetadata) []int32 {
	var list []int32
	for _, p := range m.Partitions {
		for int(p.ID) >= len(list) {
			list = append(list, -1)
		}
		list[p.ID] = p.Leader
	}
	return list
}
