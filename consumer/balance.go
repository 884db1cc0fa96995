package consumer

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// BalanceStrategy adapts an assignor for a plain [sarama.ConsumerGroup]. Put
// the result into Consumer.Group.Rebalance.GroupStrategies of a
// [sarama.Config]. For a nil assignor, BalanceStrategy returns nil, which
// Sarama rejects.
//
// The strategy has the assignor's name and rebalance protocol. For a
// cooperative group, wrap the assignor in [strategy.Cooperative], and list only
// cooperative strategies: Sarama runs a mixed list eagerly. Cooperative groups
// need Sarama's Version to be 2.4 or later. From Version 3.2, members also send
// the generation of their owned partitions.
//
// If the assignor panics, fails, takes more than 5 s or returns an invalid
// assignment, the strategy logs the failure to slog.Default(). It then uses the
// last-resort assignor of [strategy.Fallback]. A [*strategy.FallbackAssignor]
// keeps its own timeouts and logger. Keep timeouts well below
// Consumer.Group.Session.Timeout, because Sarama sends no heartbeats while the
// assignor runs.
//
// Make one strategy for each ConsumerGroup; the assignor may be shared. Sharing
// a strategy causes no data races or invalid assignments, but it has two
// drawbacks. Eager "sticky" members claim each other's partitions, which causes
// needless moves. Also, an assignor's user data may not arrive.
//
// # User data
//
// Members send the data of the assignor's [strategy.UserDataProvider], in the
// same envelope as a [Consumer]. Without a provider, members send no user data,
// except that "cooperative-sticky" members send their generation, as Kafka's
// clients do. With the protocol name "sticky", members always send their
// previous partitions in Kafka's format, and no assignor data. Eager members
// with other protocol names do not report their previous partitions.
// Consumer.Group.Member.UserData is never sent.
//
// # What the assignor does not see
//
// Sarama does not reveal the group's name, leader or generation, instance ids,
// or the racks of partitions. The assignor sees empty values or
// [strategy.NoGeneration] instead, and static members are ordered by member id.
// A member's rack is known only if the member sends it, and Sarama members do
// not. There are no signals and no uptimes. A [strategy.Notifier] gets no group
// or member id. If Sarama cannot decode a member's metadata, the leader's
// session ends before any strategy is called.
func BalanceStrategy(a strategy.Assignor) sarama.BalanceStrategy {
	if a == nil {
		return nil
	}
	f, ok := a.(*strategy.FallbackAssignor)
	if !ok {
		f = strategy.Fallback(a)
	}
	return &saramaStrategy{assignor: f, name: a.Name(), received: strategy.Received{Generation: strategy.NoGeneration}}
}

// A saramaStrategy has an assignor do what Sarama asks a strategy for. Sarama calls it on the goroutine of Consume: for a member
// SubscriptionUserData before each join and OnAssignment after it, for the leader Plan and then AssignmentData in between.
type saramaStrategy struct {
	assignor *strategy.FallbackAssignor
	name     string // on the wire

	mu       sync.Mutex
	received strategy.Received // what the member was given last
	sent     map[string][]byte // what the assignor wants to send with the last plan, by member
	refusing map[string]bool   // members of the last plan that refuse conversion
}

// What Sarama looks for in a strategy.
var (
	_ sarama.RebalanceProtocolBalanceStrategy    = (*saramaStrategy)(nil)
	_ sarama.SubscriptionUserDataBalanceStrategy = (*saramaStrategy)(nil)
	_ sarama.OnAssignmentBalanceStrategy         = (*saramaStrategy)(nil)
)

// Name returns the assignor's name on the wire.
func (s *saramaStrategy) Name() string { return s.name }

// SupportedProtocols returns cooperative as well if the assignor is. Such a one can run in an eager group, in which nobody owns anything
// when it is asked: that is how a group changes from one to the other, member by member.
func (s *saramaStrategy) SupportedProtocols() []sarama.RebalanceProtocol {
	if s.assignor.Protocol() == strategy.ProtocolCooperative {
		return []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative, sarama.RebalanceProtocolEager}
	}
	return []sarama.RebalanceProtocol{sarama.RebalanceProtocolEager}
}

// Plan asks the assignor. Every member is in the plan, also those that get nothing. It fails only for a group that no assignor could make
// sense of.
func (s *saramaStrategy) Plan(members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32) (sarama.BalanceStrategyPlan, error) {
	join, err := s.decode(members)
	if err != nil {
		return nil, err
	}
	list, sparse := listTopics(topics)
	answer, err := s.assignor.Assign(context.Background(), join.Group("", strategy.NoGeneration, "", list))
	if err != nil {
		return nil, fmt.Errorf("consumer: the group cannot be assigned: %w", err)
	}
	if e, some := unassigned(&answer, strategy.NoGeneration, s.name); some {
		logEvent(cmp.Or(s.assignor.Logger, slog.Default()), e)
	}
	s.mu.Lock()
	s.sent, s.refusing = answer.UserData, map[string]bool{}
	for i, c := range join.Conversions {
		s.refusing[join.Members[i].ID] = c == protocol.ConversionRefused
	}
	s.mu.Unlock()
	plan := make(sarama.BalanceStrategyPlan, len(members))
	for id := range members {
		plan[id] = make(map[string][]int32, len(answer.Members[id]))
		for _, tp := range answer.Members[id] {
			partitions := slices.Clone(tp.Partitions)
			if known, gaps := sparse[tp.Topic]; gaps {
				partitions = slices.DeleteFunc(partitions, func(p int32) bool {
					_, exists := slices.BinarySearch(known, p)
					return !exists
				})
			}
			plan.Add(id, tp.Topic, partitions...)
		}
	}
	return plan, nil
}

