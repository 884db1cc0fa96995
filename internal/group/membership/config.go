package membership

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/delay"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Config holds a member's identity and timeouts. A zero duration selects the
// default.
type Config struct {
	Group      string
	ClientID   string // prefix of the member id that the coordinator generates
	InstanceID string // group.instance.id of a static member; "" for a dynamic member
	Rack       string

	// Offers lists the member's assignors in order of preference. The classic
	// protocol needs at least one.
	Offers []Offer
	// Labels and Capacity are sent to the leader's assignor. A capacity of 0
	// means 1. Java's sticky format cannot carry them; see [ErrSticky].
	Labels   map[string]string
	Capacity int32

	// Started is the member's start time on the wall clock. Including it in the
	// user data makes each restart of a static member cause a rebalance. It is
	// therefore sent only for the assignors listed in [UserData.Uptime].
	Started time.Time

	// HandOver shortens the pause when a partition moves. The member processes
	// outgoing partitions as long as possible, prefetches incoming partitions,
	// and hands its partitions to other members before it leaves. HandOver
	// applies only if all assignors are cooperative.
	HandOver bool
	// Prepares asks the leader to postpone moves to this member until the
	// member has prepared for the partitions. It needs HandOver. See
	// [Output.Prepare].
	Prepares bool
	// Revision lets the member wait for a partner in a rolling deploy, for at
	// most Leave. It needs HandOver, and must be empty for a static member.
	Revision string

	// SingleAttempt fails a commit at its first failed attempt, for callers
	// that retry by themselves. A commit still waits for a rebalance round to
	// end.
	SingleAttempt bool
	// OutlastsDenial keeps the membership after a request that is not
	// authorized, except for a heartbeat of the consumer protocol.
	OutlastsDenial bool
	// FullRevokeTime gives a revocation the whole rebalance timeout, counted
	// from when the member learns of it, and at least a second. The consumer
	// protocol ignores it, except at shutdown.
	FullRevokeTime bool
	// RevokesBeforeJoin makes a rebalance wait for a slow revocation, which
	// then needs no round of its own.
	RevokesBeforeJoin bool
	// Reword returns the reason that JoinGroup or LeaveGroup carries. If it is
	// nil, they carry [Reason.Text].
	Reword func(Reason) string

	// Conversion tells the leader whether this classic member allows the
	// group's conversion to the consumer protocol.
	Conversion protocol.Conversion
	// OwnAssignors is true if the assignors may use member metadata other than
	// the subscription, such as the rack.
	OwnAssignors bool

	// The next fields apply only to the consumer protocol. ServerAssignor is ""
	// for the broker's default. Once the next owners know of a move, the member
	// keeps processing the outgoing partitions for HoldAfter. MaxHold limits
	// the total delay of the revocation, and defaults to a third of Rebalance.
	ServerAssignor     string
	HoldAfter, MaxHold time.Duration

	Session   time.Duration // session timeout; the default is 45 s
	Rebalance time.Duration // rebalance timeout; the default is 60 s
	Heartbeat time.Duration // heartbeat interval; the default is 3 s
	Request   time.Duration // timeout of requests other than JoinGroup and SyncGroup; the default is 30 s
	Dial      time.Duration // extra timeout for requests that may have to connect first
	Leave     time.Duration // time limit for shutdown (callbacks, last commits, LeaveGroup); the default is 30 s

	// StoppingSession is the session timeout of a dynamic member of the classic
	// protocol during its hand-over. The default is 9 s.
	StoppingSession time.Duration

	// Steady makes the member send its first heartbeat a full interval after an
	// assignment, as other clients do. By default, that heartbeat comes up to
	// half an interval earlier, to spread out the members' heartbeats.
	Steady bool

	// Nudge is the address at which other members can notify this one of a
	// rebalance, or zero. The event loop reports each notification as [Nudged].
	Nudge netip.AddrPort

	// UserData limits how long a join waits for the assignors' user data. After
	// that time, the member joins with the latest data that it got. If the
	// limit is not 0, the event loop must send a [UserData] input after [Start]
	// and each [Output.Assigned].
	UserData time.Duration

	// Gather delays a rebalance, so that one rebalance covers several changes
	// of topics, subscription, labels or capacity. The delay starts at the
	// first change.
	Gather time.Duration
	// RefreshWait limits how long the member waits for a metadata refresh
	// before it joins another member's rebalance. Topic changes then need no
	// second rebalance. If it is not 0, the event loop must answer each
	// [Output.RefreshPattern] with [PatternRefreshed].
	//
	// Under the consumer protocol, the member requests a metadata refresh
	// ([Output.Refresh]) before it revokes all its partitions of a topic.
	// RefreshWait limits the wait for that refresh.
	RefreshWait time.Duration

	// The retry backoff doubles from RetryMin (100 ms) to RetryMax (1 s). Seed
	// determines a jitter of up to 20% either way.
	RetryMin, RetryMax time.Duration
	Seed               uint64
}

