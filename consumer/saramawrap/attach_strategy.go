package saramawrap

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/diagnose"
)

// errEcho makes Sarama send the user data of the member's own last assignment,
// as it does after any error from SubscriptionUserData.
var errEcho = errors.New("saramawrap: several members of this process subscribe to these topics, " +
	"so each sends the user data of its own last assignment")

// A sharedStrategy runs an assignor for all members of an attachment.
//
// Sarama does not say which member is joining. So members with the same topics
// send the same user data, which lists the last assignments of them all. A
// follower that joins a stable group again sends the data of its last join,
// because other data would cause a rebalance.
type sharedStrategy struct {
	*balance.Strategy
	attachment *Attachment

	// The members call concurrently. mu is taken before the locks of the roster
	// and the attachment.
	mu    sync.Mutex
	joins map[string]*sharedJoin // by topicsKey
	asked bool                   // the last new user data serves a request for a rebalance

	// The last plan, and its generation once Sarama has named that. plan and led
	// are nil once an assignment of another generation has arrived. led is also
	// nil if the coordinator ignores the plan.
	plan       sarama.BalanceStrategyPlan
	led        *host.Result
	generation int32
}

// A sharedJoin is the last join of the members with the same topics. For a
// cooperative strategy it is empty, and only shows that they have joined
// before.
type sharedJoin struct {
	data     []byte
	assigned int  // the roster's count of assignments at the time
	repeated bool // it had the data of the join before
	planned  bool // a member of this process has computed a plan since
	mixed    bool // the members have sent different data in one rebalance
}

func (j *sharedJoin) mayBeOutdated() bool { return j.repeated || j.mixed }

func topicsKey(topics []string) string {
	return strings.Join(slices.Sorted(slices.Values(topics)), " ")
}

// SubscriptionUserData returns the user data for a join of any member with
// these topics. It repeats the last data if new data would cause a needless
// rebalance.
func (s *sharedStrategy) SubscriptionUserData(topics []string) ([]byte, error) {
	s.attachment.usage.joined.reach()
	s.attachment.awaitGuest()
	s.attachment.offered.meter.begin(rejoin.GroupRebalances)
	roster := &s.attachment.roster
	s.mu.Lock()
	defer s.mu.Unlock()

	// Sarama itself reports what a cooperative member owns, so no join is
	// repeated.
	if s.Cooperative {
		// While joining is set, the attachment makes no member leave; see
		// [Attachment.interruptIfRequested].
		s.attachment.joining.Store(true)
		s.asked = roster.noteServed()
		data, err := s.newUserData(topics)
		s.joins[topicsKey(topics)] = &sharedJoin{}
		return data, err
	}

	now := roster.state()
	last := s.joins[topicsKey(topics)]
	pending := last != nil && last.assigned == now.assigned // that join has had no assignment yet
	switch {
	case last == nil: // there is nothing to repeat
	case pending && (!last.repeated || last.planned):
		// This is a retry, or another member in the same rebalance. The data is
		// new, or a plan is made already, which a change would discard.
		return last.data, nil
	case !last.mixed && !now.rebalancing && s.attachment.mayBeStable():
		// Repeat the join, to leave the group stable. That cannot work after
		// mixed data, because it is unknown which data this member has sent.
		last.assigned = now.assigned
		last.repeated = true
		last.planned = false
		return last.data, nil
	}

	s.asked = roster.noteServed()
	data, err := s.newUserData(topics)
	if err != nil {
		// Each member sends its own data, so there is none to repeat.
		delete(s.joins, topicsKey(topics))
		return nil, err
	}
	mixed := pending && !bytes.Equal(data, last.data)
	s.joins[topicsKey(topics)] = &sharedJoin{data: data, assigned: now.assigned, mixed: mixed}
	return data, nil
}

// newUserData returns user data that names the latest assignments of the
// members with these topics, which it calls siblings. It may return errEcho.
// The caller holds mu.
func (s *sharedStrategy) newUserData(topics []string) ([]byte, error) {
	var siblings []protocol.Sibling
	for _, got := range s.attachment.roster.last(s.Name(), topics) {
		siblings = append(siblings, got.Sibling)
	}

	data := s.JoinData(host.Joining{
		Topics: topics, Undated: s.isUndated(topics, siblings), Asked: s.asked, Shared: true, Siblings: siblings,
	})
	if s.Name() == protocol.StickyName && len(siblings) > 1 { // its format has room for one
		return nil, errEcho
	}
	return data, nil
}

