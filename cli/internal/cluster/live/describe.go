package live

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Kafka's names for the states of classic and KIP-848 groups.
const (
	stateDead      = "Dead"
	statePreparing = "PreparingRebalance"
	stateAwaiting  = "CompletingRebalance"
	stateAssigning = "Assigning"
	stateReconcile = "Reconciling"
)

// moving reports whether a group in this state is rebalancing.
func moving(state string) bool {
	return slices.Contains([]string{statePreparing, stateAwaiting, stateAssigning, stateReconcile}, state)
}

func describeGroup(name string) connect.Access {
	return connect.Access{Operation: "Describe", Resource: connect.Group, Name: name}
}

// describe requests the members and assignments of a coordinator's groups. The
// result for a group that does not exist has neither a group nor an error. Use
// [notReady] to recognize errors from a coordinator that is not ready.
func (s *session) describe(coordinator Broker, names []string) []Result {
	results, open := make([]Result, len(names)), map[string]*Result{}
	for i, name := range names {
		results[i].Name, open[name] = name, &results[i]
	}
	var err error
	if s.version().IsAtLeast(sarama.V3_7_0_0) {
		err = s.describeConsumer(coordinator, open)
	}
	if err == nil && len(open) > 0 {
		err = s.describeClassic(coordinator, open)
	}
	for _, r := range open {
		r.Err = err
	}
	return results
}

// describeConsumer fills in the results for KIP-848 groups, and removes them
// from the map of pending results.
func (s *session) describeConsumer(coordinator Broker, pending map[string]*Result) error {
	resp, err := s.askConsumer(coordinator, slices.Sorted(maps.Keys(pending)))
	if errors.Is(err, sarama.ErrUnsupportedVersion) {
		// All groups stay pending, so the caller tries DescribeGroups.
		return nil
	}
	if err != nil {
		return err
	}

	for i := range resp.Groups {
		// The broker reports a classic group as not found. It stays pending for
		// DescribeGroups.
		described := &resp.Groups[i]
		result := pending[described.GroupID]
		if result == nil || described.ErrorCode == sarama.ErrUnsupportedVersion ||
			described.ErrorCode == sarama.ErrGroupIDNotFound {
			continue
		}

		delete(pending, result.Name)
		if described.ErrorCode != sarama.ErrNoError {
			result.Err = described.ErrorCode
			continue
		}

		group := &Group{
			Name: result.Name, Coordinator: coordinator, Type: Consumer, ProtocolType: "consumer",
			State: described.GroupState, Protocol: described.AssignorName, Epoch: described.AssignmentEpoch,
		}
		for i := range described.Members {
			group.Members = append(group.Members, consumerMember(&described.Members[i]))
		}
		slices.SortFunc(group.Members, compareMembers)
		result.Group = group
	}
	return nil
}

func consumerMember(d *sarama.ConsumerGroupMemberDescription) Member {
	m := Member{
		ID: d.MemberID, InstanceID: text(d.InstanceID), ClientID: d.ClientID, Host: host(d.ClientHost),
		Rack: text(d.RackID), Pattern: text(d.SubscribedTopicRegex), Epoch: d.MemberEpoch,
	}
	m.Topics = slices.Clone(d.SubscribedTopicNames)
	slices.Sort(m.Topics)
	for _, tp := range d.Assignment.TopicPartitions {
		m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: tp.TopicName, Partitions: tp.Partitions})
	}
	for _, tp := range d.TargetAssignment.TopicPartitions {
		m.Target = append(m.Target, strategy.TopicPartitions{Topic: tp.TopicName, Partitions: tp.Partitions})
	}
	m.Owned = partitionlist.Normalize(m.Owned, maxPartition)
	m.Target = partitionlist.Normalize(m.Target, maxPartition)
	return m
}

// describeClassic fills in the results for classic groups, and removes them
// from the map of pending results.
func (s *session) describeClassic(coordinator Broker, open map[string]*Result) error {
	resp, err := s.askClassic(coordinator, slices.Sorted(maps.Keys(open)))
	if err != nil {
		return err
	}
	for _, d := range resp.Groups {
		r := open[d.GroupId]
		if r == nil || d.Err == sarama.ErrGroupIDNotFound || d.Err == sarama.ErrNoError && d.State == stateDead {
			continue
		}
		delete(open, r.Name)
		if d.Err != sarama.ErrNoError {
			r.Err = d.Err
			continue
		}
		r.Group = classicGroup(coordinator, d)
	}
	return nil
}

func classicGroup(coordinator Broker, d *sarama.GroupDescription) *Group {
	g := &Group{
		Name: d.GroupId, Coordinator: coordinator, Type: Classic, ProtocolType: d.ProtocolType,
		State: d.State, Protocol: d.Protocol, Epoch: strategy.NoGeneration,
	}
	switch {
	// not a consumer group, so there are no subscriptions to decode
	case g.ProtocolType != "" && g.ProtocolType != "consumer":
	case moving(d.State): // during a rebalance, the broker returns no member metadata
		for _, m := range d.Members {
			g.Members = append(g.Members, classicMember(m))
		}
		slices.SortFunc(g.Members, compareMembers)
	default:
		g.classicMembers(d)
	}
	return g
}

