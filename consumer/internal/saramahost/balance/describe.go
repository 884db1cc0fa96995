package balance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// lookUpGroup describes the group for its members' instance ids; see [lookUp].
// After a failure, the description is empty.
func (s *Strategy) lookUpGroup() (none sarama.GroupDescription, _ error) {
	if s.Client == nil || s.Group == "" {
		return none, nil
	}
	if version := s.Client.Config().Version; !version.IsAtLeast(sarama.V2_4_0_0) {
		s.Host.Logger().Warn("looking up instance ids failed", "group", s.Group,
			"error", "the Version of Sarama's client is below 2.4"+conn.VersionHint(version))
		return none, nil
	}
	return lookUp(s, "instance ids", s.describeListed, strategy.InputInstanceID)
}

func (s *Strategy) describeListed() (none sarama.GroupDescription, _ error) {
	g, err := describeGroup(s.Client, s.Group, !s.GroupsClient)
	if err != nil {
		return none, err
	}
	if g.State == "Dead" {
		return none, errNotListed
	}
	return *g, nil
}

// Describe gives a follower the group as its leader would see it; see
// [edit.Watch.Describe]. It needs a Client, whose calls cannot be cancelled.
func (s *Strategy) Describe(context.Context) (*edit.Description, error) {
	g, err := describeGroup(s.Client, s.Group, true)
	switch {
	case transport.Lasts(err):
		return nil, edit.ErrNoGroup
	case err != nil:
		return nil, err
	case g.State != "Stable", len(g.Members) == 0: // a stable group has members
		return nil, errors.New("the group is not stable")
	case g.Protocol != s.Name():
		return nil, edit.ErrNoGroup
	}

	var members []protocol.JoinMember
	for _, id := range slices.Sorted(maps.Keys(g.Members)) {
		m := g.Members[id]
		member := protocol.JoinMember{ID: id, Metadata: m.MemberMetadata, Assignment: m.MemberAssignment}
		if m.GroupInstanceId != nil {
			member.InstanceID = *m.GroupInstanceId
		}
		members = append(members, member)
	}
	join := protocol.DecodeJoin(s.Name(), members)

	topics, err := s.describeTopics(join.Topics)
	if err != nil {
		return nil, err
	}
	return &edit.Description{Group: join.DescribedGroup(s.Group, topics), Assigned: join.Assigned}, nil
}

// describeTopics leaves out the topics that do not exist or are denied.
func (s *Strategy) describeTopics(names []string) ([]strategy.Topic, error) {
	if len(names) == 0 { // Sarama would refresh all topics
		return nil, nil
	}
	_ = s.Client.RefreshMetadata(names...) // Partitions reports a topic that is not known

	partitions := map[string][]int32{}
	for _, name := range names {
		list, err := s.Client.Partitions(name)
		if kind := transport.KindOf(err); kind == transport.Missing || kind == transport.Denied {
			continue
		}
		if err != nil {
			return nil, err
		}
		partitions[name] = list
	}

	topics, _ := listTopics(partitions)
	return s.withRacks(topics, true)
}

func describeGroup(client sarama.Client, group string, refresh bool) (*sarama.GroupDescription, error) {
	if refresh {
		if err := client.RefreshCoordinator(group); err != nil {
			return nil, err
		}
	}
	broker, err := client.Coordinator(group)
	if err != nil {
		return nil, err
	}

	request := &sarama.DescribeGroupsRequest{Groups: []string{group}}
	if client.Config().Version.IsAtLeast(sarama.V2_4_0_0) {
		request.Version = 4 // the first with instance ids
	}
	response, err := broker.DescribeGroups(request)
	switch {
	case err != nil:
		Reconnect(client, broker)
		return nil, err
	case len(response.Groups) != 1:
		return nil, fmt.Errorf("the coordinator described %d groups instead of one", len(response.Groups))
	case response.Groups[0].ErrorCode != 0:
		return nil, sarama.KError(response.Groups[0].ErrorCode)
	}
	return response.Groups[0], nil
}

// Reconnect replaces a broken connection. Closing it is not enough: in a join,
// Sarama holds on to the coordinator, and does not open it again.
func Reconnect(client sarama.Client, broker *sarama.Broker) {
	_ = broker.Close()               // Sarama may have closed it already
	_ = broker.Open(client.Config()) // the next request reports a failure
}
