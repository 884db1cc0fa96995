package consumer

import (
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// read decodes a metadata response. If keep is set, the response lists all
// topics, and keep selects among them.
func read(resp *sarama.MetadataResponse, keep func(name string, internal bool) bool) (s sight) {
	racks := map[int32]string{}
	for _, b := range resp.Brokers {
		racks[b.ID()] = b.Rack()
	}
	s.found, s.odd = map[string]topic{}, map[string]error{}
	for _, m := range resp.Topics {
		if keep != nil && !keep(m.Name, m.IsInternal) {
			continue
		}
		switch m.Err { //nolint:exhaustive // all others are an error of this broker, or of the moment
		case sarama.ErrNoError, sarama.ErrLeaderNotAvailable, sarama.ErrReplicaNotAvailable:
			if len(m.Partitions) > 0 {
				s.found[m.Name] = topic{Topic: describe(m, racks), id: m.Uuid, internal: m.IsInternal, leaders: leaders(m)}
			}
		case sarama.ErrUnknownTopicOrPartition, sarama.ErrInvalidTopic:
		case sarama.ErrTopicAuthorizationFailed:
			s.refused = append(s.refused, m.Name)
		default:
			s.odd[m.Name] = fmt.Errorf("metadata: %w", m.Err)
		}
	}
	slices.Sort(s.refused)
	return s
}

// nodes has the addresses of all brokers that an answer names.
func nodes(resp *sarama.MetadataResponse) map[int32]string {
	addrs := map[int32]string{}
	for _, b := range resp.Brokers {
		addrs[b.ID()] = b.Addr()
	}
	return addrs
}

// describe makes a topic of its metadata, with the racks of its partitions' replicas and leaders where brokers have racks.
func describe(m *sarama.TopicMetadata, racks map[int32]string) strategy.Topic {
	topic := strategy.Topic{Name: m.Name}
	for _, p := range m.Partitions {
		topic.Partitions = max(topic.Partitions, p.ID+1)
	}
	byPartition, led := make([][]string, topic.Partitions), make([]string, topic.Partitions)
	some, someLed := false, false
	for _, p := range m.Partitions {
		var list []string
		for _, replica := range p.Replicas {
			if rack := racks[replica]; rack != "" {
				list = append(list, rack)
			}
		}
		slices.Sort(list)
		byPartition[p.ID] = slices.Compact(list)
		some = some || len(list) > 0
		led[p.ID] = racks[p.Leader]
		someLed = someLed || led[p.ID] != ""
	}
	if some {
		topic.Racks = byPartition
	}
	if someLed {
		topic.LeaderRacks = led
	}
	return topic
}

// leaders lists which broker leads each partition, -1 where none does.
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
