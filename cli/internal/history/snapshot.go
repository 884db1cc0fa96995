package history

import (
	"regexp"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Protocol is how a group is run.
type Protocol string

// The protocols.
const (
	Classic  Protocol = "classic"  // members assign; a generation is a rebalance of all
	Consumer Protocol = "consumer" // KIP-848, the coordinator assigns; a generation is an epoch of the group whose target was computed
)

// A Snapshot is a group in one generation. It is not changed once it has been made.
type Snapshot struct {
	Generation int32
	Time       time.Time // by the coordinator's clock
	Offset     int64     // of the record that completed it; -1 if it is of no record
	Protocol   Protocol
	Type       string // of a classic group's members: "consumer", unless they are something else
	Assignor   string // by its name on the wire, "" if it is not known
	Leader     string // whose assignor decided; "" of the consumer protocol
	Members    []*Member
	// Topics are those that the leader saw. Only traces tell them; where this is nil, a topic has as many partitions as were ever assigned.
	Topics []strategy.Topic
	// Deleted says that the group was deleted, or its coordinator let go of it: it has no members and no generation.
	Deleted bool
	// Settled is when the last member had what it was to have, of the consumer protocol; zero if that never came.
	Settled time.Time
}

// A Member is one of a snapshot's.
type Member struct {
	ID, InstanceID, ClientID, Host, Rack string
	Topics                               []string // its subscription, sorted
	Pattern                              string   // its subscription by a pattern, of the consumer protocol
	Capacity                             int32    // as in [strategy.Member], like the next two; only this project's members say them
	Draining                             bool
	Labels                               map[string]string
	Session, Rebalance                   time.Duration
	Assigned                             []strategy.TopicPartitions // sorted
	Problem                              string                     // what of it cannot be decoded
}

// Key is what the member is known by over generations: a static one keeps its instance id, and gets another id with each start.
func (m *Member) Key() string {
	if m.InstanceID != "" {
		return "instance " + m.InstanceID
	}
	return m.ID
}

// Place is where the member runs, as far as the group knows: what remains the same when a dynamic one is started anew.
func (m *Member) Place() string {
	if m.InstanceID != "" {
		return m.InstanceID
	}
	if m.ClientID == "" && m.Host == "" { // logs and traces have ids only
		return random.ReplaceAllString(m.ID, "")
	}
	return m.ClientID + m.Host // hosts begin with a slash
}

// random is what a coordinator appends to a client id to make a member id.
var random = regexp.MustCompile(`\b-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
