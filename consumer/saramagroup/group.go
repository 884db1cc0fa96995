package saramagroup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// A Group is a sarama.ConsumerGroup that also reports its state. Every group
// that this package returns is a Group:
//
//	http.Handle("/ready", health.Ready(group.(saramagroup.Group)))
//
// The state is "down" while no member runs, as before the first Consume, and
// "ended" after Close. Between two calls of Consume the member stays ready,
// until it leaves after the session timeout. The gauge members_needed needs the
// load assignor, or MeasureLoad set in Options.Configure.
type Group interface {
	sarama.ConsumerGroup
	// Stats is like [consumer.Consumer.Stats]. The state is "down" while no
	// member runs, as before the first Consume, and "ended" after Close.
	Stats() consumer.Stats
	// Ready is like [consumer.Consumer.Ready]. It returns
	// [consumer.ErrNotRunning] while no member runs.
	Ready() error
	// Rejoin is like [consumer.Consumer.Rejoin]. It returns
	// [consumer.ErrNotRunning] while no member runs.
	Rejoin(reason string) error
}

// NewConsumerGroup replaces [sarama.NewConsumerGroup].
//
// # Settings
//
// A partition prefetches 4 MiB by default, which grows to hold two fetches. If
// you lower Fetch.Default, it prefetches twice that or twice Fetch.Min,
// whichever is larger.
//
// Under a memory limit below 2 GiB, all partitions together prefetch an eighth
// of it; see [consumer.Config.Buffer]. Above about 100 partitions for each 256 MiB
// of the limit, their channels get shorter too: 29 records at 300 partitions, and
// at least 16. Neither applies if you raise ChannelBufferSize.
//
// A field that you change between two calls of Consume takes effect through a
// new member, and so a rebalance.
//
// Version and ApiVersionsRequest apply as in Sarama, so SASL v0 and tests with
// sarama.MockBroker work. Sarama's default Version counts as unset if the
// broker reports its versions and a cluster id. KIP-848 ignores both settings,
// and needs SASL v1.
//
// # Differences at shutdown
//
//   - If Close is called during a join, Consume returns ErrClosedConsumerGroup
//     at once. Sarama waits for the join, and runs an empty session.
//   - If the context is cancelled before the join, Consume returns its error at
//     once. Sarama does so after the metadata refresh.
//   - If the shared client is closed first, Close still leaves the group.
//     Sarama's Close fails, and the group waits for the session timeout.
//
// # Differences for a strategy
//
//   - If Consume is cancelled and called again, the group rebalances only if
//     the member leads with a strategy of your own. With Sarama, it does if the
//     member leads, or if its user data has changed.
//   - SubscriptionUserData is called before each rebalance and after each
//     assignment, with sorted topics. The member waits 2 s for each call of it
//     or of OnAssignment. Sarama asks at each attempt to join, with the topics
//     in your order, and has no time limit.
//   - In Plan, a member's Version is 3, and its GenerationID is that of the
//     last assignment. With Sarama they depend on the member's settings, and an
//     eager member's generation is -1.
//   - If a partition moves with HandOver, a second Plan follows.
//   - If Plan returns an error, no other assignor is tried. With HandOver, the
//     leader loses its partitions, so records since its last commit repeat.
//     Sarama has committed its marks by then.
//   - An invalid plan, as with a partition given twice, is logged and replaced
//     by a valid one. Sarama uses it.
//
// # Other details
//
//   - Close skips the hand-over unless Rebalance.Timeout is longer than
//     Heartbeat.Interval.
//   - As in Sarama, PauseAll pauses only the present claims. Pause also works
//     for the partitions of a running OnAssign.
//   - As in Sarama, OffsetNewest is looked up after Setup. During Setup, the
//     member can be ready without knowing its start offsets.
//   - The group gives its own Sarama client the consumer's dialer, so Sarama's
//     log says "using proxy". That client needs a whole metadata response
//     within Net.ReadTimeout.
func NewConsumerGroup(addrs []string, groupID string, config *sarama.Config) (sarama.ConsumerGroup, error) {
	return Options{}.NewConsumerGroup(addrs, groupID, config)
}

// NewConsumerGroupFromClient replaces [sarama.NewConsumerGroupFromClient]. The member
// follows the client's configuration and brokers, and opens its own connections. The
// caller closes the client.
func NewConsumerGroupFromClient(groupID string, client sarama.Client) (sarama.ConsumerGroup, error) {
	return Options{}.NewConsumerGroupFromClient(groupID, client)
}

// NewConsumerGroup is the function [NewConsumerGroup] with options.
func (o Options) NewConsumerGroup(addrs []string, groupID string, config *sarama.Config) (sarama.ConsumerGroup, error) {
	if config == nil {
		config = sarama.NewConfig()
	}
	client, err := newClient(addrs, config) // fails with the same errors as Sarama's constructor
	if err != nil {
		return nil, err
	}
	g, err := o.newGroup(groupID, client, config)
	if err != nil {
		_ = client.Close() // a Close error would hide the original error
		return nil, err
	}
	g.seeds = slices.Clone(addrs)
	return g, nil
}

