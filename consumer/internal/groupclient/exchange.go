package groupclient

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// protocolType is the protocol type of consumer groups.
const protocolType = "consumer"

// A socket is an open connection to a coordinator.
type socket struct{ *transport.Conn }

// exchange sends a request and returns the response. It fails if the broker
// sends nothing for the duration of timeout.
func (s socket) exchange(ctx context.Context, request wire.Request, timeout time.Duration) (wire.Reply, error) {
	switch r := request.(type) {
	case wire.Join:
		return s.join(ctx, &r, timeout)
	case wire.Sync:
		return s.sync(ctx, &r, timeout)
	case wire.Heartbeat:
		return s.classicHeartbeat(ctx, &r, timeout)
	case wire.Leave:
		return s.leave(ctx, &r, timeout)
	case wire.ConsumerHeartbeat:
		return s.heartbeat(ctx, &r, timeout)
	case wire.ConsumerDescribe:
		return s.describe(ctx, &r, timeout)
	case wire.Commit:
		return s.commit(ctx, &r, timeout)
	}
	return nil, fmt.Errorf("group client: request %T", request)
}

// firstStaticJoin is the first version of JoinGroup with an instance id.
const firstStaticJoin = 5

func (s socket) join(ctx context.Context, r *wire.Join, timeout time.Duration) (wire.Reply, error) {
	request := &kmsg.JoinGroupRequest{
		Version: s.Version(kmsg.JoinGroup), Group: r.Group, MemberID: r.MemberID, InstanceID: nullable.Of(r.InstanceID),
		SessionTimeoutMillis: milliseconds(r.Session), RebalanceTimeoutMillis: milliseconds(r.Rebalance),
		ProtocolType: protocolType, Reason: nullable.Of(short(r.Reason)),
	}
	if request.Version < 0 || r.InstanceID != "" && request.Version < firstStaticJoin {
		return wire.JoinReply{Code: wire.UnsupportedVersion}, nil
	}

	for _, o := range r.Offers {
		request.Protocols = append(request.Protocols, kmsg.JoinGroupRequestProtocol{Name: o.Name, Metadata: o.Metadata})
	}

	resp, err := transport.Do[*kmsg.JoinGroupResponse](ctx, s.Conn, request, timeout)
	s.CountJoin(r.Group, err != nil || resp.ErrorCode != 0)
	if err != nil {
		return nil, err
	}

	reply := wire.JoinReply{
		Code: wire.Code(resp.ErrorCode), MemberID: resp.MemberID, Generation: resp.Generation,
		Protocol: nullable.Text(resp.Protocol), Leader: resp.LeaderID,
	}
	for _, m := range resp.Members {
		reply.Members = append(reply.Members,
			protocol.JoinMember{ID: m.MemberID, InstanceID: nullable.Text(m.InstanceID), Metadata: m.ProtocolMetadata})
	}
	return reply, nil
}

// sync sends a SyncGroup request. It includes the assignor's name, so that the
// coordinator rejects the request if the group uses a different assignor.
func (s socket) sync(ctx context.Context, r *wire.Sync, timeout time.Duration) (wire.Reply, error) {
	request := &kmsg.SyncGroupRequest{
		Version: s.Version(kmsg.SyncGroup), Group: r.Group, Generation: r.Generation, MemberID: r.MemberID,
		InstanceID: nullable.Of(r.InstanceID), ProtocolType: new(protocolType), Protocol: &r.Protocol,
	}
	if r.Protocol == "" {
		request.Version = min(request.Version, 4) // later versions require the assignor's name
	}
	for _, a := range r.Assignments {
		request.GroupAssignment = append(request.GroupAssignment,
			kmsg.SyncGroupRequestGroupAssignment{MemberID: a.ID, MemberAssignment: a.Assignment})
	}

	resp, err := transport.Do[*kmsg.SyncGroupResponse](ctx, s.Conn, request, timeout)
	s.CountSync(r.Group, err != nil || resp.ErrorCode != 0)
	if err != nil {
		return nil, err
	}
	return wire.SyncReply{Code: wire.Code(resp.ErrorCode), Assignment: resp.MemberAssignment}, nil
}

func (s socket) classicHeartbeat(ctx context.Context, r *wire.Heartbeat, timeout time.Duration) (wire.Reply, error) {
	resp, err := transport.Do[*kmsg.HeartbeatResponse](ctx, s.Conn, &kmsg.HeartbeatRequest{
		Version: s.Version(kmsg.Heartbeat), Group: r.Group, Generation: r.Generation, MemberID: r.MemberID,
		InstanceID: nullable.Of(r.InstanceID),
	}, timeout)
	if err != nil {
		return nil, err
	}
	return wire.HeartbeatReply{Code: wire.Code(resp.ErrorCode)}, nil
}

func (s socket) leave(ctx context.Context, r *wire.Leave, timeout time.Duration) (wire.Reply, error) {
	code, err := transport.LeaveGroup(ctx, s.Conn, r.Group, kmsg.LeaveGroupRequestMember{
		MemberID: r.MemberID, InstanceID: nullable.Of(r.InstanceID), Reason: nullable.Of(short(r.Reason)),
	}, timeout)
	if err != nil {
		return nil, err
	}
	return wire.LeaveReply{Code: wire.Code(code)}, nil
}

// reasonSize limits the reason string of a JoinGroup or LeaveGroup request, in
// bytes. Java's client has the same limit.
const reasonSize = 255

func short(reason string) string {
	if len(reason) > reasonSize {
		reason = strings.ToValidUTF8(reason[:reasonSize], "")
	}
	return reason
}

func milliseconds(d time.Duration) int32 { return int32(min(d.Milliseconds(), 1<<31-1)) }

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
	request.InstanceID = nullable.Of(beat.InstanceID)
	if state := beat.State; state != nil {
		request.RackID = nullable.Of(state.Rack)
		request.ServerAssignor = nullable.Of(state.Assignor)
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
		Code: wire.Code(resp.ErrorCode), Message: nullable.Text(resp.ErrorMessage), Epoch: resp.MemberEpoch,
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
			Topics: m.SubscribedTopics, Rack: nullable.Text(m.RackID), InstanceID: nullable.Text(m.InstanceID),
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
