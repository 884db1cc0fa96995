package coordinator

import "time"

// Config holds a coordinator's settings. The zero value is valid.
type Config struct {
	// Node is part of each member id, which keeps ids unique across brokers. A
	// single broker may leave it empty.
	Node string
	// SessionMin and SessionMax bound the session timeouts that members may
	// request. They default to 6 s and 30 min.
	SessionMin, SessionMax time.Duration
	// InitialDelay is how long the first rebalance of an empty group waits for
	// more members (group.initial.rebalance.delay.ms). 0 means no delay.
	InitialDelay time.Duration
	// MaxSize is the maximum number of members in a group; 0 means no limit.
	MaxSize int
	// AskRestartedLeader makes a stable group ask its restarted static leader
	// for an assignment and ignore the result, as Redpanda does.
	AskRestartedLeader bool
	// KeepsTimeouts makes a member's first session and rebalance timeouts
	// final, as before Kafka 3.3.2.
	KeepsTimeouts bool
}

func (c *Config) setDefaults() {
	if c.SessionMin == 0 {
		c.SessionMin = 6 * time.Second
	}
	if c.SessionMax == 0 {
		c.SessionMax = 30 * time.Minute
	}
}
