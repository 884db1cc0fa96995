package fakecluster

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/nullable"
)

// port is the port on which every broker listens.
const port = 9092

func (s *state) host(broker int32) string {
	host, _, _ := strings.Cut(s.addrs[broker], ":")
	return host
}

func (b *broker) metadata(view *state, r *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	response := kmsg.NewPtrMetadataResponse()
	response.ControllerID = 0
	if !b.cluster.options.NoClusterID {
		response.ClusterID = &b.cluster.id
	}
	for id := range int32(len(view.addrs)) {
		response.Brokers = append(response.Brokers,
			kmsg.MetadataResponseBroker{NodeID: id, Host: view.host(id), Port: port, Rack: new(Rack(id))})
	}
	if r.Topics == nil {
		for _, name := range slices.Sorted(maps.Keys(view.topics)) {
			response.Topics = append(response.Topics, view.describe(name))
		}
	}
	for _, asked := range r.Topics {
		name := view.name(asked.TopicID)
		if asked.TopicID == [16]byte{} {
			name = nullable.Text(asked.Topic)
		} else if name == "" {
			unknown := kmsg.NewMetadataResponseTopic()
			unknown.TopicID, unknown.ErrorCode = asked.TopicID, kerr.UnknownTopicID.Code
			response.Topics = append(response.Topics, unknown)
			continue
		}
		response.Topics = append(response.Topics, view.describe(name))
	}
	return response
}

func (s *state) describe(name string) kmsg.MetadataResponseTopic {
	described := kmsg.NewMetadataResponseTopic()
	described.Topic = &name
	t := s.topics[name]
	if t == nil {
		described.ErrorCode = kerr.UnknownTopicOrPartition.Code
		return described
	}
	described.TopicID = t.id
	for i, p := range t.partitions {
		described.Partitions = append(described.Partitions, kmsg.MetadataResponseTopicPartition{
			Partition: int32(i), Leader: p.leader, LeaderEpoch: p.epoch(), Replicas: p.replicas, ISR: p.inSync(),
		})
	}
	return described
}

func (p *partition) inSync() []int32 {
	if p.lagging != nil {
		return p.replicas[:1]
	}
	return p.replicas
}

// findCoordinator responds with the same result for every key.
func findCoordinator(r *kmsg.FindCoordinatorRequest, found kmsg.FindCoordinatorResponse) kmsg.Response {
	for _, key := range r.CoordinatorKeys {
		found.Coordinators = append(found.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
			Key: key, ErrorCode: found.ErrorCode, NodeID: found.NodeID, Host: found.Host, Port: found.Port,
		})
	}
	return &found
}
