package franzbalancer

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// MemberBalancer returns a [kgo.ConsumerBalancer]. Only for that type does
// franz-go reload rack data that it has evicted from its metadata cache.
func (b *balancer) MemberBalancer(
	members []kmsg.JoinGroupResponseMember,
) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	b.skipped.Store(true) // until franz-go calls Balance
	list := make([]protocol.JoinMember, len(members))
	for i, m := range members {
		list[i] = joinMember(m.MemberID, m.InstanceID, m.ProtocolMetadata)
	}
	join := b.host.Decode(list)

	// franz-go reads subscriptions only to learn the group's topics, and whether
	// any member has a rack. So it gets one subscription that stands for all.
	// Given the originals, it would decode them a second time, and fail the whole
	// group's assignment if one were malformed.
	all := kmsg.ConsumerMemberMetadata{Version: protocol.Newest, Topics: join.Topics}
	if i := slices.IndexFunc(join.Members, func(m strategy.Member) bool { return m.Rack != "" }); i >= 0 {
		all.Rack = &join.Members[i].Rack
	}
	cb, err := kgo.NewConsumerBalancer(round{b, join},
		[]kmsg.JoinGroupResponseMember{{MemberID: "(all members)", ProtocolMetadata: all.AppendTo(nil)}})
	if err != nil {
		return nil, nil, fmt.Errorf("franzbalancer: %w", err)
	}
	return cb, cb.MemberTopics(), nil
}

func joinMember(id string, instanceID *string, metadata []byte) protocol.JoinMember {
	m := protocol.JoinMember{ID: id, Metadata: metadata}
	if instanceID != nil {
		m.InstanceID = *instanceID
	}
	return m
}

// A round is one rebalance on the leader.
type round struct {
	*balancer
	join *protocol.Join
}

func (r round) Balance(cb *kgo.ConsumerBalancer, counts map[string]int32) kgo.IntoSyncAssignment {
	// Kafka tells a restarted static leader to skip the assignment (KIP-814).
	// Redpanda asks for one although the group is stable, and then ignores it.
	r.skipped.Store(r.first.Load() && r.watches() && r.isRestart())

	info := cb.Info()
	group := r.join.Group(info.Group, info.Generation, info.LeaderID, r.topics(cb, counts))
	result, err := r.host.Lead(context.Background(), host.Request{Join: r.join, Group: group})
	var encoded []protocol.MemberAssignment
	if err == nil {
		encoded, err = r.host.Encode(result)
	}
	if err != nil {
		cb.SetError(fmt.Errorf("franzbalancer: %w", err))
		return nil
	}
	r.led.Store(result)
	if r.onReport != nil {
		r.onReport(Report{result.Group, &result.Assignment, result.Failures, result.Took})
	}
	plan := make(syncAssignment, len(encoded))
	for i, m := range encoded {
		plan[i] = kmsg.SyncGroupRequestGroupAssignment{MemberID: m.ID, MemberAssignment: m.Assignment}
	}
	return plan
}

// topics returns each topic with its partition count and racks.
func (r round) topics(cb *kgo.ConsumerBalancer, counts map[string]int32) []strategy.Topic {
	racks := map[int32]string{}
	for id, broker := range cb.Info().Brokers() {
		if broker.Rack != nil {
			racks[id] = *broker.Rack
		}
	}
	cached := cb.Info().Topics()
	topics := make([]strategy.Topic, 0, len(counts))
	for _, name := range r.join.Topics {
		t := strategy.Topic{Name: name, Partitions: counts[name]}
		if t.Partitions == 0 {
			continue // the topic does not exist
		}
		for _, p := range cached[name].Partitions {
			host.SetRacks(&t, p.Partition, p.Leader, p.Replicas, racks)
		}
		if leaders := cb.PartitionRacks()[name]; len(cached[name].Partitions) == 0 && len(leaders) > 0 {
			r.host.Logger().Warn("franz-go has evicted a topic's replicas from its cache; using the leaders' racks",
				"topic", name)
			t.LeaderRacks, t.Racks = leaders, make([][]string, len(leaders))
			for p, rack := range leaders {
				if rack != "" {
					t.Racks[p] = []string{rack}
				}
			}
		}
		topics = append(topics, t)
	}
	return topics
}

type syncAssignment []kmsg.SyncGroupRequestGroupAssignment

func (s syncAssignment) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment { return s }
