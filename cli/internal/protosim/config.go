package protosim

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// A Protocol names a rebalance protocol.
type Protocol string

// The protocols, oldest first.
const (
	ZooKeeper   Protocol = "zookeeper"   // Kafka 0.8: each member computes and claims its own partitions
	Eager       Protocol = "eager"       // members revoke all partitions before they rejoin
	Cooperative Protocol = "cooperative" // KIP-429: moving partitions are revoked, then assigned in round two
	HandOver    Protocol = "handover"    // like Cooperative, but the old owner consumes until the new one is ready
	Consumer    Protocol = "consumer"    // KIP-848: the coordinator sends assignments in heartbeat responses
)

// Protocols returns all protocols, oldest first.
func Protocols() []Protocol { return []Protocol{ZooKeeper, Eager, Cooperative, HandOver, Consumer} }

// Classic reports whether the group leader runs the assignor. The other
// protocols have built-in assignors.
func (p Protocol) Classic() bool { return p == Eager || p == Cooperative || p == HandOver }

// Config holds the simulated timings. A zero field takes its default, which
// matches Kafka's default where Kafka has one.
type Config struct {
	Protocol Protocol
	// Seed determines all random timings, such as when each member sends its
	// heartbeats.
	Seed uint64

	RoundTrip time.Duration // network latency of a request and its response; the default is 2 ms
	Revoke    time.Duration // duration of the final commit and the revoke callback; the default is 100 ms
	Assign    time.Duration // duration of the assign callback, excluding the offset fetch; the default is 0
	Plan      time.Duration // time that the leader's assignor takes; the default is 0
	Start     time.Duration // time to fetch a partition's first records, unless prefetched; the default is 5 ms
	// Poll is the poll interval of clients that rebalance only inside poll, as
	// Java's does. Zero models a client that rebalances in the background.
	Poll time.Duration
	// Prepare is the time to load a partition's state. Under [HandOver], the
	// new owner loads it in OnPrepare before the move, where possible. Any
	// remaining load time is added to Assign.
	Prepare time.Duration

	// Aligned makes all members send heartbeats at the same time, as they do
	// soon after a rebalance. If it is false, heartbeats are staggered
	// randomly.
	Aligned bool

	Heartbeat time.Duration // heartbeat interval; the default is 3 s, or 5 s for [Consumer]
	Session   time.Duration // session timeout; the default is 45 s, or 6 s for [ZooKeeper]
	Rebalance time.Duration // rebalance timeout; the default is 60 s

	Watch   time.Duration // mean delay of a ZooKeeper watch notification; the default is 500 ms
	Stale   time.Duration // how far out of date a ZooKeeper read can be; the default is 0
	Backoff time.Duration // retry delay after a failed partition claim in ZooKeeper; the default is 2 s
	Retries int           // rebalance attempts before a [ZooKeeper] member gives up; the default is 4
}

// ErrConfig means that a configuration cannot be simulated.
var ErrConfig = errors.New("cannot be simulated")

// withDefaults fills in the zero fields and validates the result.
func (c Config) withDefaults() (Config, error) {
	heartbeat := 3 * time.Second
	session := 45 * time.Second
	switch c.Protocol {
	case ZooKeeper:
		session = 6 * time.Second
	case Consumer:
		heartbeat = 5 * time.Second
	case Eager, Cooperative, HandOver:
	default:
		return c, fmt.Errorf("%w: unknown protocol %q; valid protocols: %q", ErrConfig, c.Protocol, Protocols())
	}

	for _, timing := range []struct {
		name     string
		value    *time.Duration
		fallback time.Duration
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
		if *timing.value < 0 {
			return c, fmt.Errorf("%w: %s is %v", ErrConfig, timing.name, *timing.value)
		}
		*timing.value = cmp.Or(*timing.value, timing.fallback)
	}

	if c.Retries < 0 {
		return c, fmt.Errorf("%w: %d attempts", ErrConfig, c.Retries)
	}
	c.Retries = cmp.Or(c.Retries, 4)

	// A session would expire between two heartbeats. The ZooKeeper model sends
	// none.
	if c.Heartbeat >= c.Session && c.Protocol != ZooKeeper {
		return c, fmt.Errorf("%w: a heartbeat interval of %v is too long for a session timeout of %v", ErrConfig,
			c.Heartbeat, c.Session)
	}
	return c, nil
}
