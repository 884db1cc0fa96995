package groupclient

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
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
		Version: s.Version(kmsg.JoinGroup), Group: r.Group, MemberID: r.MemberID, InstanceID: optional(r.InstanceID),
		SessionTimeoutMillis: milliseconds(r.Session), RebalanceTimeoutMillis: milliseconds(r.Rebalance),
		ProtocolType: protocolType, Reason: optional(short(r.Reason)),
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
		Protocol: text(resp.Protocol), Leader: resp.LeaderID,
	}
	for _, m := range resp.Members {
		reply.Members = append(reply.Members,
			protocol.JoinMember{ID: m.MemberID, InstanceID: text(m.InstanceID), Metadata: m.ProtocolMetadata})
	}
	return reply, nil
}

// sync sends a SyncGroup request. It includes the assignor's name, so that the
// coordinator rejects the request if the group uses a different assignor.
func (s socket) sync(ctx context.Context, r *wire.Sync, timeout time.Duration) (wire.Reply, error) {
	request := &kmsg.SyncGroupRequest{
		Version: s.Version(kmsg.SyncGroup), Group: r.Group, Generation: r.Generation, MemberID: r.MemberID,
		InstanceID: optional(r.InstanceID), ProtocolType: new(protocolType), Protocol: &r.Protocol,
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
		InstanceID: optional(r.InstanceID),
	}, timeout)
	if err != nil {
		return nil, err
	}
	return wire.HeartbeatReply{Code: wire.Code(resp.ErrorCode)}, nil
}

func (s socket) leave(ctx context.Context, r *wire.Leave, timeout time.Duration) (wire.Reply, error) {
	code, err := transport.LeaveGroup(ctx, s.Conn, r.Group, kmsg.LeaveGroupRequestMember{
		MemberID: r.MemberID, InstanceID: optional(r.InstanceID), Reason: optional(short(r.Reason)),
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

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func milliseconds(d time.Duration) int32 { return int32(min(d.Milliseconds(), 1<<31-1)) }
