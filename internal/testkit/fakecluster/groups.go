package fakecluster

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/testkit/consumergroup"
	"github.com/assignkit/assignkit/strategy"
)

// coordinatorID is the broker that coordinates all groups.
const coordinatorID = 0

// InitialRebalanceDelay is how long an empty group waits for more members. It
// is the default of group.initial.rebalance.delay.ms.
const InitialRebalanceDelay = 3 * time.Second

// groups runs the group coordinator's state machine.
type groups struct {
	machine *coordinator.Machine
	began   time.Time
	timer   *time.Timer
	lastID  uint64
	waiting map[uint64]chan wire.Reply

	consumer  *consumergroup.Group
	producers map[string]*producer // by transactional id

	committedAt map[strategy.TopicPartition]time.Time // for the one group that has offsets
}

func (c *Cluster) startCoordinator() {
	defer c.lock()()
	c.groups = groups{
		machine: coordinator.New(coordinator.Config{
			InitialDelay: InitialRebalanceDelay, AskRestartedLeader: c.options.Service == Redpanda,
			SessionMin: c.options.MinSession, KeepsTimeouts: c.options.Kafka24,
		}),
		began:       time.Now(),
		waiting:     map[uint64]chan wire.Reply{},
		producers:   map[string]*producer{},
		committedAt: map[strategy.TopicPartition]time.Time{},
		consumer:    c.newConsumerGroup(),
		timer: time.AfterFunc(time.Hour, func() {
			defer c.lock()()
			c.step(coordinator.Tick{})
		}),
	}
	c.step(coordinator.Elected{Epoch: 1})
	c.step(coordinator.Replayed{})
}

func (c *Cluster) step(in coordinator.Input) {
	g := &c.groups
	now := time.Since(g.began)
	out := g.machine.Step(now, in)
	for _, reply := range out.Replies {
		g.waiting[reply.ID] <- reply.Body
		delete(g.waiting, reply.ID)
	}
	if out.Wake != coordinator.Never && !c.closed {
		g.timer.Reset(out.Wake - now)
	}
}

// announceTopics tells the coordinator which partitions exist.
func (c *Cluster) announceTopics() {
	counts := map[string]int32{}
	for name, t := range c.state.topics {
		counts[name] = int32(len(t.partitions))
	}
	c.step(coordinator.Metadata{Partitions: counts})
}

// ask passes a request to the coordinator and waits for the reply. It releases
// the mutex only if the reply is delayed. If the connection closes first, it
// returns a zero reply that nobody receives.
func (c *Cluster) ask[R wire.Reply](conn *connection, request wire.Request) (reply R) {
	if conn.broker.id != coordinatorID {
		c.t.Errorf("%s sent %T to broker %d, which is no coordinator", conn.client.name, request, conn.broker.id)
	}
	replies := make(chan wire.Reply, 1)
	c.groups.lastID++
	c.groups.waiting[c.groups.lastID] = replies
	c.step(coordinator.Received{ID: c.groups.lastID, Request: request})
	if len(replies) > 0 {
		return (<-replies).(R)
	}
	c.unlocked(func() {
		select {
		case r := <-replies:
			reply = r.(R)
		case <-conn.closed:
		}
	})
	return reply
}

