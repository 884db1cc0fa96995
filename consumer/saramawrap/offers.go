package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/wait"
)

// errJoinAgain is returned from Setup to end a session that the application
// must not see. [group.Consume] then joins again.
var errJoinAgain = errors.New("saramawrap: joining again")

// offers holds the strategies that the constructors' group offers in JoinGroup,
// and decides what each join sends.
//
// In a stable group, Kafka rebalances for any join of the leader, but for a
// follower's join only if its subscription has changed, user data included. So
// a follower repeats its last user data to avoid a rebalance, and changes the
// data to cause a rebalance.
//
// Any goroutine may use requested, rebalance and moves. The other fields change
// only within Sarama's Consume, which holds Sarama's lock.
type offers struct {
	*assignors
	strategies  []sarama.BalanceStrategy
	static      bool
	cooperative bool

	requested atomic.Pointer[string] // the reason for a rebalance that no join has served yet
	rebalance wait.Signal            // wakes the session for it

	moves  atomic.Pointer[moves]  // of the running session, or nil
	redate func(generation int32) // gives the strategy in effect a later generation; may be nil

	// beforeJoin resets led and deliver. Plan and OnAssignment set them.
	led     *host.Result                // the assignment that this member has computed, or nil
	deliver func()                      // passes the assignment to its assignor; nil for Sarama's strategies
	session sarama.ConsumerGroupSession // the last one that accept has let through, or nil

	joined bool // a session has begun before
	next   joinKind
}

// A joinKind says which user data a member's joins send.
type joinKind int

const (
	joinAnew     joinKind = iota // new data, which names the latest assignment
	joinAsking                   // new data that asks for a rebalance, until a join gets an assignment
	joinSame                     // the data of the last join
	joinIfStable                 // like joinSame, until the last session's generation is over
)

