package consumer

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/adapter"
	"github.com/assignkit/assignkit/strategy"
)

// BalanceStrategy adapts an assignor for a plain [sarama.ConsumerGroup]. Put
// the result into Consumer.Group.Rebalance.GroupStrategies of a
// [sarama.Config]. For a nil assignor, BalanceStrategy returns nil, which
// Sarama rejects. To send labels, a capacity or a rack, use
// [BalanceStrategyFor]. If you create the group yourself, prefer package
// saramawrap, which also applies edited policies and has callbacks.
//
// The strategy has the assignor's name and rebalance protocol. For a
// cooperative group, wrap the assignor in [strategy.Cooperative], and list only
// cooperative strategies: Sarama runs a mixed list eagerly. Cooperative groups
// need Sarama's Version to be 2.4 or later. From Version 3.2, members also send
// the generation of their owned partitions. In such a group, Sarama calls Setup
// only once. An assignor from [strategy.Choose] is cooperative too.
//
// If the assignor panics, fails, takes more than 5 s or returns an invalid
// assignment, the strategy logs the failure to slog.Default(). It then uses the
// last-resort assignor of [strategy.Fallback]. A [*strategy.FallbackAssignor]
// keeps its own timeouts and logger. Keep timeouts well below
// Consumer.Group.Session.Timeout, because Sarama sends no heartbeats while the
// assignor runs.
//
// Make one strategy for each ConsumerGroup; the assignor may be shared. Sharing
// a strategy causes no data races or invalid assignments, but it has two
// drawbacks. Eager "sticky" members claim each other's partitions, which causes
// needless moves. Also, an assignor's user data may not arrive.
//
// # User data
//
// Members send the data of the assignor's [strategy.UserDataProvider], in the
// same envelope as a [Consumer]. Without a provider, members send no user data,
// except that "cooperative-sticky" members send their generation, as Kafka's
// clients do. With the protocol name "sticky", members always send their
// previous partitions in Kafka's format, and no assignor data. Eager members
// with other protocol names do not report their previous partitions.
// Consumer.Group.Member.UserData is never sent.
//
// Under a protocol name of your own, the leader blocks the group's conversion to
// KIP-848. To allow it, use [BalanceStrategyFor].
//
// # What the assignor does not see
//
// Sarama does not reveal the group's name, leader or generation, instance ids,
// or the racks of partitions. The assignor sees empty values or
// [strategy.NoGeneration] instead, and static members are ordered by member id.
// A member's rack is known only if the member sends it, and Sarama members do
// not. There are no signals and no uptimes. A [strategy.Notifier] gets no group
// or member id. If Sarama cannot decode a member's metadata, the leader's
// session ends before any strategy is called.
func BalanceStrategy(a strategy.Assignor) sarama.BalanceStrategy {
	host, err := adapter.New(a, adapter.Options{Minimal: true, Fix: saramaFix})
	if err != nil {
		return nil // a is nil
	}

	host.StartPlugins()
	return &balance.Strategy{Host: host, Cooperative: host.Cooperative()}
}

// saramaFix is the advice that is logged when the group needs a rebalance. A
// Sarama strategy cannot trigger a rebalance itself.
const saramaFix = "add or remove a member, or use package saramawrap"

// BalanceOptions configures [BalanceStrategyFor]. The zero value is valid.
type BalanceOptions struct {
	// Labels describe this member to the leader's assignor.
	Labels map[string]string
	// Capacity is this member's share of the load, relative to other members.
	// The default is 1.
	Capacity int32
	// Rack is this member's rack. It is sent in the user data, because Sarama
	// does not send its RackID to the leader.
	Rack string
	// Client, if not nil, is a client of the same cluster. The leader uses it
	// to look up the racks of partitions. Set it on every member if the
	// assignor uses racks. Close it after closing the consumer group.
	Client sarama.Client
	// Timeout limits the time for an assignment, fallbacks included. It also
	// limits each lookup of racks or instance ids through Client. If it is 0,
	// each assignor gets 5 s, or the Timeout of its
	// [strategy.FallbackAssignor], and each lookup gets 5 s.
	Timeout time.Duration
	// Logger logs each assignment, failed assignors and unassigned partitions.
	// The default is the FallbackAssignor's logger, or else slog.Default().
	Logger *slog.Logger
	// Group is the group's name, which is passed to the assignor. If Client is
	// set too, the leader looks up instance ids. A static member then logs a
	// warning if it restarts with changed settings. Without the leader's
	// lookup, the member cannot detect such a change. It then warns at every
	// start, if it has labels or a capacity and its Client is configured with
	// the InstanceId.
	Group string
	// Conversion has the same meaning as [Config.Conversion].
	Conversion Conversion
}

// BalanceStrategyFor is like [BalanceStrategy], but the member describes itself
// as a [Consumer] does: with labels, a capacity, a rack and its previous
// partitions. Set Sarama's Version to 3.2 or later, so that cooperative
// members also send their generation.
//
// It fails for invalid options, and with [ErrSticky] if the protocol name is
// "sticky" and there are labels, a capacity or a rack.
func BalanceStrategyFor(a strategy.Assignor, opts BalanceOptions) (sarama.BalanceStrategy, error) {
	host, err := adapter.New(a, adapter.Options{
		Labels: opts.Labels, Capacity: opts.Capacity, Rack: opts.Rack, Timeout: opts.Timeout, Logger: opts.Logger,
		Conversion: string(opts.Conversion), Fix: saramaFix, MayBeEager: true,
		Static: opts.Client != nil && opts.Client.Config().Consumer.Group.InstanceId != "",
	})
	switch {
	case errors.Is(err, adapter.ErrSticky) && opts.Rack != "":
		return nil, fmt.Errorf("%w; Rack does not work with it either", ErrSticky)
	case errors.Is(err, adapter.ErrSticky):
		return nil, ErrSticky
	case err != nil:
		return nil, fmt.Errorf("consumer: %w", err)
	}

	host.StartPlugins()
	return &balance.Strategy{
		Host: host, Client: opts.Client, Group: opts.Group, Timeout: opts.Timeout, Cooperative: host.Cooperative(),
	}, nil
}