func (c *Cluster) joinGroup(conn *connection, r *kmsg.JoinGroupRequest) kmsg.Response {
	// Redpanda closes the connection on a waiting member's second JoinGroup.
	if c.options.Service == Redpanda && c.groups.machine.Joining(r.Group, r.MemberID) {
		return nil
	}

	join := wire.Join{
		Group: r.Group, MemberID: r.MemberID, InstanceID: nullable.Text(r.InstanceID), ClientID: conn.client.name,
		Session:   time.Duration(r.SessionTimeoutMillis) * time.Millisecond,
		Rebalance: time.Duration(r.RebalanceTimeoutMillis) * time.Millisecond,
	}
	for _, p := range r.Protocols {
		join.Offers = append(join.Offers, wire.Offer{Name: p.Name, Metadata: p.Metadata})
	}

	reply := c.ask[wire.JoinReply](conn, join)
	response := &kmsg.JoinGroupResponse{
		ErrorCode: int16(reply.Code), Generation: reply.Generation, ProtocolType: &r.ProtocolType,
		Protocol: &reply.Protocol, LeaderID: reply.Leader, MemberID: reply.MemberID,
	}
	for _, m := range reply.Members {
		member := kmsg.JoinGroupResponseMember{MemberID: m.ID, ProtocolMetadata: m.Metadata}
		member.InstanceID = nullable.Of(m.InstanceID)
		response.Members = append(response.Members, member)
	}
	return response
}

func (c *Cluster) syncGroup(conn *connection, r *kmsg.SyncGroupRequest) kmsg.Response {
	sync := wire.Sync{
		Group: r.Group, MemberID: r.MemberID, InstanceID: nullable.Text(r.InstanceID),
		Generation: r.Generation, Protocol: nullable.Text(r.Protocol),
	}
	for _, a := range r.GroupAssignment {
		sync.Assignments = append(sync.Assignments,
			protocol.MemberAssignment{ID: a.MemberID, Assignment: a.MemberAssignment})
	}
	reply := c.ask[wire.SyncReply](conn, sync)
	return &kmsg.SyncGroupResponse{
		ErrorCode: int16(reply.Code), ProtocolType: r.ProtocolType, Protocol: r.Protocol,
		MemberAssignment: reply.Assignment,
	}
}

func (c *Cluster) heartbeat(conn *connection, r *kmsg.HeartbeatRequest) kmsg.Response {
	reply := c.ask[wire.HeartbeatReply](conn, wire.Heartbeat{
		Group: r.Group, MemberID: r.MemberID, InstanceID: nullable.Text(r.InstanceID), Generation: r.Generation,
	})
	state, _, _ := c.groups.machine.State(r.Group)
	if c.options.Service == Redpanda && state == coordinator.Completing && reply.Code == wire.None {
		reply.Code = wire.RebalanceInProgress
	}
	return &kmsg.HeartbeatResponse{ErrorCode: int16(reply.Code)}
}

func (c *Cluster) leaveGroup(conn *connection, r *kmsg.LeaveGroupRequest) kmsg.Response {
	response := kmsg.NewPtrLeaveGroupResponse()
	for _, m := range r.Members {
		leave := wire.Leave{Group: r.Group, MemberID: m.MemberID, InstanceID: nullable.Text(m.InstanceID)}
		code := c.ask[wire.LeaveReply](conn, leave).Code
		response.Members = append(response.Members,
			kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: int16(code)})
	}
	return response
}

var stateNames = map[coordinator.State]string{
	coordinator.Empty: "Empty", coordinator.Preparing: "PreparingRebalance",
	coordinator.Completing: "CompletingRebalance", coordinator.Stable: "Stable",
}

// describeGroups returns each group's state and members.
func (c *Cluster) describeGroups(r *kmsg.DescribeGroupsRequest) kmsg.Response {
	response := kmsg.NewPtrDescribeGroupsResponse()
	for _, name := range r.Groups {
		state, _, _ := c.groups.machine.State(name)
		group := kmsg.DescribeGroupsResponseGroup{Group: name, State: stateNames[state]}
		instances := c.groups.machine.Members(name)
		for _, id := range slices.Sorted(maps.Keys(instances)) {
			member := kmsg.DescribeGroupsResponseGroupMember{MemberID: id}
			group.ProtocolType = "consumer"
			group.Protocol, member.ProtocolMetadata = c.groups.machine.Metadata(name, id)
			member.MemberAssignment = c.groups.machine.Assignment(name, id)
			member.InstanceID = nullable.Of(instances[id])
			group.Members = append(group.Members, member)
		}
		response.Groups = append(response.Groups, group)
	}
	return response
}
