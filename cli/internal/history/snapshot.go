package history

import (
	"regexp"
	"time"

	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/memberid"
	"github.com/assignkit/assignkit/strategy"
)

// A Protocol names a group protocol.
type Protocol string

// The protocols.
const (
	Classic  Protocol = "classic"  // the leader assigns; a generation is one rebalance
	Consumer Protocol = "consumer" // KIP-848; a generation is an epoch with a target assignment
)

// A Snapshot is the state of a group in one generation. Callers must not modify
// it.
type Snapshot struct {
	Generation int32
	Time       time.Time // by the coordinator's clock
	Offset     int64     // offset of the record that completed the snapshot, or -1
	Protocol   Protocol
	Assignor   string // the assignor's protocol name; "" if unknown
	Leader     string // member id; "" under KIP-848
	Members    []*Member
	// Topics are the topics that the leader saw. Only traces record them. If
	// nil, partition counts are inferred from the assignments.
	Topics []strategy.Topic
	// Deleted marks a group that was deleted or expired. Such a snapshot has no
	// members and no generation.
	Deleted bool
	// Settled is when all KIP-848 members had reached their target assignment.
	// It is zero if they never did.
	Settled time.Time
}

// byKey returns the members by [Member.Key], in a new map. s may be nil.
func (s *Snapshot) byKey() map[string]*Member {
	if s == nil {
		return nil
	}
	members := make(map[string]*Member, len(s.Members))
	for _, m := range s.Members {
		members[m.Key()] = m
	}
	return members
}

// A Member is a group member in one snapshot.
type Member struct {
	ID, InstanceID, ClientID, Host, Rack string
	Topics                               []string // the subscribed topics, sorted
	Pattern                              string   // regular expression subscription, under KIP-848
	Capacity                             int32    // only assignkit members report capacity, draining and labels
	Draining                             bool
	Deploy                               deploy.Role
	Labels                               map[string]string
	Started                              time.Time // by its own clock; zero if not reported
	Policy                               string    // version of its rules file or plugin; "" if not reported
	Session, Rebalance                   time.Duration
	Assigned                             []strategy.TopicPartitions // sorted
	Problem                              string                     // decoding error, if any
}

// Key identifies the member across generations. A static member is keyed by its
// instance id, because its member id changes with every restart.
func (m *Member) Key() string {
	if m.InstanceID != "" {
		return "instance " + m.InstanceID
	}
	return m.ID
}

// Place identifies the member across restarts, even if it is dynamic. It is the
// instance id, or else the client id and host.
func (m *Member) Place() string {
	if m.InstanceID != "" {
		return m.InstanceID
	}
	if m.ClientID == "" && m.Host == "" { // logs and traces provide only the member ID
		return random.ReplaceAllString(m.ID, "")
	}
	return m.ClientID + m.Host // no separator is needed, because hosts begin with a slash
}

// random matches the UUID that a coordinator appends to a client id.
var random = regexp.MustCompile(`\b-` + memberid.UUID + `$`)
