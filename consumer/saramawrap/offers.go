package saramawrap

import (
	"context"
	"errors"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/host/adapter"
)

// errJoinAgain ends a session that the application does not see.
var errJoinAgain = errors.New("saramawrap: joining again")

// offers holds the strategies that a member offers in JoinGroup. Except for the
// channel, only Sarama's Consume uses it, under Sarama's lock.
type offers struct {
	strategies  []sarama.BalanceStrategy
	assignors   []*memberStrategy
	brokers     brokers
	static      bool
	cooperative bool
	rebalance   chan struct{} // holds an assignor's request for a rebalance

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
		brokers: brokers{client: client, group: groupID}, static: config.Consumer.Group.InstanceId != "",
		cooperative: isCooperative(config), rebalance: make(chan struct{}, 1),
	}
	if len(o.Assignors) == 0 {
		all.strategies = balance.Configured(config)
		return all, nil
	}

	hosted, err := o.newStrategies(all.brokers)
	if err != nil {
		return nil, err
	}
	for _, h := range hosted {
		s := &memberStrategy{Strategy: h, offers: all}
		all.assignors = append(all.assignors, s)
		all.strategies = append(all.strategies, s)
	}

	for _, b := range o.bridges(config, all.strategies) {
		all.strategies = append(all.strategies, &memberBridge{bridge: b})
	}
	return all, nil
}

// start starts the plugins, and watches the policies until ctx ends.
func (o *offers) start(ctx context.Context) {
	for _, s := range o.assignors {
		s.Host.StartPlugins()
		client := &adapter.Client{
			Context: ctx, Group: s.Group, Static: o.static, Describe: s.Describe, Rebalance: o.requestRebalance,
			Rack: subscriptionRack(o.brokers.client.Config()),
		}
		if !o.cooperative {
			client.Member = func() (string, int32) { return o.session.MemberID(), o.session.GenerationID() }
		}
		s.Host.Attach(client)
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
// A cooperative member's user data names no assignment, so it needs no repeat.
func (o *offers) endedAlone() { o.alone = !o.led && !o.cooperative }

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

// A memberStrategy runs an assignor for one member.
type memberStrategy struct {
	*balance.Strategy
	offers *offers

	// The last join.
	topics []string
	sent   []byte
}

// SubscriptionUserData precedes each join.
func (s *memberStrategy) SubscriptionUserData(topics []string) ([]byte, error) {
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

func (s *memberStrategy) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	s.offers.led = true
	return s.Strategy.Plan(members, topics)
}

// OnAssignment leaves the assignment to Setup, where the member id is known and
// heartbeats cover a slow hook. A cooperative rebalance has no Setup.
func (s *memberStrategy) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	s.offers.deliver = func() { s.Strategy.OnAssignment(a, generation) }
	if s.Cooperative {
		s.offers.deliver()
		s.offers.deliver = func() {}
	}
}