// NewConsumerGroupFromClient is the function [NewConsumerGroupFromClient] with options.
func (o Options) NewConsumerGroupFromClient(groupID string, client sarama.Client) (sarama.ConsumerGroup, error) {
	if client == nil {
		return nil, sarama.ConfigurationError("client must not be nil")
	}
	if client.Closed() {
		return nil, sarama.ErrClosedClient
	}
	g, err := o.newGroup(groupID, client, client.Config())
	if err != nil {
		return nil, err
	}
	return g, nil
}

// A group runs one member at a time. The member keeps running between calls of
// Consume, until Close, a failure, or a session timeout without a call.
type group struct {
	opts  Options
	id    string
	given *sarama.Config // the application's, which it may change between calls of Consume
	seeds []string       // bootstrap addresses; nil if the application supplied the client

	closing   context.Context
	close     context.CancelFunc
	closeOnce sync.Once
	closed    atomic.Bool
	errors    errorChannel
	shared    dropin.Group
	latest    atomic.Pointer[member] // nil before the first Consume

	// turn is a lock that Consume holds, and guards the fields below. The lock
	// is a channel because waiting for a mutex would stop a test's virtual
	// clock.
	turn     chan struct{}
	client   lookups
	settings *settings
	member   *member // nil if no member is running
	fencedID string  // the member id that another process has replaced, if any
}

var _ Group = (*group)(nil)

func (o *Options) newGroup(groupID string, client sarama.Client, given *sarama.Config) (*group, error) {
	s, err := o.newSettings(groupID, given, client.Config())
	if err != nil {
		return nil, err
	}
	g := &group{
		opts: *o, id: groupID, given: given, client: newLookups(client), settings: s,
		turn: make(chan struct{}, 1), errors: errorChannel{c: make(chan error, given.ChannelBufferSize)},
	}
	g.closing, g.close = context.WithCancel(context.Background())
	return g, nil
}

func (g *group) sharesClient() bool { return g.seeds == nil }

func (g *group) Errors() <-chan error { return g.errors.c }

// Close waits for Consume to return. As in Sarama, it returns the last unread
// error from the Errors channel.
func (g *group) Close() (err error) {
	g.closeOnce.Do(func() {
		g.errors.refuse()
		g.close()
		g.turn <- struct{}{}
		err = g.leave()
		g.closed.Store(true)
		unread := g.errors.close()
		if unread != nil {
			err = unread
		}
		closeErr := g.releaseClient()
		if closeErr != nil {
			err = closeErr
		}
	})
	return err
}

// releaseClient closes the group's own client. The member's metrics have the
// same names as the client's, so they stay registered while it is open.
func (g *group) releaseClient() (err error) {
	if !g.sharesClient() {
		err = g.client.close()
	}
	if g.client.Closed() {
		g.settings.registry.Release()
	}
	return err
}

func (g *group) Stats() consumer.Stats {
	s := consumer.Stats{Group: g.id, Generation: strategy.NoGeneration, State: membership.Ended.String()}
	if m := g.latest.Load(); m != nil {
		s = m.consumer.Stats()
	}
	if s.State == membership.Ended.String() && !g.closed.Load() { // the next Consume starts a member
		s.State = membership.Down.String()
	}
	return s
}

func (g *group) Ready() error {
	m := g.latest.Load()
	switch {
	case g.closed.Load():
		return errors.Join(consumer.ErrNotRunning, sarama.ErrClosedConsumerGroup)
	case m == nil:
		return consumer.ErrNotRunning
	}
	return m.consumer.Ready()
}

func (g *group) Rejoin(reason string) error {
	if m := g.latest.Load(); m != nil {
		return m.consumer.Rejoin(reason)
	}
	return consumer.ErrNotRunning
}

func (g *group) Pause(partitions map[string][]int32) {
	if m := g.latest.Load(); m != nil {
		m.sessions.PauseAdded(partitions)
		m.sessions.Pause(in(partitions))
	}
}

func (g *group) PauseAll() {
	if m := g.latest.Load(); m != nil {
		m.sessions.Pause(all)
	}
}

func (g *group) Resume(partitions map[string][]int32) { g.resume(in(partitions)) }
func (g *group) ResumeAll()                           { g.resume(all) }

func (g *group) resume(matches func(strategy.TopicPartition) bool) {
	if m := g.latest.Load(); m != nil {
		m.sessions.Resume(matches)
	}
}

func all(strategy.TopicPartition) bool { return true }

func in(partitions map[string][]int32) func(strategy.TopicPartition) bool {
	return func(p strategy.TopicPartition) bool { return slices.Contains(partitions[p.Topic], p.Partition) }
}
