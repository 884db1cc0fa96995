package saramawrap

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/host"
)

// errJoinAgain ends a session that the application does not see.
var errJoinAgain = errors.New("saramawrap: joining again")

// offers holds the strategies that a member offers in JoinGroup. Except for a
// request for a rebalance, only Sarama's Consume uses it, under Sarama's lock.
type offers struct {
	*assignors
	strategies  []sarama.BalanceStrategy
	static      bool
	cooperative bool

	requested atomic.Bool   // a rebalance is wanted, and no join has served that
	rebalance chan struct{} // wakes the session for it
	asking    bool          // the joins serve a request, until one has succeeded

	// The latest join.
	led     bool
	deliver func() // passes the assignment to its assignor; nil for Sarama's strategies
	session sarama.ConsumerGroupSession

	joined    bool // an earlier join has succeeded
	repeating bool // the next join must equal the last one
	alone     bool // this follower's last session ended without a rebalance
}

func (o *Options) newOffers(b brokers) (*offers, error) {
	hosted, err := o.newAssignors(b)
	if err != nil {
		return nil, err
	}

	config := b.client.Config()
	all := &offers{
		assignors: hosted, static: b.instanceID() != nil, cooperative: isCooperative(config),
		rebalance: make(chan struct{}, 1),
	}
	if len(o.Assignors) == 0 {
		all.strategies = balance.Configured(config)
		return all, nil
	}

	for _, s := range hosted.list {
		all.strategies = append(all.strategies, &memberStrategy{Strategy: s, offers: all})
	}
	for _, b := range o.bridges(hosted, all.strategies) {
		all.strategies = append(all.strategies, &memberBridge{bridge: b, offers: all})
	}
	return all, nil
}

// start starts the assignors, until ctx ends.
func (o *offers) start(ctx context.Context) error {
	client := host.Client{Context: ctx, Rebalance: o.requestRebalance}
	if !o.cooperative {
		client.Member = func() (string, int32) { return o.session.MemberID(), o.session.GenerationID() }
	}
	return o.assignors.start(client, func(id string) bool { return o.session != nil && o.session.MemberID() == id })
}

func (o *offers) requestRebalance(cause membership.Cause, reason string) {
	o.meter.request(cause, reason)
	o.requested.Store(true)
	select {
	case o.rebalance <- struct{}{}:
	default:
	}
}

// synced follows each assignment. A cooperative rebalance has no Setup, and so
// ends here.
func (o *offers) synced(generation int32) {
	o.asking = false
	if o.cooperative {
		o.meter.end(generation)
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
	o.meter.begin(membership.GroupRebalances)
	o.led = false
	o.deliver = nil

	// A request that comes after this point may be for data that the join lacks,
	// so it gets a rebalance of its own.
	if o.requested.Swap(false) {
		o.asking = true
		o.alone = false
		o.repeating = false
	}

	if o.alone {
		last := callbacks.Event{Member: o.session.MemberID(), Generation: o.session.GenerationID()}
		o.repeating = !o.brokers.hasMovedOn(last)
		o.alone = o.repeating // Sarama may retry the join
	}
}

// joining describes the next join. A cooperative one names the generation only
// within a session, as Sarama's does: otherwise each new session of a follower
// would rebalance the group.
func (o *offers) joining(topics []string) host.Joining {
	continues := o.session != nil && o.session.Context().Err() == nil
	undated := !o.cooperative || continues && subscriptionLacksGeneration(o.brokers.client.Config())
	return host.Joining{Topics: topics, Undated: undated, Asked: o.asking}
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
	if s.Strategy == s.offers.list[0] {
		s.offers.beforeJoin()
	}
	if !s.offers.repeating || !slices.Equal(topics, s.topics) {
		s.topics = topics
		s.sent = s.JoinData(s.offers.joining(topics))
	}
	s.TakeLed() // that of a join whose SyncGroup has failed
	return s.sent, nil
}

// OnAssignment leaves the assignment to Setup, where the member id is known and
// heartbeats cover a slow hook. A cooperative rebalance has no Setup.
func (s *memberStrategy) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	o := s.offers
	o.led = s.TakeLed()
	o.assigned(s.Strategy, a, o.led)
	o.deliver = func() { s.Strategy.OnAssignment(a, generation) }
	if s.Cooperative {
		o.deliver()
		o.deliver = func() {}
	}
	o.synced(generation)
}
