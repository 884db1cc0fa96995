package topics

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// A snapshot is a decoded metadata response. A requested topic does not exist
// if it is absent from the found, denied and failed fields.
type snapshot struct {
	names       []string // the requested topics
	found       map[string]Topic
	denied      []string         // topics that the user may not see, sorted
	failed      map[string]error // per-topic errors that leave open whether the topic exists
	nodes       map[int32]string // broker addresses
	size        int              // the number of partitions in the response
	unconfirmed bool             // expected topics are missing, but no second broker has confirmed it
}

// namesAndFound returns the sorted union of the given names and the topics in
// s.found.
func (s *snapshot) namesAndFound(names []string) []string {
	return sortedSet(slices.AppendSeq(slices.Clone(names), maps.Keys(s.found)))
}

func decode(r *metadata.Response, names []string) snapshot {
	s := snapshot{names: names, found: map[string]Topic{}, failed: map[string]error{}, nodes: r.Addrs}
	s.size = r.Size
	for name, m := range r.Topics {
		switch kind := transport.KindOf(m.Err); {
		case m.Err == nil || kind == transport.Leaderless:
			if len(m.Partitions) > 0 {
				s.found[name] = Topic{describe(m, r.Racks), m.ID, m.Internal, leaders(m)}
			}
		case kind == transport.Denied:
			s.denied = append(s.denied, name)
		case kind != transport.Missing: // the error is transient, or local to this broker
			s.failed[name] = fmt.Errorf("metadata: %w", m.Err)
		}
	}
	slices.Sort(s.denied)
	return s
}

// describe converts a topic's metadata to the form that assignors receive. It
// sets racks only if the brokers report them.
func describe(m *metadata.Topic, racks map[int32]string) strategy.Topic {
	topic := strategy.Topic{Name: m.Name}
	for _, p := range m.Partitions {
		topic.Partitions = max(topic.Partitions, p.Partition+1)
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
		replicaRacks[p.Partition] = slices.Compact(list)
		if len(list) > 0 {
			topic.Racks = replicaRacks
		}
		leaderRacks[p.Partition] = racks[p.Leader]
		if leaderRacks[p.Partition] != "" {
			topic.LeaderRacks = leaderRacks
		}
	}
	return topic
}

// leaders returns the leader of each partition, or -1 where there is none.
func leaders(m *metadata.Topic) []int32 {
	var list []int32
	for _, p := range m.Partitions {
		for int(p.Partition) >= len(list) {
			list = append(list, -1)
		}
		list[p.Partition] = p.Leader
	}
	return list
}
