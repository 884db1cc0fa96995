package saramawrap

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
)

// errEcho makes Sarama send the user data of the member's own last assignment.
var errEcho = errors.New("saramawrap: several members have these topics, and each sends back what it has got")

// A sharedStrategy runs an assignor for all members of an attachment.
//
// Members with the same topics send the same user data, which lists the last
// assignments of them all. A follower that joins a stable group again sends the
// data of its last join, because other data would cause a rebalance.
type sharedStrategy struct {
	*balance.Strategy
	attachment *Attachment

	mu     sync.Mutex
	joins  map[string]*sharedJoin // by topicsKey
	joined bool                   // the host has seen a join since its last plan
	asked  bool                   // that join serves a request for a rebalance

	// The last plan, and its generation once Sarama has named that.
	plan       sarama.BalanceStrategyPlan
	generation int32
}

// A sharedJoin is the last join of the members with the same topics.
type sharedJoin struct {
	data     []byte
	assigned int  // the roster's count at the time
	repeated bool // it had the data of the join before
	planned  bool // a member has led a rebalance since
	mixed    bool // the members have sent different data
}

func topicsKey(topics []string) string {
	return strings.Join(slices.Sorted(slices.Values(topics)), " ")
}

// SubscriptionUserData precedes each join.
func (s *sharedStrategy) SubscriptionUserData(topics []string) ([]byte, error) {
	s.attachment.usage.joined.reach()
	s.attachment.offered.meter.begin(membership.GroupRebalances)
	roster := &s.attachment.roster
	s.mu.Lock()
	defer s.mu.Unlock()

	// Sarama itself reports what a cooperative member owns, so no join is repeated.
	if s.Cooperative {
		s.attachment.joining.Store(true)
		s.asked = roster.noteServed()
		data, err := s.newUserData(topics)
		s.joins[topicsKey(topics)] = &sharedJoin{}
		return data, err
	}

	now := roster.standing()
	last := s.joins[topicsKey(topics)]
	pending := last != nil && last.assigned == now.assigned
	switch {
	case last == nil:
	case pending && (!last.repeated || last.planned): // a retry, or another member in this rebalance
		return last.data, nil
	case !last.mixed && !now.ending && s.attachment.mayBeStable():
		last.assigned = now.assigned
		last.repeated = true
		last.planned = false
		return last.data, nil
	}

	s.asked = roster.noteServed()
	data, err := s.newUserData(topics)
	if err != nil {
		delete(s.joins, topicsKey(topics))
		return nil, err
	}
	mixed := pending && !bytes.Equal(data, last.data)
	s.joins[topicsKey(topics)] = &sharedJoin{data: data, assigned: now.assigned, mixed: mixed}
	return data, nil
}

// newUserData returns user data that names the latest assignments.
func (s *sharedStrategy) newUserData(topics []string) ([]byte, error) {
	var siblings []protocol.Sibling
	for _, got := range s.attachment.roster.last(s.Name(), topics) {
		siblings = append(siblings, got.Sibling)
	}

	s.joined = true
	data := s.JoinData(host.Joining{
		Topics: topics, Undated: s.isUndated(topics, siblings), Asked: s.asked, Shared: true, Siblings: siblings,
	})
	if s.Name() == protocol.StickyName && len(siblings) > 1 { // its format has room for one
		return nil, errEcho
	}
	return data, nil
}

// isUndated reports whether a join should name the latest generation in its user
// data. For the cooperative rule, see [offers.joining].
func (s *sharedStrategy) isUndated(topics []string, siblings []protocol.Sibling) bool {
	a := s.attachment
	switch {
	case s.joins[topicsKey(topics)] == nil: // the member is new
		return false
	case !s.Cooperative:
		return len(siblings) == 0
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.sessions) > 0 && len(a.idle) == 0 && subscriptionLacksGeneration(a.brokers.client.Config())
}

// mayBeStable reports false if the coordinator soon says that the group is not
// stable. The member sends no heartbeats meanwhile.
func (a *Attachment) mayBeStable() bool {
	ctx, cancel := context.WithTimeout(a.open, a.brokers.client.Config().Consumer.Group.Session.Timeout/10)
	defer cancel()
	state, err := a.brokers.groupState(ctx)
	if err != nil {
		a.log.Warn("describing the group failed; joining with the earlier user data", "error", err)
		return true
	}
	return state == "Stable"
}

func (s *sharedStrategy) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	plan, err := s.Strategy.Plan(s.withLatestData(members), topics)
	s.plan = plan
	s.joined = false
	for _, last := range s.joins {
		last.planned = true
	}
	return plan, err
}

// withLatestData updates the user data that the attachment's own members have
// repeated. A leader repeats it too, but its join always causes a rebalance.
func (s *sharedStrategy) withLatestData(
	members map[string]sarama.ConsumerGroupMemberMetadata,
) map[string]sarama.ConsumerGroupMemberMetadata {
	members = maps.Clone(members)
	for id, m := range members {
		last := s.joins[topicsKey(m.Topics)]
		if last == nil || !last.repeated && !last.mixed {
			continue
		}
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

func (s *sharedStrategy) AssignmentData(member string, topics map[string][]int32, generation int32) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.generation = generation
	return s.Strategy.AssignmentData(member, topics, generation)
}

func (s *sharedStrategy) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	s.mu.Lock()
	defer s.mu.Unlock()

	got := newReceipt(s.Name(), a, generation)
	if generation != s.generation {
		s.plan = nil
	}
	got.follows = s.plan == nil
	for id, claims := range s.plan {
		if got.is(generation, claims) {
			got.Member = id
		}
	}
	if len(got.Partitions) == 0 && len(s.joins) == 1 { // it names no topic, but only one list is subscribed
		s.attachment.roster.forgetBefore(generation)
	}
	s.attachment.synced(got)
	s.attachment.offered.assigned(s.Strategy, a, s.plan != nil)

	// The host takes each join for the end of its lead, and sees no repeated one.
	if s.plan == nil || s.joined {
		s.SetLeads(s.plan != nil)
	}
	s.joined = false
	s.Strategy.OnAssignment(a, generation)
}