// isUndated reports whether a join's user data must name the latest generation,
// because nothing else in the join does. Sarama does not pass the generation to
// Plan, so the leader derives it from those of the members.
func (s *sharedStrategy) isUndated(topics []string, siblings []protocol.Sibling) bool {
	a := s.attachment
	switch {
	case s.joins[topicsKey(topics)] == nil: // a new member has had no generation
		return false
	case !s.Cooperative:
		// Each sibling's assignment has its generation.
		return len(siblings) == 0
	}

	// A cooperative join names the generation only within a session; see
	// [offers.joining]. The joining member is unknown, so no member may be
	// between sessions.
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.sessions) > 0 && len(a.idle) == 0 && subscriptionLacksGeneration(a.brokers.client.Config())
}

// mayBeStable reports false if the coordinator says that the group is not
// stable. It waits only briefly, because the member sends no heartbeats
// meanwhile. If the request fails, it reports true, so that the failure causes
// no rebalance.
func (a *Attachment) mayBeStable() bool {
	state, err := a.brokers.groupStateSoon(a.open)
	if err != nil {
		a.log.Warn("describing the group failed; joining with the earlier user data", "error", err)
		return true
	}
	return state == "Stable"
}

// Plan runs the assignor. It keeps the plan, from which OnAssignment learns
// that this process leads, and which member has which partitions.
func (s *sharedStrategy) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	plan, led, err := s.Lead(s.withLatestData(members), topics)
	s.plan, s.led = plan, led
	for _, last := range s.joins {
		last.planned = true
	}
	return plan, err
}

// withLatestData returns the members, with new user data for those of the
// attachment's own members that have repeated old data. A leader repeats its
// data too, but its join always causes a rebalance. A sticky assignor would
// then work from an outdated assignment.
func (s *sharedStrategy) withLatestData(
	members map[string]sarama.ConsumerGroupMemberMetadata,
) map[string]sarama.ConsumerGroupMemberMetadata {
	// Looking up every member's topics would be most of a large group's plan.
	if !slices.ContainsFunc(slices.Collect(maps.Values(s.joins)), (*sharedJoin).mayBeOutdated) {
		return members
	}

	members = maps.Clone(members)
	for id, m := range members {
		last := s.joins[topicsKey(m.Topics)]
		if last == nil || !last.mayBeOutdated() {
			continue
		}

		// A member of another process may have the same topics.
		isOwn := slices.ContainsFunc(s.attachment.roster.last(s.Name(), m.Topics), func(got receipt) bool {
			return got.Member == id
		})
		if !isOwn {
			continue
		}

		if data, err := s.newUserData(m.Topics); err == nil {
			m.UserData = data
			members[id] = m
		}
	}
	return members
}

// AssignmentData also notes the plan's generation, which Plan is not told.
func (s *sharedStrategy) AssignmentData(member string, topics map[string][]int32, generation int32) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.generation = generation
	return s.Strategy.AssignmentData(member, topics, generation)
}

// OnAssignment records the assignment of any member in the roster, and passes
// it to the assignor.
func (s *sharedStrategy) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	s.mu.Lock()
	defer s.mu.Unlock()

	got := newReceipt(s.Name(), a, generation)

	// This process leads only if its last plan is for this generation. That
	// plan also has the member's ID, which Sarama does not pass.
	ignored := generation == s.generation && s.plan != nil && s.led == nil
	if generation != s.generation || ignored {
		s.plan, s.led = nil, nil
	}
	got.follows = s.plan == nil
	for id, claims := range s.plan {
		if got.matches(generation, claims) {
			got.Member = id
		}
	}

	// An empty assignment names no topic, so it replaces no earlier receipt,
	// and the member would go on reporting its old partitions. If all members
	// have the same topics, every earlier receipt is outdated.
	if len(got.Partitions) == 0 && len(s.joins) == 1 {
		s.attachment.roster.forgetBefore(generation)
	}
	s.attachment.synced(got)
	if s.led != nil && (len(diagnose.Unintended(&s.led.Assignment)) > 0 || s.led.AwaitsSignal()) {
		s.attachment.leader.Store(&callbacks.Event{Member: s.led.Group.Leader, Generation: generation})
	}
	s.attachment.offered.checkReplaced(a, s.led != nil)

	// Setup would make this leader join again only if it has partitions.
	if ignored {
		s.attachment.requestRebalance(rejoin.LeaderRestarted, "the restarted leader's plan was ignored")
	}
	s.Host.Member.Assigned(s.Host, s.led)
	s.Host.OnAssignment(generation, a.Topics, a.UserData)
}
