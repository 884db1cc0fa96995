package consumertest

import (
	"context"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// brokerAssigns reports whether the group uses the consumer protocol.
func (c *Cluster) brokerAssigns() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cfg.GroupProtocol == consumer.GroupProtocolConsumer
}

// noteProtocol detects the group protocol from a request, for an application
// that does not use [Cluster.Prepare].
func (c *Cluster) noteProtocol(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // kfake's signature
	c.mu.Lock()
	defer c.mu.Unlock()
	if group, _ := whose(r); group == c.group && c.cfg.GroupProtocol == "" {
		c.cfg.GroupProtocol = consumer.GroupProtocolConsumer
	}
	return nil, nil, false
}

// reports checks whether a trace line has the member's current assignment.
// Under the consumer protocol, the assignment can change within an epoch.
func reports(r *trace.Rebalance, m *kfake.GroupMember) bool {
	return r.Protocol != trace.ProtocolConsumer ||
		slices.Equal(slices.SortedFunc(callbacks.Each(r.Assigned), strategy.TopicPartition.Compare), assigned(m))
}

// purpose returns the type of the classic protocol's request that does the same
// job as r.
func purpose(r kmsg.Request) Request {
	switch beat, ok := r.(*kmsg.ConsumerGroupHeartbeatRequest); {
	case !ok:
		return Request(r.Key())
	case beat.MemberEpoch == wire.JoinEpoch:
		return JoinGroup
	case beat.MemberEpoch < wire.JoinEpoch:
		return LeaveGroup
	}
	return Heartbeat
}

// raiseEpoch bumps the group epoch by adding and then removing a member without
// topics.
func (c *Cluster) raiseEpoch(t testing.TB, group string) {
	t.Helper()
	join := heartbeat(group, "consumertest", wire.JoinEpoch)
	join.SubscribedTopicNames, join.Topics = []string{}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	c.mu.Lock()
	if c.cfg.ServerAssignor != "" {
		join.ServerAssignor = new(c.cfg.ServerAssignor)
	}
	c.mu.Unlock()
	c.send(t, "starting a rebalance", join, heartbeat(group, join.MemberID, wire.LeaveEpoch))
}

// evict removes members by sending a leave heartbeat on behalf of each. The
// LeaveGroup handler of kfake supports only classic members.
func (c *Cluster) evict(t testing.TB, group string, members []kfake.GroupMember) {
	t.Helper()
	var leaves []*kmsg.ConsumerGroupHeartbeatRequest
	for _, m := range members {
		leaves = append(leaves, heartbeat(group, m.MemberID, wire.LeaveEpoch))
	}
	c.send(t, "removing members", leaves...)
}

func heartbeat(group, member string, epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group = group
	r.MemberID = member
	r.MemberEpoch = epoch
	return r
}

// send sends heartbeats to the coordinator in order. It uses franz-go, because
// Sarama lacks ConsumerGroupHeartbeat.
func (c *Cluster) send(t testing.TB, what string, requests ...*kmsg.ConsumerGroupHeartbeatRequest) {
	t.Helper()
	options := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...)}
	if c.dialer != nil {
		options = append(options, kgo.Dialer(func(_ context.Context, network, addr string) (net.Conn, error) {
			return c.dialer.Dial(network, addr)
		}))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.Patience)
	defer cancel()
	for _, r := range requests {
		response, err := r.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if err != nil {
			t.Fatalf("%s: group %s: %v", what, r.Group, err)
		}
	}
}
