package saramawrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/record"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// isCooperative reports whether Sarama would rebalance cooperatively with the
// configured strategies.
func isCooperative(config *sarama.Config) bool {
	configured := balance.Configured(config)
	return len(configured) > 0 && balance.AllSupport(configured, sarama.RebalanceProtocolCooperative)
}

// assignorsFor returns the assignors as they run under config's protocol. In a
// cooperative group, an eager assignor is wrapped, or it would give a member
// partitions that another still owns. A nil stays, for check to report.
func (o *Options) assignorsFor(config *sarama.Config) []strategy.Assignor {
	list := slices.Clone(o.Assignors)
	for i, a := range list {
		if a != nil && isCooperative(config) && strategy.ProtocolOf(a) != strategy.ProtocolCooperative {
			list[i] = strategy.Cooperative(a)
		}
	}
	return list
}

// assignors holds the strategies for [Options.Assignors], for one member or for
// all members of an attachment.
type assignors struct {
	hosts   *host.Member
	list    []*balance.Strategy // one for each of the hosts, in order of preference
	brokers brokers
	meter   *meter
	relays  bool // handlers get a relay even without signals
	// mayBeReplaced says that the broker may have computed the last assignment.
	mayBeReplaced atomic.Bool
}

// newAssignors returns a strategy for each assignor. They keep the protocol of
// the strategies in the client's configuration.
func (o *Options) newAssignors(b brokers) (*assignors, error) {
	config := b.client.Config()
	cooperative := isCooperative(config)
	all := &assignors{brokers: b, meter: &meter{recorder: record.From(o.Metrics), log: o.logger(b.group)}}
	all.relays = cooperative && o.Callbacks != nil

	// The user data of "sticky" has no room for a rack. Only an explicit Rack
	// is an error. The default, Sarama's RackID, is left out.
	list := o.assignorsFor(config)
	isSticky := func(a strategy.Assignor) bool { return a.Name() == protocol.StickyName }
	if o.Rack != "" && slices.ContainsFunc(list, isSticky) {
		return nil, fmt.Errorf(`saramawrap: Rack does not work with an assignor named "sticky" either: %w`,
			host.ErrSticky)
	}

	var err error
	all.hosts, err = host.NewBlocking(host.Options{
		Labels: o.Labels, Capacity: o.Capacity, Rack: cmp.Or(o.Rack, config.RackID), Eager: !cooperative,
		UserData: slices.Clone(config.Consumer.Group.Member.UserData), Signals: &o.Signals,
		Logger: o.Logger, Events: record.Events(all.meter.recorder),
	}, list...)
	if err != nil {
		return nil, fmt.Errorf("saramawrap: %w", err)
	}
	all.hosts.Collector().LimitWait(leaderTime(config))

	for _, h := range all.hosts.Hosts {
		s := &balance.Strategy{
			Host: h, Client: b.client, Group: b.group, GroupsClient: !b.attached, Cooperative: cooperative,
		}

		// The leader looks the group up between JoinGroup and SyncGroup,
		// without heartbeats. A lookup that hangs must not use up its session
		// timeout.
		s.Timeout = min(host.DefaultTimeout, config.Consumer.Group.Session.Timeout/2)
		if b.attached { // its lookup of racks sends requests too
			s.Timeout = min(host.DefaultTimeout, config.Consumer.Group.Session.Timeout/4)
		}
		all.list = append(all.list, s)
	}
	return all, nil
}

// start starts the plugins, and watches the policies until ctx ends. member is
// [host.Client.Member]. isOwn reports whether a member ID belongs to this group
// or attachment. The leader finds itself by that, as Sarama does not name it.
func (all *assignors) start(
	ctx context.Context, rebalance host.Rebalance, member func() (string, int32), isOwn func(member string) bool,
) error {
	if r := all.meter.recorder; r != nil {
		if err := r.Serve(ctx, all.brokers.group, all.hosts); err != nil {
			return fmt.Errorf("saramawrap: %w", err)
		}
	}
	for _, s := range all.list {
		s.IsOwn = isOwn
	}

	all.hosts.Attach(host.Client{
		Group: all.brokers.group, Member: member, Connect: all.brokers.newCluster,
		Static: all.brokers.instanceID() != nil, Rack: subscriptionRack(all.brokers.client.Config()),
		Rebalance: func(_ int32, cause rejoin.Cause, reason string) { rebalance(cause, reason) },
		Describe: func(ctx context.Context, h *host.Host) (*edit.Description, error) {
			return all.list[slices.Index(all.hosts.Hosts, h)].Describe(ctx)
		},
	})
	all.hosts.WatchPolicies(ctx)
	all.hosts.StartPlugins(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, all.hosts.Stop)
	return nil
}

// rejoin implements Rejoin for a group or an attachment. Their Close ends open.
func (all *assignors) rejoin(open context.Context, rebalance host.Rebalance, reason string) error {
	switch {
	case open.Err() != nil:
		return sarama.ErrClosedConsumerGroup
	// Kafka rebalances for a follower's join only if it differs from the last.
	// Sarama's own strategies cannot be made to change it.
	case len(all.list) == 0:
		return errors.New("saramawrap: Rejoin needs Assignors")
	}

	// Ask each time, because the broker converts a group, and converts it back,
	// without a rebalance. DescribeGroups calls a converted group dead. A failed
	// request must not cost the rebalance.
	if all.mayBeReplaced.Load() {
		if state, _ := all.brokers.groupStateSoon(open); state == "Dead" {
			return errors.New("saramawrap: Rejoin cannot run the assignor, because the broker assigns the group; " +
				"stop the members that use group.protocol=consumer (KIP-848)")
		}
	}
	rebalance(rejoin.Asked, reason)
	return nil
}