// decode understands members as [protocol.DecodeJoin] does, which reads bytes: so what Sarama has read is written again.
func (s *saramaStrategy) decode(members map[string]sarama.ConsumerGroupMemberMetadata) (*protocol.Join, error) {
	list := make([]protocol.JoinMember, 0, len(members))
	for _, id := range slices.Sorted(maps.Keys(members)) {
		m := members[id]
		said := protocol.Subscription{
			Version: min(max(m.Version, 0), protocol.Newest), Topics: m.Topics, UserData: m.UserData, Generation: m.GenerationID,
		}
		for _, o := range m.OwnedPartitions {
			if o != nil {
				said.Owned = append(said.Owned, strategy.TopicPartitions{Topic: o.Topic, Partitions: o.Partitions})
			}
		}
		if m.RackID != nil {
			said.Rack = *m.RackID
		}
		raw, err := said.AppendBinary(nil)
		if err != nil {
			return nil, fmt.Errorf("consumer: the metadata of member %q: %w", id, err)
		}
		list = append(list, protocol.JoinMember{ID: id, Metadata: raw})
	}
	join := protocol.DecodeJoin(s.name, list)
	for _, r := range join.Remarks {
		slog.Warn("a member sent unusual subscription metadata", "assignor", s.name, "remark", r.String())
	}
	return join, nil
}

// listTopics counts partitions, which are numbered from 0. Topics that lack some, as Kafka has none, are sparse: their partitions are
// listed there, sorted.
func listTopics(topics map[string][]int32) (list []strategy.Topic, sparse map[string][]int32) {
	list, sparse = make([]strategy.Topic, 0, len(topics)), map[string][]int32{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		known := slices.Clone(topics[name])
		slices.Sort(known)
		known = slices.Compact(known)
		count := int32(0)
		if n := len(known); n > 0 {
			if count = known[n-1] + 1; int(count) != n {
				sparse[name] = known
			}
		}
		list = append(list, strategy.Topic{Name: name, Partitions: count})
	}
	return list, sparse
}

// AssignmentData returns what the leader sends to a member along with its partitions. It never fails, as that would end the leader's
// session: what cannot be sent is logged and left out.
func (s *saramaStrategy) AssignmentData(member string, topics map[string][]int32, generation int32) ([]byte, error) {
	if s.name == protocol.StickyName { // some clients send this back when they join again
		data, err := protocol.AppendSticky(nil, listPartitions(topics), generation)
		s.warn("assignment", err)
		return data, nil
	}
	s.mu.Lock()
	own, refuses := s.sent[member], s.refusing[member]
	s.mu.Unlock()
	if own == nil && refuses {
		return (&protocol.UserData{Conversion: protocol.ConversionRefused}).AppendBinary(nil)
	}
	return s.envelope(own), nil
}

// SubscriptionUserData returns what a member sends when it joins. It never fails, as Sarama would then send what it was sent itself.
func (s *saramaStrategy) SubscriptionUserData(topics []string) ([]byte, error) {
	s.mu.Lock()
	last := s.received
	s.mu.Unlock()
	if s.name == protocol.StickyName {
		if last.Generation == strategy.NoGeneration {
			return nil, nil
		}
		data, err := protocol.AppendSticky(nil, last.Partitions, last.Generation)
		s.warn("owned partitions", err)
		return data, nil
	}
	var own []byte
	s.guard("UserData", func() {
		var err error
		own, err = strategy.UserDataFor(s.assignor, slices.Sorted(slices.Values(topics)))
		s.warn("assignor", err)
	})
	if data := s.envelope(own); data != nil {
		return data, nil
	}
	if s.name == protocol.CooperativeStickyName {
		return protocol.AppendCooperativeSticky(nil, last.Generation), nil
	}
	return nil, nil
}

// OnAssignment keeps what a member was given, and tells the assignor.
func (s *saramaStrategy) OnAssignment(assignment *sarama.ConsumerGroupMemberAssignment, generation int32) {
	r := strategy.Received{Generation: generation, Partitions: listPartitions(assignment.Topics)} // a copy: Sarama sorts its own in place
	if s.name != protocol.StickyName {
		r.UserData = assignment.UserData
		if u, ok, err := protocol.DecodeUserData(assignment.UserData); ok {
			s.warn("leader", err)
			r.UserData = u.Assignor
		}
	}
	s.mu.Lock()
	s.received = r
	s.mu.Unlock()
	s.guard("OnAssignment", func() { strategy.Notify(s.assignor, r) })
}

// envelope packs what an assignor sends, nil for nothing.
func (s *saramaStrategy) envelope(own []byte) []byte {
	if own == nil {
		return nil
	}
	u := protocol.UserData{Assignor: own}
	data, err := u.AppendBinary(nil)
	s.warn("assignor", err)
	return data
}

// listPartitions lists a member's partitions in order, in memory of its own.
func listPartitions(topics map[string][]int32) []strategy.TopicPartitions {
	var list []strategy.TopicPartitions
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if len(topics[name]) > 0 {
			list = append(list, strategy.TopicPartitions{Topic: name, Partitions: slices.Sorted(slices.Values(topics[name]))})
		}
	}
	return list
}

func (s *saramaStrategy) warn(what string, err error) {
	if err != nil {
		slog.Warn("skipping invalid user data", "assignor", s.name, "part", what, "error", err)
	}
}

// guard calls code of the assignor that no [strategy.FallbackAssignor] stands before. Its panic must not end the process.
func (s *saramaStrategy) guard(what string, f func()) {
	defer func() {
		if v := recover(); v != nil {
			slog.Warn("assignor panicked", "assignor", s.name, "in", what, "panic", v, "stack", string(debug.Stack()))
		}
	}()
	f()
}
