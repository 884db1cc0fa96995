package groupclient

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// heartbeat sends a ConsumerGroupHeartbeat request (KIP-848).
func (s socket) heartbeat(
	ctx context.Context, beat *wire.ConsumerHeartbeat, timeout time.Duration,
) (wire.Reply, error) {
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Version = s.Version(kmsg.ConsumerGroupHeartbeat)
	if request.Version < 0 {
		return wire.ConsumerHeartbeatReply{Code: wire.UnsupportedVersion}, nil
	}

	request.Group = beat.Group
	request.MemberID = beat.MemberID
	request.MemberEpoch = beat.Epoch
	request.InstanceID = optional(beat.InstanceID)
	if state := beat.State; state != nil {
		request.RackID = optional(state.Rack)
		request.ServerAssignor = optional(state.Assignor)
		request.RebalanceTimeoutMillis = milliseconds(state.Rebalance)

		// Send empty values instead of null. Null means "unchanged", so a
		// restarted static member would inherit its old subscription. The rack
		// and assignor cannot be cleared this way, because the broker rejects
		// empty values for them.
		request.SubscribedTopicRegex = &state.Regex
		request.SubscribedTopicNames = append([]string{}, state.Topics...)
		request.Topics = make([]kmsg.ConsumerGroupHeartbeatRequestTopic, len(state.Owned))
		for i, t := range state.Owned {
			request.Topics[i].TopicID = t.ID
			request.Topics[i].Partitions = t.Partitions
		}
	}

	resp, err := transport.Do[*kmsg.ConsumerGroupHeartbeatResponse](ctx, s.Conn, request, timeout)
	if err != nil {
		return nil, err
	}

	reply := wire.ConsumerHeartbeatReply{
		Code: wire.Code(resp.ErrorCode), Message: text(resp.ErrorMessage), Epoch: resp.MemberEpoch,
		Interval: duration(resp.HeartbeatIntervalMillis), Throttle: duration(resp.ThrottleMillis),
	}

	// A null assignment means "unchanged", whereas an empty one revokes
	// everything.
	if resp.Assignment != nil {
		list := make([]wire.TopicPartitions, len(resp.Assignment.Topics))
		for i, t := range resp.Assignment.Topics {
			list[i] = wire.TopicPartitions{ID: t.TopicID, Partitions: t.Partitions}
		}
		reply.Assignment = &list
	}
	return reply, nil
}

func (s socket) describe(ctx context.Context, r *wire.ConsumerDescribe, timeout time.Duration) (wire.Reply, error) {
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Version = s.Version(kmsg.ConsumerGroupDescribe)
	if request.Version < 0 {
		return wire.ConsumerDescribeReply{Code: wire.UnsupportedVersion}, nil
	}
	request.Groups = []string{r.Group}

	resp, err := transport.Do[*kmsg.ConsumerGroupDescribeResponse](ctx, s.Conn, request, timeout)
	if err != nil {
		return nil, err
	}
	if len(resp.Groups) != 1 {
		return nil, fmt.Errorf("broker %s described %d groups instead of one", s.Addr(), len(resp.Groups))
	}

	g := &resp.Groups[0]
	reply := wire.ConsumerDescribeReply{
		Code: wire.Code(g.ErrorCode), Throttle: duration(resp.ThrottleMillis),
		Epoch: g.Epoch, AssignmentEpoch: g.AssignmentEpoch, Bytes: len(resp.AppendTo(nil)),
	}
	for i := range g.Members {
		m := &g.Members[i]
		reply.Members = append(reply.Members, wire.DescribedMember{
			ID: m.MemberID, Epoch: m.MemberEpoch, Owned: listed(m.Assignment), Target: listed(m.TargetAssignment),
			Topics: m.SubscribedTopics, Rack: text(m.RackID), InstanceID: text(m.InstanceID),
		})
	}
	return reply, nil
}

func listed(a kmsg.Assignment) (list []wire.TopicPartitions) {
	for _, t := range a.TopicPartitions {
		list = append(list, wire.TopicPartitions{ID: t.TopicID, Partitions: t.Partitions})
	}
	return list
}

func duration(millis int32) time.Duration { return time.Duration(millis) * time.Millisecond }