// checkReplaced follows each assignment. led says that this process has
// computed the assignment.
func (all *assignors) checkReplaced(a *sarama.ConsumerGroupMemberAssignment, led bool) {
	if len(all.list) == 0 {
		return
	}

	// An assignment that the broker has computed has no user data. So a leader
	// need not ask the coordinator, and neither does a follower that has got
	// user data.
	all.mayBeReplaced.Store(!led && len(a.UserData) == 0)
	all.meter.checkReplaced(all.brokers, all.mayBeReplaced.Load())
}

// subscriptionLacksGeneration reports whether config.Version is too old for
// Sarama to put the generation into its subscriptions (KIP-792).
func subscriptionLacksGeneration(config *sarama.Config) bool {
	return !config.Version.IsAtLeast(sarama.V3_2_0_0)
}

// subscriptionRack returns the rack that Sarama puts into its subscriptions.
// The leader includes that rack in a static member's checksum. If the member
// left it out, each of its restarts would look like a change, and cause a
// rebalance.
func subscriptionRack(config *sarama.Config) string {
	if !config.Version.IsAtLeast(sarama.V3_5_0_0) {
		return ""
	}
	return config.RackID
}

// bridges returns the configured strategies that a member offers after those of
// its assignors, if it has any. It leaves out names that are offered already,
// because Sarama finds the chosen strategy by its name.
func (o *Options) bridges(all *assignors, offered []sarama.BalanceStrategy) (list []bridge) {
	if !o.Bridge && len(o.Assignors) > 0 {
		return nil
	}

	config := all.brokers.client.Config()
	static := config.Consumer.Group.Member.UserData
	for _, s := range balance.Configured(config) {
		isSame := func(other sarama.BalanceStrategy) bool { return other.Name() == s.Name() }
		if !slices.ContainsFunc(offered, isSame) {
			list = append(list, bridge{BalanceStrategy: s, static: static, assignors: all})
			offered = append(slices.Clip(offered), s)
		}
	}
	return list
}

// setStrategies makes config offer exactly these strategies.
func setStrategies(config *sarama.Config, list []sarama.BalanceStrategy) {
	config.Consumer.Group.Rebalance.Strategy = nil // it would override the list
	config.Consumer.Group.Rebalance.GroupStrategies = list
}

// A bridge offers one of the configured Sarama strategies beside the assignors;
// see [Options.Bridge]. It keeps that strategy's user data apart. Sarama would
// send the data of the last assignment, even an assignor's. Its sticky strategy
// cannot decode that, so a group that returns to it would get no assignment.
type bridge struct {
	sarama.BalanceStrategy
	static    []byte // Consumer.Group.Member.UserData
	assignors *assignors
}

// SupportedProtocols forwards an optional method, which embedding would hide
// from Sarama.
func (b bridge) SupportedProtocols() []sarama.RebalanceProtocol {
	all := []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative, sarama.RebalanceProtocolEager}
	return slices.DeleteFunc(all, func(p sarama.RebalanceProtocol) bool {
		return !balance.Supports(b.BalanceStrategy, p)
	})
}

// ownData returns the user data that the strategy itself provides, if any.
// Sarama sends that data if there is any, or else the data of the last
// assignment, or else the static data. The bridges keep this order.
func (b bridge) ownData(topics []string) (data []byte, ok bool) {
	provider, ok := b.BalanceStrategy.(sarama.SubscriptionUserDataBalanceStrategy)
	if !ok {
		return nil, false
	}

	data, err := provider.SubscriptionUserData(topics)
	if err != nil {
		sarama.Logger.Printf("strategy %q has no user data; sending the static data: %v\n", b.Name(), err)
	}
	return data, err == nil
}

// notify passes an assignment to the strategy, and tells the assignors that
// none of them is in effect.
func (b bridge) notify(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.assignors.hosts.Assigned(nil, nil)
	b.assignors.checkReplaced(a, false)
	if notified, ok := b.BalanceStrategy.(sarama.OnAssignmentBalanceStrategy); ok {
		notified.OnAssignment(a, generation)
	}
}

// A memberBridge is the bridge of one member.
type memberBridge struct {
	bridge
	offers   *offers
	received []byte // from the strategy's last assignment
}

func (b *memberBridge) SubscriptionUserData(topics []string) ([]byte, error) {
	b.offers.beforeJoin(b)
	if data, ok := b.ownData(topics); ok {
		return data, nil
	}
	if b.received != nil {
		return b.received, nil
	}
	return b.static, nil
}

func (b *memberBridge) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.received = a.UserData
	b.notify(a, generation)
	b.offers.synced(a, generation)

	// After a failed SyncGroup, Sarama gives its cooperative strategy the new
	// generation, but does not recognise the strategy inside a bridge. Java before
	// 3.4 would reassign the partitions of a member with an old generation.
	if b.Name() == sarama.CooperativeStickyBalanceStrategyName {
		b.offers.redate = func(generation int32) { b.notify(a, generation) }
	}
}

// A sharedBridge is the bridge of all members of an attachment.
type sharedBridge struct {
	bridge
	attachment *Attachment
}

// SubscriptionUserData precedes each join. Sarama does not say which member is
// joining, so it looks for the last assignment by the topics. If several
// members match, it leaves the choice to Sarama; see [errEcho].
func (b sharedBridge) SubscriptionUserData(topics []string) ([]byte, error) {
	if data, ok := b.ownData(topics); ok {
		return data, nil
	}

	switch last := b.attachment.roster.last(b.Name(), topics); {
	case len(last) == 0 || last[0].userData == nil:
		return b.static, nil
	case len(last) == 1:
		return last[0].userData, nil
	}
	return nil, errEcho
}

func (b sharedBridge) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.attachment.synced(newReceipt(b.Name(), a, generation))
	b.notify(a, generation)
}
