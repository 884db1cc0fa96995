package groupclient

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

func (s kmsgSocket) exchange(ctx context.Context, request wire.Request, timeout time.Duration) (wire.Reply, error) {
	switch r := request.(type) {
	case wire.ConsumerHeartbeat:
		return s.heartbeat(ctx, &r, timeout)
	case wire.ConsumerDescribe:
		return s.describe(ctx, &r, timeout)
	case wire.Commit:
		return s.commit(ctx, &r, timeout)
	}
	return nil, fmt.Errorf("group client: request %T", request)
}

func (s kmsgSocket) heartbeat(
	ctx context.Context, r *wire.ConsumerHeartbeat, timeout time.Duration,
) (wire.Reply, error) {
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	if request.Version = s.Version(kmsg.ConsumerGroupHeartbeat); request.Version < 0 {
		return wire.ConsumerHeartbeatReply{Code: wire.UnsupportedVersion}, nil
	}
	request.Group, request.MemberID, request.MemberEpoch = r.Group, r.MemberID, r.Epoch
	request.InstanceID = optional(r.InstanceID)
	if state := r.State; state != nil {
		request.RackID, request.ServerAssignor = optional(state.Rack), optional(state.Assignor)
		request.RebalanceTimeoutMillis = milliseconds(state.Rebalance)
		// Null means "unchanged", even from a static member's predecessor. The broker
		// refuses an empty rack or assignor, so those cannot be cleared.
		request.SubscribedTopicRegex = &state.Regex
		request.SubscribedTopicNames = append([]string{}, state.Topics...)
		request.Topics = make([]kmsg.ConsumerGroupHeartbeatRequestTopic, len(state.Owned))
		for i, t := range state.Owned {
			request.Topics[i].TopicID, request.Topics[i].Partitions = t.ID, t.Partitions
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
	if resp.Assignment != nil {
		list := make([]wire.TopicPartitions, len(resp.Assignment.Topics))
		for i, t := range resp.Assignment.Topics {
			list[i] = wire.TopicPartitions{ID: t.TopicID, Partitions: t.Partitions}
		}
		reply.Assignment = &list
	}
	return reply, nil
}

func (s kmsgSocket) describe(ctx context.Context, r *wire.ConsumerDescribe, timeout time.Duration) (wire.Reply, error) {
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	if request.Version = s.Version(kmsg.ConsumerGroupDescribe); request.Version < 0 {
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
			Topics: m.SubscribedTopics, Rack: text(m.RackID),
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

// commit returns a code for each offset, and a retriable one where the response
// has none.
func (s kmsgSocket) commit(ctx context.Context, r *wire.Commit, timeout time.Duration) (wire.Reply, error) {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Version = s.Version(kmsg.OffsetCommit)
	request.Group, request.MemberID, request.Generation = r.Group, r.MemberID, r.Generation
	request.InstanceID = optional(r.InstanceID)
	for i, o := range r.Offsets {
		if i == 0 || o.Topic != r.Offsets[i-1].Topic {
			request.Topics = append(request.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.Topic})
		}
		t := &request.Topics[len(request.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{
			Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: &r.Offsets[i].Metadata,
		})
	}
	resp, err := transport.Do[*kmsg.OffsetCommitResponse](ctx, s.Conn, request, timeout)
	if err != nil {
		return nil, err
	}
	answered := make(map[strategy.TopicPartition]wire.Code, len(r.Offsets))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			answered[strategy.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = wire.Code(p.ErrorCode)
		}
	}
	codes := make([]wire.Code, len(r.Offsets))
	for i, o := range r.Offsets {
		code, ok := answered[o.TopicPartition]
		if !ok {
			code = wire.NetworkException
		}
		codes[i] = code
	}
	return wire.CommitReply{Codes: codes}, nil
}

func duration(millis int32) time.Duration { return time.Duration(millis) * time.Millisecond }
