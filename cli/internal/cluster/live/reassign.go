package live

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// ReassignTopic is the topic to which the temporary member of [Reassign]
// subscribes. The topic need not exist.
const ReassignTopic = "assignkit-reassign"

// Reassign makes the broker compute a new assignment for a KIP-848 group. Kafka
// has no request for that, so a temporary member joins and leaves without
// receiving partitions. Reassign rejects a classic group, because the join
// would convert it to KIP-848.
func Reassign(ctx context.Context, client *connect.Client, g *Group) error {
	switch {
	case len(g.Members) == 0:
		return fmt.Errorf("group %s has no members", g.Name)
	case g.Type != Consumer:
		return fmt.Errorf("group %s is a classic group, so its leader assigns; "+
			"to rebalance it, restart a dynamic member or use 'group remove-member'", g.Name)
	}
	s := &session{ctx: ctx, client: client}
	return s.explain(s.joinAndLeave(g),
		connect.Access{Operation: "Read", Resource: connect.Group, Name: g.Name},
		connect.Access{Operation: "Describe", Resource: connect.Topic, Name: ReassignTopic})
}

func (s *session) joinAndLeave(g *Group) error {
	timeout := s.client.Config().Net.ReadTimeout
	c, err := transport.Dial(s.ctx, s.client.Config(), g.Coordinator.Addr, timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	join := kmsg.NewConsumerGroupHeartbeatRequest()
	join.Version = c.Version(kmsg.ConsumerGroupHeartbeat)
	join.Group, join.MemberID = g.Name, "assignctl-reassign-"+rand.Text()
	leave := join
	leave.MemberEpoch = -1
	join.RebalanceTimeoutMillis = 1000
	join.SubscribedTopicNames, join.Topics = []string{ReassignTopic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, request := range []kmsg.Request{&join, &leave} {
		response, err := transport.Do[*kmsg.ConsumerGroupHeartbeatResponse](s.ctx, c, request, timeout)
		if err != nil {
			return err
		}
		if response.ErrorCode != 0 {
			return fmt.Errorf("reassigning group %s: %w", g.Name, sarama.KError(response.ErrorCode))
		}
	}
	return nil
}
