// Package franzbalancer runs any [strategy.Assignor] in a franz-go client. Pass
// the result of [New] to both [kgo.Balancers] and [kgo.WithHooks].
//
// Members send the same data as assignkit's own consumer, so both clients can
// share a group, and either can lead it. A member's rack and instance id come
// from [kgo.Rack] and [kgo.InstanceID]. The racks of partitions come from the
// leader's metadata cache, so they can be up to [kgo.MetadataMaxAge] old.
//
// # Limits
//
// The group uses the classic protocol, because under KIP-848 only the broker
// assigns partitions. [New] refuses an assignor that needs load signals.
//
// Without [kgo.WithHooks], the balancer can neither reach the brokers nor start
// a rebalance. The assignor then gets no lag or rate, and a [strategy.Notifier]
// no group, member id or generation. Edits, new signal values, a static member's
// new settings and an assignor that works again wait for the next rebalance.
//
// With the hook, every member tries edited rules on the group, and keeps its
// old rules if the edit fails or would leave partitions unread. A follower sends
// a DescribeGroups request for that.
//
// If the policy can be edited or uses signals, a static leader that restarts
// causes one rebalance, in order to lead again. That needs Kafka 3.2 or
// Redpanda. With older brokers, edits and signals wait for the next rebalance.
// To recognise a restart on Redpanda, such a leader sends a DescribeGroups
// request in its first join.
package franzbalancer

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Options configures a balancer. The zero value is valid.
type Options struct {
	// Labels describe this member to the leader's assignor.
	Labels map[string]string
	// Capacity is this member's share of the work, relative to other members.
	// The default is 1.
	Capacity int32
	// Signals configures how the leader measures lag, rate and the application's
	// own signals, if the assignor uses any.
	Signals strategy.Signals
	// Timeout limits the time for an assignment, fallbacks included. If it is
	// 0, each assignor gets 5 s, or the Timeout of its
	// [strategy.FallbackAssignor]. Keep it well below [kgo.SessionTimeout]:
	// franz-go sends no heartbeats while the assignor runs.
	Timeout time.Duration
	// Logger logs each assignment and unassigned partitions. It also logs failed
	// assignors, unless their FallbackAssignor has a logger. The default is that
	// logger, or else slog.Default().
	Logger *slog.Logger
	// OnReport, if not nil, is called on the leader after each assignment. The
	// rebalance waits until OnReport returns. OnReport must not modify the
	// report.
	OnReport func(Report)
	// Conversion controls whether the broker may convert the group to KIP-848.
	// The values are "allow", "refuse" and the default, "auto". With "auto",
	// static members block the conversion, and so does any assignor but the
	// cooperative "sticky" without constraints. With "allow", each restart of a
	// static member causes a rebalance.
	Conversion string
}

// A Report describes an assignment that this member computed as leader.
type Report struct {
	Group      *strategy.Group
	Assignment *strategy.Assignment
	Failures   []strategy.Failure // failures of the assignors that were tried first
	Took       time.Duration
}

// New returns a balancer with the assignor's name and rebalance protocol. For a
// cooperative group, wrap the assignor in [strategy.Cooperative]. Make one
// balancer for each client; the assignor may be shared, and the caller closes it.
//
// If the assignor panics, fails, times out or returns an invalid assignment,
// the balancer logs the failure. It then uses the built-in fallback assignor;
// see [strategy.Fallback]. Pass a [*strategy.FallbackAssignor] to try other
// assignors first.
//
// New fails for invalid options. Labels and Capacity are invalid for an
// assignor named "sticky", because Kafka's user data format for that name
// cannot carry them.
func New(a strategy.Assignor, o Options) (kgo.GroupBalancer, error) {
	if err := signals.Complete(&o.Signals, "franzbalancer", defaultSessionTimeout); err != nil {
		return nil, err
	}
	member, err := host.NewBlocking(host.Options{
		Labels: o.Labels, Capacity: o.Capacity, Timeout: o.Timeout, Logger: o.Logger, Conversion: o.Conversion,
		Fix: "pass the balancer to kgo.WithHooks too", Signals: &o.Signals,
	}, a)
	if err != nil {
		return nil, fmt.Errorf("franzbalancer: %w", err)
	}
	member.Collector().LimitWait(defaultSessionTimeout)
	member.StartPlugins(context.Background())
	return &balancer{host: member.Hosts[0], onReport: o.OnReport, dryRuns: o.Signals.HoldDown >= 0}, nil
}

