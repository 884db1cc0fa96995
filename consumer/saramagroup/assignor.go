package saramagroup

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Assignor turns a Sarama strategy into an assignor, with the same name and
// rebalance protocol. userData replaces Consumer.Group.Member.UserData, and may
// be nil. The assignor stores a member's user data, so create a separate
// assignor for each member.
//
// If the assignor keeps the strategy's name, it sends user data in Sarama's
// format. The member can then share a group with Sarama members, but has no
// labels, capacity, draining or hand-over. To get these features with an eager
// strategy, wrap it in [strategy.Cooperative], which changes its name.
//
// An error from Plan ends the leader's Run, unless a [strategy.Fallback] names
// another assignor. A panic or an invalid plan is logged, and the built-in
// fallback assignor is used instead. Partitions that the plan omits are
// reported as having no eligible member.
//
// Sarama's range strategy passes package strategytest. Its round-robin strategy
// fails on a group without topics. Its sticky strategy depends on map order, and
// fails on user data that it cannot decode.
func Assignor(s sarama.BalanceStrategy, userData []byte) strategy.Assignor {
	if s == nil {
		return nil
	}
	cooperative := balance.Supports(s, sarama.RebalanceProtocolCooperative)
	return &assignor{strategy: s, static: userData, cooperative: cooperative}
}

type assignor struct {
	strategy    sarama.BalanceStrategy
	static      []byte
	cooperative bool

	mu       sync.Mutex // Sarama never calls a member's strategy concurrently
	received []byte     // user data of the last assignment
}

// offersOwnStrategy reports whether an assignor runs a strategy that is not one of
// Sarama's. Only such a strategy can depend on more than the group.
func offersOwnStrategy(list []strategy.Assignor) bool {
	return slices.ContainsFunc(list, func(a strategy.Assignor) bool {
		adapted, ok := strategy.As[*assignor](a)
		if !ok {
			return false
		}
		t := reflect.TypeOf(adapted.strategy)
		return t.Kind() != reflect.Pointer || t.Elem().PkgPath() != reflect.TypeFor[sarama.Config]().PkgPath()
	})
}

func (a *assignor) Name() string { return a.strategy.Name() }

// HostTraits lets the consumer recognise Sarama's strategies.
func (a *assignor) HostTraits() call.Traits {
	return call.Traits{ForeignName: a.strategy.Name(), AssignsExactlyAs: a.strategy}
}

func (a *assignor) Protocol() strategy.Protocol {
	if a.cooperative {
		return strategy.ProtocolCooperative
	}
	return strategy.ProtocolEager
}

// UserData follows Sarama's order of preference: the strategy's own user data,
// then the user data of the last assignment, then the configured user data.
func (a *assignor) UserData(topics []string) ([]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s, ok := a.strategy.(sarama.SubscriptionUserDataBalanceStrategy); ok {
		data, err := s.SubscriptionUserData(slices.Clone(topics))
		if err == nil {
			return data, nil
		}
		sarama.Logger.Printf("strategy %q has no user data; sending the static data: %v\n", s.Name(), err)
	}
	if a.received != nil {
		return a.received, nil
	}
	return a.static, nil
}

func (a *assignor) OnAssignment(r strategy.Received) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.received = slices.Clone(r.UserData)
	if s, ok := a.strategy.(sarama.OnAssignmentBalanceStrategy); ok {
		topics := map[string][]int32{}
		for _, t := range r.Partitions {
			topics[t.Topic] = slices.Clone(t.Partitions)
		}
		s.OnAssignment(&sarama.ConsumerGroupMemberAssignment{Topics: topics, UserData: a.received}, r.Generation)
	}
}

func (a *assignor) Assign(_ context.Context, group *strategy.Group) (strategy.Assignment, error) {
	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Assignment{}, err
	}
	group = table.Group.Canonical()

	// Sarama never calls a member's strategy concurrently, so it may not be
	// safe for that.
	a.mu.Lock()
	defer a.mu.Unlock()
	plan, err := a.strategy.Plan(a.describe(group))
	if err != nil {
		return strategy.Assignment{}, err
	}

	out := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}, UserData: map[string][]byte{}}
	for _, m := range group.Members {
		out.Members[m.ID] = nil
	}
	given := map[strategy.TopicPartition]bool{}
	for _, id := range slices.Sorted(maps.Keys(plan)) {
		out.Members[id] = partitionlist.FromMap(plan[id])
		for p := range callbacks.Each(out.Members[id]) {
			given[p] = true
		}

		data, err := a.strategy.AssignmentData(id, plan[id], group.Generation)
		if err != nil {
			return strategy.Assignment{}, err
		} else if data != nil {
			out.UserData[id] = data
		}
	}

	// A Sarama plan omits partitions without a reason. If a cooperative
	// strategy omits an owned one, that is taken as a move whose owner must
	// revoke first.
	withholds := balance.Supports(a.strategy, sarama.RebalanceProtocolCooperative)
	for i := range table.Len() {
		if topic, _ := table.Locate(i); !given[table.Name(i)] && len(table.Subscribers(topic)) > 0 {
			p := table.Name(i)
			reason := strategy.ReasonIneligible
			if withholds && table.Owner(i) != strategy.NoOwner {
				reason = strategy.ReasonWithheld
			}
			out.Unassigned = append(out.Unassigned,
				strategy.Unassigned{Topic: p.Topic, Partition: p.Partition, Reason: reason})
		}
	}
	return out, nil
}

// describe builds the arguments of the Sarama strategy's Plan method. Sarama's
// strategies do not support draining members, which are giving up their
// partitions. So describe unsubscribes such a member from the topics that other
// members can read.
func (a *assignor) describe(
	group *strategy.Group,
) (map[string]sarama.ConsumerGroupMemberMetadata, map[string][]int32) {
	// Each subscribed topic gets an entry, which is true if a subscriber is not
	// draining.
	staying := map[string]bool{}
	for _, m := range group.Members {
		for _, topic := range m.Topics {
			staying[topic] = staying[topic] || !m.Draining
		}
	}

	topics := map[string][]int32{}
	for _, t := range group.Topics {
		if _, read := staying[t.Name]; read {
			for p := range t.Partitions {
				topics[t.Name] = append(topics[t.Name], p)
			}
		}
	}

	members := map[string]sarama.ConsumerGroupMemberMetadata{}
	for _, member := range group.Members {
		meta := sarama.ConsumerGroupMemberMetadata{
			Version: protocol.Newest, UserData: slices.Clone(member.UserData), GenerationID: member.Generation,
			Topics: slices.DeleteFunc(slices.Clone(member.Topics), func(topic string) bool {
				return topics[topic] == nil || member.Draining && staying[topic]
			}),
		}
		meta.RackID = nullable.Of(member.Rack)
		for _, t := range member.Owned {
			meta.OwnedPartitions = append(meta.OwnedPartitions,
				&sarama.OwnedPartition{Topic: t.Topic, Partitions: slices.Clone(t.Partitions)})
		}
		if len(meta.Topics) > 0 {
			members[member.ID] = meta
		}
	}
	return members, topics
}