// An Offer is an assignor that the member supports.
type Offer struct {
	Name     string // protocol name in JoinGroup
	Protocol strategy.Protocol
	Raw      bool   // see [protocol.DecodeRawJoin]
	UserData []byte // initial user data; [Subscribe] changes it
	// Plain says that the assignor is eager, and has nothing but topics for its
	// leader to watch. See [Assigned.Inherited].
	Plain bool
	// OwnSignals says that the application measures signals, which a [Rejoin]
	// has the leader measure anew.
	OwnSignals bool
	// Policy, if not nil, returns the [protocol.UserData.Policy] for a join. It
	// must not block.
	Policy func() string
}

// Configuration errors. [New] joins all that apply.
var (
	ErrNoGroup  = errors.New("membership: no group")
	ErrNoOffers = errors.New("membership: no assignors")
	// ErrSticky can also appear in [Output.Refused].
	ErrSticky = errors.New("membership: the \"sticky\" protocol cannot carry labels, capacity or draining; " +
		"use an assignor with another name")
)

// validate checks the settings of a classic member and fills in the defaults.
// It reports all errors together.
func (c *Config) validate() error {
	var errs []error
	if len(c.Offers) == 0 {
		errs = append(errs, ErrNoOffers)
	}
	if c.sticky() && (len(c.Labels) > 0 || c.Capacity > 1) {
		errs = append(errs, ErrSticky)
	}
	return errors.Join(append(errs, c.setDefaults())...)
}

const defaultSession = 45 * time.Second

// setDefaults fills in the default durations, and validates the settings that
// both protocols share.
func (c *Config) setDefaults() error {
	var errs []error
	if c.Group == "" {
		errs = append(errs, ErrNoGroup)
	}

	for _, setting := range []struct {
		name     string
		value    *time.Duration
		fallback time.Duration
	}{
		{"session", &c.Session, defaultSession},
		{"stopping session", &c.StoppingSession, defaultStoppingSession},
		{"rebalance", &c.Rebalance, time.Minute},
		{"heartbeat", &c.Heartbeat, 3 * time.Second},
		{"request", &c.Request, 30 * time.Second},
		{"leave", &c.Leave, 30 * time.Second},
		{"gather", &c.Gather, 0},
		{"refresh wait", &c.RefreshWait, 0},
		{"least retry", &c.RetryMin, 100 * time.Millisecond},
		{"longest retry", &c.RetryMax, time.Second},
	} {
		if *setting.value < 0 {
			errs = append(errs, fmt.Errorf("membership: invalid %s duration %v; it cannot be negative", setting.name,
				*setting.value))
		}
		if *setting.value == 0 {
			*setting.value = setting.fallback
		}
	}

	// The session would expire between two heartbeats.
	if c.Heartbeat >= c.Session {
		errs = append(errs, fmt.Errorf("membership: heartbeat interval %v must be shorter than session timeout %v",
			c.Heartbeat, c.Session))
	}
	return errors.Join(errs...)
}

// sticky reports whether any offered assignor has its own user data format, as
// Java's sticky assignor does. Such a format cannot carry [protocol.UserData].
func (c *Config) sticky() bool {
	return slices.ContainsFunc(c.Offers, func(o Offer) bool { return o.Name == protocol.StickyName || o.Raw })
}

// protocol returns the member's rebalance protocol, which is cooperative only
// if all of its assignors are cooperative.
func (c *Config) protocol() strategy.Protocol {
	if slices.ContainsFunc(c.Offers, func(o Offer) bool { return o.Protocol != strategy.ProtocolCooperative }) {
		return strategy.ProtocolEager
	}
	return strategy.ProtocolCooperative
}

func (c *Config) cooperative() bool { return c.protocol() == strategy.ProtocolCooperative }

// handsOver reports whether the member takes part in hand-overs.
func (c *Config) handsOver() bool {
	prevents := func(o Offer) bool { return !handover.Possible(o.Name, o.Protocol, o.Raw) }
	return c.HandOver && !slices.ContainsFunc(c.Offers, prevents)
}

// backoff returns the delay before a retry. Attempts are numbered from 1. A
// jitter of up to 20% either way keeps members from retrying together. It is a
// hash of the seed, the salt and the attempt, so that a run can be replayed.
func (c *Config) backoff(attempt int, salt uint64) time.Duration {
	d := delay.Doubled(c.RetryMin, c.RetryMax, attempt-1)

	x := c.Seed + salt*0x9e3779b97f4a7c15 + uint64(attempt) // splitmix64
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	x ^= x >> 31
	return d*4/5 + time.Duration(x%1024)*d*2/5/1024
}

// randomPart returns a pseudo-random duration between 0 and d. It rescales the
// jitter of a backoff of one second, which lies between 0.8 s and 1.2 s.
func (c *Config) randomPart(d time.Duration, salt uint64) time.Duration {
	one := Config{RetryMin: time.Second, RetryMax: time.Second, Seed: c.Seed}
	return time.Duration(float64(d) * (one.backoff(1, salt).Seconds() - 0.8) / 0.4)
}