// defaultSessionTimeout is franz-go's. Only the hook learns the client's own.
const defaultSessionTimeout = 45 * time.Second

type balancer struct {
	host     *host.Host
	onReport func(Report)
	dryRuns  bool // edits and signals may start a rebalance

	led       atomic.Pointer[host.Result] // the assignment that the member has computed in the latest join
	skipped   atomic.Bool                 // the member leads the latest join, but the old assignment stays
	first     atomic.Bool                 // the member has had no generation before the latest join
	isRestart func() bool                 // asks if a leader has replaced its previous instance; nil without the hook
	leadAgain func()                      // starts a rebalance, but only once; nil without the hook
}

func (b *balancer) ProtocolName() string { return b.host.Name() }

func (b *balancer) IsCooperative() bool { return b.host.Cooperative }

// JoinGroupMetadata encodes the subscription without a rack, because franz-go
// adds the rack itself.
func (b *balancer) JoinGroupMetadata(topics []string, owned map[string][]int32, generation int32) []byte {
	b.led.Store(nil)
	b.skipped.Store(false)
	b.first.Store(generation < 0)
	b.host.SetGeneration(generation) // ParseSyncAssignment does not get the generation
	s := protocol.Subscription{
		Version: protocol.Newest, Topics: topics, UserData: b.host.JoinData(host.Joining{Topics: topics}),
		Owned: partitionlist.FromMap(owned), Generation: generation,
	}
	data, err := s.AppendBinary(nil)
	if err != nil {
		b.host.Logger().Error("encoding the subscription failed; joining without topics", "error", err)
	}
	return data
}

func (b *balancer) ParseSyncAssignment(data []byte) (map[string][]int32, error) {
	a, err := protocol.DecodeAssignment(data)
	if err != nil {
		return nil, fmt.Errorf("franzbalancer: %w", err)
	}
	topics := make(map[string][]int32, len(a.Partitions))
	for _, tp := range a.Partitions {
		if len(tp.Partitions) > 0 {
			topics[tp.Topic] = append(topics[tp.Topic], tp.Partitions...)
		}
	}
	b.host.Member.Assigned(b.host, b.led.Load())
	b.host.OnAssignment(strategy.NoGeneration, topics, a.UserData)

	// The coordinator keeps the old assignment for a restarted static leader.
	// That assignment may follow an older policy, and the leader has none of its
	// own with which to compare an edit or a signal.
	if b.skipped.Load() && b.watches() {
		b.leadAgain()
	}
	return topics, nil
}

// watches reports whether a leader starts rebalances for edits or signals.
func (b *balancer) watches() bool {
	return b.leadAgain != nil && b.dryRuns && (b.host.Member.Policy() != nil || len(b.host.Signals(nil)) > 0)
}

// OnNewClient implements [kgo.HookNewClient].
func (b *balancer) OnNewClient(cl *kgo.Client) {
	c := host.Client{Member: cl.GroupMetadata}
	c.Rebalance = func(int32, rejoin.Cause, string) { cl.ForceRebalance() }
	c.Group, _ = cl.OptValue(kgo.ConsumerGroup).(string)
	brokers := cluster{client: cl, group: c.Group}
	c.Connect = func() (host.Cluster, error) { return brokers, nil }
	c.Rack, _ = cl.OptValue(kgo.Rack).(string)
	instance, _ := cl.OptValue(kgo.InstanceID).(string)
	c.Static = instance != ""
	if c.Group != "" {
		c.Describe = brokers.describe
	}
	b.leadAgain = sync.OnceFunc(cl.ForceRebalance)

	// franz-go sends no heartbeats between JoinGroup and SyncGroup.
	session, _ := cl.OptValue(kgo.SessionTimeout).(time.Duration)
	rebalance, _ := cl.OptValue(kgo.RebalanceTimeout).(time.Duration)
	b.isRestart = func() bool { return c.Static && brokers.isStable(b.host.Name(), min(session, rebalance)/4) }
	member := b.host.Member
	member.Collector().LimitWait(min(session, rebalance))
	member.Attach(c)
	member.WatchPolicies(cl.Context())
	context.AfterFunc(cl.Context(), member.Stop)
}
