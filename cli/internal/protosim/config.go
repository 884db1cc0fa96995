package protosim

import (
	"errors"
	"fmt"
	"time"
)

// A Protocol is a way to agree who has what.
type Protocol string

// The protocols, oldest first.
const (
	ZooKeeper   Protocol = "zookeeper"   // Kafka 0.8: everyone watches a registry, computes its own share and claims it
	Eager       Protocol = "eager"       // everyone gives up everything, then joins
	Cooperative Protocol = "cooperative" // KIP-429: only what moves is given up, and a second round hands it out
	HandOver    Protocol = "handover"    // cooperative, and what moves is worked on until its next owner is ready
	Consumer    Protocol = "consumer"    // KIP-848: the coordinator assigns, and members follow by heartbeats
)

// Protocols lists them all, in that order.
func Protocols() []Protocol { return []Protocol{ZooKeeper, Eager, Cooperative, HandOver, Consumer} }

// Classic says whether a member assigns, with the group's assignor. The other protocols assign by themselves.
func (p Protocol) Classic() bool { return p == Eager || p == Cooperative || p == HandOver }

// Config is how long things take. Its zero value stands for the defaults, which are Kafka's own where it has them.
type Config struct {
	Protocol Protocol
	// Seed decides at which moment of its heartbeats each member is when a change comes, and what else differs from run to run.
	Seed uint64

	RoundTrip time.Duration // of a request that is answered at once; 2 ms
	Revoke    time.Duration // from a partition's last record until its offset is committed and the callback has ended; 100 ms
	Assign    time.Duration // of the callback that takes partitions over, beyond a round trip for committed offsets; 0
	Plan      time.Duration // of the leader's assignor; 0
	Start     time.Duration // from a partition's start until its first records are there, if it was not read ahead; 5 ms
	// Poll is the time between two polls of clients that learn of a rebalance, and run callbacks, only in them, as Java's; 0 for clients that
	// do so by themselves.
	Poll time.Duration
	// Prepare is the time to load a partition's state. Under [HandOver] it passes
	// in OnPrepare where possible. Otherwise it adds to Assign.
	Prepare time.Duration

	// Aligned has all members of a group at rest send heartbeats at the same moment, as they do soon after a rebalance; else each has moments of
	// its own, as after a long time.
	Aligned bool

	Heartbeat time.Duration // of classic members: 3 s; of [Consumer], where the broker says: 5 s
	Session   time.Duration // until a member that is not heard of is given up; 45 s, and 6 s for [ZooKeeper]
	Rebalance time.Duration // for members to give up and join again; 60 s

	Watch   time.Duration // [ZooKeeper]: mean delay of a notification; 500 ms
	Stale   time.Duration // [ZooKeeper]: by how much what is read may be older than the notification, at most; 0
	Backoff time.Duration // [ZooKeeper]: after claims in vain; 2 s
	Retries int           // [ZooKeeper]: attempts until a member gives up; 4
}

// ErrConfig is that of a configuration which cannot be enacted.
var ErrConfig = errors.New("cannot be simulated")

// withDefaults returns the configuration with what is not set.
func (c Config) withDefaults() (Config, error) {
	heartbeat, session := 3*time.Second, 45*time.Second
	switch c.Protocol {
	case ZooKeeper:
		session = 6 * time.Second
	case Consumer:
		heartbeat = 5 * time.Second
	case Eager, Cooperative, HandOver:
	default:
		return c, fmt.Errorf("%w: unknown protocol %q; valid protocols: %q", ErrConfig, c.Protocol, Protocols())
	}
	for _, d := range []struct {
		name  string
		value *time.Duration
		zero  time.Duration
	}{
		{"round trip", &c.RoundTrip, 2 * time.Millisecond},
		{"revoke", &c.Revoke, 100 * time.Millisecond},
		{"assign", &c.Assign, 0},
		{"prepare", &c.Prepare, 0},
		{"plan", &c.Plan, 0},
		{"start", &c.Start, 5 * time.Millisecond},
		{"poll", &c.Poll, 0},
		{"heartbeat", &c.Heartbeat, heartbeat},
		{"session", &c.Session, session},
		{"rebalance", &c.Rebalance, time.Minute},
		{"watch", &c.Watch, 500 * time.Millisecond},
		{"stale", &c.Stale, 0},
		{"back-off", &c.Backoff, 2 * time.Second},
	} {
		if *d.value < 0 {
			return c, fmt.Errorf("%w: %s is %v", ErrConfig, d.name, *d.value)
		}
		if *d.value == 0 {
			*d.value = d.zero
		}
	}
	if c.Retries < 0 {
		return c, fmt.Errorf("%w: %d attempts", ErrConfig, c.Retries)
	}
	if c.Retries == 0 {
		c.Retries = 4
	}
	if c.Heartbeat >= c.Session && c.Protocol != ZooKeeper {
		return c, fmt.Errorf("%w: a heartbeat interval of %v is too long for a session timeout of %v", ErrConfig,
			c.Heartbeat, c.Session)
	}
	return c, nil
}