// newOffers returns the strategies for one member: the assignors, and then the
// bridges, which are the configured Sarama strategies under [Options.Bridge].
// An eager member without assignors gets the configured strategies as they are.
func (o *Options) newOffers(b brokers) (*offers, error) {
	hosted, err := o.newAssignors(b)
	if err != nil {
		return nil, err
	}

	config := b.client.Config()
	all := &offers{
		assignors: hosted, static: b.instanceID() != nil, cooperative: isCooperative(config),
		rebalance: wait.NewSignal(),
	}
	if len(o.Assignors) == 0 && !all.cooperative {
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

// explainMismatch adds the fix to the coordinator's refusal of a member that has
// no strategy in common with the group.
func (o *offers) explainMismatch(err error) error {
	var names []string
	for _, s := range o.strategies {
		names = append(names, s.Name())
	}
	return fmt.Errorf("saramawrap: the group's other members offer none of this member's strategies %q; "+
		"if they use a Sarama strategy, put it in this member's config and set Options.Bridge; "+
		"otherwise add their assignor to Options.Assignors: %w", names, err)
}

// start starts the assignors, until ctx ends.
func (o *offers) start(ctx context.Context) error {
	// A cooperative assignment is delivered before its session exists, so the
	// member ID is unknown then.
	var member func() (string, int32)
	if !o.cooperative {
		member = func() (string, int32) { return o.session.MemberID(), o.session.GenerationID() }
	}
	isOwn := func(id string) bool { return o.session != nil && o.session.MemberID() == id }
	return o.assignors.start(ctx, o.requestRebalance, member, isOwn)
}

// requestRebalance has the running session start a rebalance, or else the next
// join. It does not block.
func (o *offers) requestRebalance(cause rejoin.Cause, reason string) {
	o.meter.request(cause, reason)
	o.requested.Store(&reason)
	o.rebalance.Notify()
}

// synced follows each assignment. A cooperative rebalance has no Setup, and so
// ends here.
func (o *offers) synced(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	o.redate = nil
	if o.next == joinAsking {
		o.next = joinAnew
	}
	if o.cooperative {
		o.meter.end(generation)
	}
	if m := o.moves.Load(); m != nil {
		m.synced(a.Topics, generation)
		o.rebalance.Notify() // a request may have come during the join
	}
}

// accept passes a new session's assignment to its assignor. It returns
// errJoinAgain instead for the first session of a static member that seems to
// follow.
func (o *offers) accept(session sarama.ConsumerGroupSession) error {
	// A restarted static leader is not told that it leads, so no member would
	// rebalance for an edited policy. Repeating the join finds out: Kafka
	// rebalances for it only if this member is the leader.
	first := !o.joined
	o.joined = true
	if first && o.static && o.led == nil && o.deliver != nil {
		o.next = joinSame
		return errJoinAgain
	}

	o.next, o.session = joinAnew, session
	if o.deliver != nil {
		o.deliver()
	}
	return nil
}

// noteQuietEnd notes that a handler, the caller or a fault has ended the
// session, without a rebalance. Only an eager follower then repeats its join. A
// leader's join always causes a rebalance, and a cooperative member's user data
// names no assignment.
func (o *offers) noteQuietEnd() {
	if o.led == nil && !o.cooperative {
		o.next = joinIfStable
	}
}

// beforeJoin decides whether the next join repeats the last one's user data.
// New data names the latest assignment. Sticky assignors need that in a
// rebalance, but in a stable group the change would cause one.
func (o *offers) beforeJoin(caller sarama.BalanceStrategy) {
	// Sarama calls every strategy for each join, in order. Decide only once.
	if caller != o.strategies[0] {
		return
	}

	o.meter.begin(rejoin.GroupRebalances)
	if m := o.moves.Load(); m != nil && m.beforeJoin() && o.redate != nil {
		o.redate(m.hooks.group.generation.Load())
	}
	o.led = nil
	o.deliver = nil

	// A requested rebalance needs new user data. A request after this point may
	// be for data that the join lacks, so it gets a rebalance of its own.
	if o.requested.Swap(nil) != nil {
		o.next = joinAsking
	}

	// A member hears of no rebalance between its sessions, so it must ask, also
	// when Sarama retries the join.
	if o.next == joinIfStable {
		last := callbacks.Event{Member: o.session.MemberID(), Generation: o.session.GenerationID()}
		if o.brokers.isGenerationOver(last) {
			o.next = joinAnew
		}
	}
}

// joining describes the next join. The leader needs the member's last
// generation, which goes into the user data if the subscription lacks it.
//
// Sarama's eager subscriptions always lack the generation. A cooperative join
// names the generation only within a session, as Sarama's does. Otherwise each
// new session of a follower would change its user data, and rebalance the
// group.
func (o *offers) joining(topics []string) host.Joining {
	continues := o.session != nil && o.session.Context().Err() == nil
	undated := !o.cooperative || continues && subscriptionLacksGeneration(o.brokers.client.Config())
	return host.Joining{Topics: topics, Undated: undated, Asked: o.next == joinAsking}
}

// A memberStrategy runs an assignor for one member.
type memberStrategy struct {
	*balance.Strategy
	offers *offers

	// The last join.
	topics []string
	sent   []byte
}

// SubscriptionUserData returns the user data for a join: the last join's if the
// member repeats that, and otherwise new data.
func (s *memberStrategy) SubscriptionUserData(topics []string) ([]byte, error) {
	s.offers.beforeJoin(s)

	// A join with other topics causes a rebalance anyway.
	repeats := s.offers.next == joinSame || s.offers.next == joinIfStable
	if !repeats || !slices.Equal(topics, s.topics) {
		s.topics = topics
		s.sent = s.JoinData(s.offers.joining(topics))
	}
	return s.sent, nil
}

// Plan runs the assignor.
func (s *memberStrategy) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (plan sarama.BalanceStrategyPlan, err error) {
	plan, s.offers.led, err = s.Lead(members, topics)
	return plan, err
}

// OnAssignment notes an assignment. It leaves the delivery to Setup, where the
// member ID is known and heartbeats cover a slow hook.
func (s *memberStrategy) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	o := s.offers
	o.hosts.Assigned(s.Host, o.led)
	o.checkReplaced(a, o.led != nil)
	o.deliver = func() { s.Host.OnAssignment(generation, a.Topics, a.UserData) }

	// A cooperative rebalance has no Setup. deliver must not become nil, which
	// stands for one of Sarama's strategies.
	if s.Cooperative {
		o.deliver()
		o.deliver = func() {}
	}
	o.synced(a, generation)
}
