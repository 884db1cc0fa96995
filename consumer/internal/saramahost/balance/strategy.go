// Package balance runs an assignor as a strategy of Sarama's own consumer
// group.
package balance

import (
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/host"
)

// A Strategy translates between Sarama and a [host.Adapter]. Sarama calls
// it on the goroutine of Consume: SubscriptionUserData before each join, Plan
// and AssignmentData on the leader, and then OnAssignment.
type Strategy struct {
	Host    *host.Adapter
	Client  sarama.Client // looks up racks and instance ids; may be nil
	Group   string
	Timeout time.Duration // of a lookup; 0 for the default
	// GroupsClient says that Sarama's group uses Client too. It has then
	// refreshed the coordinator and the topics before Plan. If a second refresh
	// failed, Sarama would close the connection that it needs for SyncGroup.
	GroupsClient bool
	// Cooperative offers the cooperative protocol, which the assignor must support.
	Cooperative bool
	// IsOwn, if not nil, reports whether a member id has had a session here.
	IsOwn func(member string) bool

	mu     sync.Mutex
	joined []byte // the user data of the last join
	led    bool   // Plan was called since TakeLed
	last   *host.Result
	sent   map[string][]byte // the user data of the last assignment, keyed by member ID
}

// The optional Sarama interfaces that the strategy implements.
var (
	_ sarama.RebalanceProtocolBalanceStrategy    = (*Strategy)(nil)
	_ sarama.SubscriptionUserDataBalanceStrategy = (*Strategy)(nil)
	_ sarama.OnAssignmentBalanceStrategy         = (*Strategy)(nil)
)

// Name returns the assignor's name on the wire.
func (s *Strategy) Name() string { return s.Host.Name() }

// SupportedProtocols always includes the eager protocol, under which a
// cooperative assignor works too.
func (s *Strategy) SupportedProtocols() []sarama.RebalanceProtocol {
	if s.Cooperative {
		return []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative, sarama.RebalanceProtocolEager}
	}
	return []sarama.RebalanceProtocol{sarama.RebalanceProtocolEager}
}

// TakeLed reports whether Plan has succeeded since the last call.
func (s *Strategy) TakeLed() (led bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	led, s.led = s.led, false
	return led
}

// SetLeads tells the host whether its last plan is in effect; see
// [host.Adapter.SetLead].
func (s *Strategy) SetLeads(leads bool) {
	s.mu.Lock()
	last := s.last
	s.mu.Unlock()

	if !leads {
		last = nil
	}
	s.Host.SetLead(last)
}

// SubscriptionUserData returns the user data for JoinGroup. It never returns an
// error, because Sarama would then send its configured user data instead.
func (s *Strategy) SubscriptionUserData(topics []string) ([]byte, error) {
	return s.JoinData(host.Joining{Topics: topics}), nil
}

// JoinData is [host.Adapter.JoinData].
func (s *Strategy) JoinData(j host.Joining) []byte {
	data := s.Host.JoinData(j)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joined = data
	return data
}

// OnAssignment records the member's assignment and notifies the assignor.
func (s *Strategy) OnAssignment(assignment *sarama.ConsumerGroupMemberAssignment, generation int32) {
	s.Host.OnAssignment(generation, assignment.Topics, assignment.UserData)
}