func (s *session) askClassic(coordinator Broker, names []string) (*sarama.DescribeGroupsResponse, error) {
	v := choose(s.version(),
		sarama.V0_9_0_0, sarama.V0_11_0_0, sarama.V2_0_0_0, sarama.V2_3_0_0, sarama.V2_4_0_0, sarama.V2_4_0_0)
	return s.ask(s.broker(coordinator.ID), func(b *sarama.Broker) (*sarama.DescribeGroupsResponse, error) {
		return b.DescribeGroups(&sarama.DescribeGroupsRequest{Version: v, Groups: names})
	})
}

func (s *session) askConsumer(coordinator Broker, names []string) (*sarama.ConsumerGroupDescribeResponse, error) {
	req := sarama.NewConsumerGroupDescribeRequest(s.version())
	req.GroupIDs = names
	return s.ask(s.broker(coordinator.ID), func(b *sarama.Broker) (*sarama.ConsumerGroupDescribeResponse, error) {
		return b.ConsumerGroupDescribe(req)
	})
}

// classicMembers decodes the members' subscriptions and assignments.
func (g *Group) classicMembers(described *sarama.GroupDescription) {
	// DescribeGroups returns the metadata that each member sent in JoinGroup,
	// so it is decoded as the group leader would decode it.
	joined := make([]protocol.JoinMember, 0, len(described.Members))
	for id, m := range described.Members {
		joined = append(joined, protocol.JoinMember{
			ID: id, InstanceID: text(m.GroupInstanceId), Metadata: m.MemberMetadata,
		})
	}
	join := protocol.DecodeJoin(described.Protocol, joined)

	g.detectEager(join)
	g.Deploy = deploy.Roles{}
	remarks := map[string]protocol.Remark{}
	for _, r := range join.Remarks {
		remarks[r.Member] = r
		g.Remarks = append(g.Remarks, r.String())
	}

	now := time.Now()
	for i := range join.Members {
		decoded := &join.Members[i]
		member := classicMember(described.Members[decoded.ID])
		member.Rack = decoded.Rack
		member.Topics = decoded.Topics
		member.Labels = decoded.Labels
		member.Capacity = decoded.Capacity
		member.Draining = decoded.Draining
		member.UserData = decoded.UserData
		member.Uptime = protocol.Uptime(join.Started[i], now)
		member.Revision = join.Rollouts[member.ID].Revision
		member.Policy = join.Policies[i]

		// A member with unreadable metadata is still listed, because it can own
		// partitions.
		if r, ok := remarks[member.ID]; ok {
			member.Problem = r.Err.Error()
			member.SetAside = r.SetAside || errors.Is(r.Err, protocol.ErrNoMetadata)
		}
		if member.SetAside {
			g.Unknowns = append(g.Unknowns, remarks[member.ID].String())
		}

		assignment, err := protocol.DecodeAssignment(described.Members[decoded.ID].MemberAssignment)
		if err != nil {
			member.Problem = err.Error()
			g.addUnknown(fmt.Sprintf("member %q: cannot decode its assignment: %v", member.ID, err))
		}
		member.Owned = partitionlist.Normalize(assignment.Partitions, maxPartition)
		g.Deploy.Add(member.ID, deploy.DecodeRole(assignment.UserData))
		g.Members = append(g.Members, member)
	}
}

// detectEager finds out whether the members run a cooperative assignor eagerly.
// An eager member joins without the partitions that it had. One cooperative
// member may do so too, to ask for a rebalance.
func (g *Group) detectEager(join *protocol.Join) {
	released := 0
	for i, member := range join.Members {
		switch last := join.Released[member.ID]; {
		case join.Follows[i] || last == nil && len(member.Owned) > 0:
			return
		case last != nil && len(last.Partitions) > 0:
			released++
		}
	}

	if strings.HasPrefix(g.Protocol, "cooperative-") {
		g.Eager = released > 1 || released == 1 && !join.Reassign
		g.MayBeEager = !g.Eager
	}
}

func classicMember(d *sarama.GroupMemberDescription) Member {
	return Member{
		ID: d.MemberId, InstanceID: text(d.GroupInstanceId), ClientID: d.ClientId, Host: host(d.ClientHost),
		Epoch: strategy.NoGeneration,
	}
}

func compareMembers(a, b Member) int {
	x := strategy.Member{ID: a.ID, InstanceID: a.InstanceID}
	return x.Compare(&strategy.Member{ID: b.ID, InstanceID: b.InstanceID})
}

// maxPartition bounds partition numbers, so that a corrupt one cannot cause a
// huge allocation.
const maxPartition = 1_000_000

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// host strips the slash that Java puts before an unresolved address.
func host(s string) string { return strings.TrimPrefix(s, "/") }
