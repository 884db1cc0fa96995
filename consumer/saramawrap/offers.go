package saramawrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/adapter"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// errJoinAgain ends a session that the application does not see.
var errJoinAgain = errors.New("saramawrap: joining again")

// offers holds the strategies that a member offers in JoinGroup. Except for the
// channel, only Sarama's Consume uses it, under Sarama's lock.
type offers struct {
	strategies []sarama.BalanceStrategy
	assignors  []*eagerStrategy
	brokers    brokers
	static     bool
	rebalance  chan struct{} // holds an assignor's request for a rebalance

	// The latest join.
	led     bool
	deliver func() // passes the assignment to its assignor; nil for Sarama's strategies
	session sarama.ConsumerGroupSession

	joined    bool // an earlier join has succeeded
	repeating bool // the next join must equal the last one
	alone     bool // this follower's last session ended without a rebalance
}

func (o *Options) newOffers(groupID string, client sarama.Client) (*offers, error) {
	config := client.Config()
	all := &offers{
		brokers: brokers{client, groupID}, static: config.Consumer.Group.InstanceId != "",
		rebalance: make(chan struct{}, 1),
	}
	if len(o.Assignors) == 0 {
		all.strategies = balance.Configured(config)
		return all, nil
	}

	for _, a := range o.Assignors {
		host, err := o.newHost(a, config)
		if err != nil {
			return nil, fmt.Errorf("saramawrap: %w", err)
		}
		hosted := &balance.Strategy{Host: host, Client: client, Group: groupID, GroupsClient: true}
		s := &eagerStrategy{Strategy: hosted, offers: all}
		all.assignors = append(all.assignors, s)
		all.strategies = append(all.strategies, s)
	}

	for _, s := range balance.Configured(config) {
		sameName := func(other sarama.BalanceStrategy) bool { return other.Name() == s.Name() }
		if o.Bridge && !slices.ContainsFunc(all.strategies, sameName) {
			static := config.Consumer.Group.Member.UserData
			all.strategies = append(all.strategies, &bridgedStrategy{BalanceStrategy: s, static: static})
		}
	}
	return all, nil
}

func (o *Options) newHost(a strategy.Assignor, config *sarama.Config) (*adapter.Host, error) {
	options := adapter.Options{
		Labels: o.Labels, Capacity: o.Capacity, Rack: o.Rack, Logger: o.Logger, Eager: true,
	}
	if a.Name() != protocol.StickyName { // its user data has no room for a rack
		options.Rack = cmp.Or(o.Rack, config.RackID)
	}

	host, err := adapter.New(a, options)
	if errors.Is(err, adapter.ErrSticky) && o.Rack != "" {
		return nil, fmt.Errorf("%w; Rack does not work with it either", err)
	}
	return host, err
}

// start starts the plugins, and watches the policies until ctx ends.
func (o *offers) start(ctx context.Context) {
	for _, s := range o.assignors {
		s.Host.StartPlugins()
		s.Host.Attach(&adapter.Client{
			Context: ctx, Group: s.Group, Static: o.static, Describe: s.Describe, Rebalance: o.requestRebalance,
			Member: func() (string, int32) { return o.session.MemberID(), o.session.GenerationID() },
		})
	}
}

func (o *offers) requestRebalance() {
	select {
	case o.rebalance <- struct{}{}:
	default:
	}
}

// accept passes a session's assignment to its assignor, or returns errJoinAgain.
func (o *offers) accept(session sarama.ConsumerGroupSession) error {
	// A restarted static leader is not told that it leads, so nobody would watch
	// the policy. Kafka rebalances for an unchanged join only if it is the leader's.
	o.repeating = o.static && !o.joined && !o.led && o.deliver != nil
	o.joined = true
	o.alone = false
	if o.repeating {
		return errJoinAgain
	}

	o.session = session
	if o.deliver != nil {
		o.deliver()
	}
	return nil
}

// endedAlone notes a session that a handler, the caller or a fault has ended.
func (o *offers) endedAlone() { o.alone = !o.led }

// beforeJoin decides whether a follower repeats its last join. A new one names the
// latest assignment. Sticky assignors need that in a rebalance, but in a stable
// group it would cause one.
func (o *offers) beforeJoin() {
	if !o.alone {
		return
	}

	last := callbacks.Event{Member: o.session.MemberID(), Generation: o.session.GenerationID()}
	o.repeating = len(o.rebalance) == 0 && !o.brokers.hasMovedOn(last)
	o.alone = o.repeating // Sarama may retry the join
}

// An eagerStrategy runs an assignor under the eager protocol.
type eagerStrategy struct {
	*balance.Strategy
	offers *offers

	// The last join.
	topics []string
	sent   []byte
}

func (*eagerStrategy) SupportedProtocols() []sarama.RebalanceProtocol {
	return []sarama.RebalanceProtocol{sarama.RebalanceProtocolEager}
}

// SubscriptionUserData precedes each join.
func (s *eagerStrategy) SubscriptionUserData(topics []string) ([]byte, error) {
	if s == s.offers.assignors[0] {
		s.offers.beforeJoin()
	}
	s.offers.led = false
	s.offers.deliver = nil
	if s.offers.repeating && slices.Equal(topics, s.topics) {
		return s.sent, nil
	}

	s.topics = topics
	s.sent = s.Host.UserData(topics)
	select {
	case <-s.offers.rebalance: // this join serves the request
	default:
	}
	return s.sent, nil
}

func (s *eagerStrategy) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	s.offers.led = true
	return s.Strategy.Plan(members, topics)
}

// OnAssignment leaves the assignment to Setup, where the member id is known and
// heartbeats cover a slow hook.
func (s *eagerStrategy) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	s.offers.deliver = func() { s.Strategy.OnAssignment(a, generation) }
}
