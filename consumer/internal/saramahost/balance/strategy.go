// Package balance runs an assignor as a strategy of Sarama's own consumer
// group.
//
// A plan is Sarama's name for the assignment that the leader computes. A lookup
// fetches an input that Sarama does not pass to a strategy: the members'
// instance IDs, or the racks of partitions.
package balance

import (
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/host"
)

// A Strategy translates between Sarama and a [host.Host]. A type that embeds it
// adds the methods that depend on who is joining. Sarama calls that type on the
// goroutine of Consume: SubscriptionUserData before each join, Plan and
// AssignmentData on the leader, and then OnAssignment.
type Strategy struct {
	Host    *host.Host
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
	joined []byte            // the user data of the last join
	sent   map[string][]byte // the user data of the last assignment, keyed by member ID
}

// Name returns the assignor's name on the wire.
func (s *Strategy) Name() string { return s.Host.Name() }

// instanceID returns "" unless the member is static.
func (s *Strategy) instanceID() string {
	if s.Client == nil {
		return ""
	}
	return s.Client.Config().Consumer.Group.InstanceId
}

// SupportedProtocols always includes the eager protocol, under which a
// cooperative assignor works too.
func (s *Strategy) SupportedProtocols() []sarama.RebalanceProtocol {
	if s.Cooperative {
		return []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative, sarama.RebalanceProtocolEager}
	}
	return []sarama.RebalanceProtocol{sarama.RebalanceProtocolEager}
}

// JoinData is [host.Host.JoinData].
func (s *Strategy) JoinData(j host.Joining) []byte {
	data := s.Host.JoinData(j)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joined = data
	return data
}
