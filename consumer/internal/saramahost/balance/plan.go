package balance

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Lead runs the assignor for Sarama's Plan. The plan lists every member, even
// those without partitions. The result is for [host.Member.Assigned], and is nil
// if the coordinator will ignore the plan. Lead fails if the group is invalid,
// and with [ErrLookup].
func (s *Strategy) Lead(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, *host.Result, error) {
	described, err := s.lookUpGroup()
	if err != nil {
		return nil, nil, err
	}
	list, sparse := listTopics(topics)
	list, err = s.withRacks(list, !s.GroupsClient)
	if err != nil {
		return nil, nil, err
	}

	join := s.decode(members, described.Members)
	group := join.Group(s.Group, join.NextGeneration(s.Host.Previous().Generation), s.leader(join, members), list)
	result, err := s.Host.Lead(context.Background(), host.Request{Join: join, Group: group})
	if err != nil {
		return nil, nil, fmt.Errorf("saramawrap: %w", err)
	}
	assignment := result.Assignment

	// Sarama asks for each member's user data afterwards, through
	// AssignmentData.
	sent, err := s.Host.EncodeUserData(result)
	s.Host.Skipped("assignment", err)
	s.mu.Lock()
	s.sent = sent
	s.mu.Unlock()

	plan := make(sarama.BalanceStrategyPlan, len(members))
	for id := range members {
		list := assignment.Members[id]
		own := make(map[string][]int32, len(list))
		plan[id] = own

		// Sarama gets a copy, which takes one allocation for each member.
		copied := make([]int32, 0, strategy.Count(list))
		for _, tp := range list {
			copied = append(copied[len(copied):], tp.Partitions...)
			partitions := slices.Clip(copied)
			// The assignor sees only a count, so it also assigns the numbers
			// that a topic with gaps lacks.
			if known, gaps := sparse[tp.Topic]; gaps {
				partitions = slices.DeleteFunc(partitions, func(p int32) bool {
					_, exists := slices.BinarySearch(known, p)
					return !exists
				})
			}
			if len(partitions) > 0 {
				own[tp.Topic] = partitions
			}
		}
	}

	// Redpanda asks a restarted static leader for a plan although the group is
	// stable, and keeps the old assignment. Kafka makes such a leader follow.
	if described.State == "Stable" && s.instanceID() != "" {
		return plan, nil, nil
	}
	return plan, result, nil
}

// decode converts the metadata that Sarama has parsed.
func (s *Strategy) decode(
	members map[string]sarama.ConsumerGroupMemberMetadata, described map[string]*sarama.GroupMemberDescription,
) *protocol.Join {
	list := make([]protocol.JoinMember, 0, len(members))
	for id, m := range members {
		said := &protocol.Subscription{Topics: m.Topics, UserData: m.UserData, Generation: strategy.NoGeneration}
		for _, o := range m.OwnedPartitions {
			if o != nil {
				said.Owned = append(said.Owned, strategy.TopicPartitions{Topic: o.Topic, Partitions: o.Partitions})
			}
		}
		if m.Version >= 2 { // Sarama leaves a 0 in earlier versions
			said.Generation = m.GenerationID
		}
		if m.RackID != nil {
			said.Rack = *m.RackID
		}
		member := protocol.JoinMember{ID: id, Decoded: said}
		if found := described[id]; found != nil && found.GroupInstanceId != nil {
			member.InstanceID = *found.GroupInstanceId
		}
		list = append(list, member)
	}
	return s.Host.Decode(list)
}

// leader finds this member in the group, as Sarama does not name it. Before its
// first session, a dynamic member knows only what it has sent. The result may
// then be another member that differs from it in nothing but its id.
func (s *Strategy) leader(join *protocol.Join, members map[string]sarama.ConsumerGroupMemberMetadata) string {
	instance := s.instanceID()
	claims := s.Host.Previous().Partitions
	s.mu.Lock()
	joined := s.joined
	s.mu.Unlock()

	sentSame := func(m strategy.Member) bool { return bytes.Equal(members[m.ID].UserData, joined) }
	for _, matches := range []func(strategy.Member) bool{
		func(m strategy.Member) bool { return instance != "" && m.InstanceID == instance },
		func(m strategy.Member) bool { return s.IsOwn != nil && s.IsOwn(m.ID) },
		func(m strategy.Member) bool { return sentSame(m) && partitionlist.Equal(m.Owned, claims) },
		func(m strategy.Member) bool { return sentSame(m) && len(m.Owned) == 0 },
		func(strategy.Member) bool { return true },
	} {
		if i := slices.IndexFunc(join.Members, matches); i >= 0 {
			return join.Members[i].ID
		}
	}
	return ""
}

// listTopics counts each topic's partitions. Kafka numbers them from 0 without
// gaps. If a topic does have gaps, sparse lists its sorted partitions.
func listTopics(topics map[string][]int32) (list []strategy.Topic, sparse map[string][]int32) {
	list, sparse = make([]strategy.Topic, 0, len(topics)), map[string][]int32{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		known := slices.Clone(topics[name])
		slices.Sort(known)
		known = slices.Compact(known)
		count := int32(0)
		if n := len(known); n > 0 {
			count = known[n-1] + 1
			if int(count) != n {
				sparse[name] = known
			}
		}
		list = append(list, strategy.Topic{Name: name, Partitions: count})
	}
	return list, sparse
}

// AssignmentData returns the user data that the leader sends to a member. An
// error would end the leader's session, so data that cannot be sent is logged
// and omitted.
func (s *Strategy) AssignmentData(member string, topics map[string][]int32, generation int32) ([]byte, error) {
	// Some Kafka clients send this user data back in their next JoinGroup
	// request.
	if s.Name() == protocol.StickyName {
		data, err := protocol.AppendSticky(nil, partitionlist.FromMap(topics), generation)
		s.Host.Skipped("assignment", err)
		return data, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent[member], nil
}
