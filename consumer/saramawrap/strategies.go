package saramawrap

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/adapter"
	"github.com/assignkit/assignkit/strategy"
)

// isCooperative reports whether Sarama would rebalance cooperatively with the
// configured strategies.
func isCooperative(config *sarama.Config) bool {
	configured := balance.Configured(config)
	return len(configured) > 0 && balance.AllSupport(configured, sarama.RebalanceProtocolCooperative)
}

// assignorsFor returns the assignors as they run under config's protocol.
func (o *Options) assignorsFor(config *sarama.Config) []strategy.Assignor {
	list := slices.Clone(o.Assignors)
	for i, a := range list {
		if a != nil && isCooperative(config) && strategy.ProtocolOf(a) != strategy.ProtocolCooperative {
			list[i] = strategy.Cooperative(a)
		}
	}
	return list
}

// newStrategies returns a strategy for each assignor. They keep the protocol of
// the strategies in the client's configuration.
func (o *Options) newStrategies(b brokers) ([]*balance.Strategy, error) {
	config := b.client.Config()
	cooperative := isCooperative(config)

	var list []*balance.Strategy
	for _, a := range o.assignorsFor(config) {
		options := adapter.Options{
			Labels: o.Labels, Capacity: o.Capacity, Rack: o.Rack, Logger: o.Logger, Eager: !cooperative,
		}
		if a.Name() != protocol.StickyName { // its user data has no room for a rack
			options.Rack = cmp.Or(o.Rack, config.RackID)
		}

		host, err := adapter.New(a, options)
		if errors.Is(err, adapter.ErrSticky) && o.Rack != "" {
			return nil, fmt.Errorf("saramawrap: %w; Rack does not work with it either", err)
		}
		if err != nil {
			return nil, fmt.Errorf("saramawrap: %w", err)
		}
		list = append(list, &balance.Strategy{
			Host: host, Client: b.client, Group: b.group, GroupsClient: !b.apart, Cooperative: cooperative,
		})
	}
	return list, nil
}

// subscriptionRack returns the rack that Sarama puts into its subscriptions.
// The leader includes it in a static member's checksum.
func subscriptionRack(config *sarama.Config) string {
	if !config.Version.IsAtLeast(sarama.V3_5_0_0) {
		return ""
	}
	return config.RackID
}

// bridges returns the configured strategies that a member offers after those of
// its assignors.
func (o *Options) bridges(config *sarama.Config, offered []sarama.BalanceStrategy) (list []bridge) {
	if !o.Bridge {
		return nil
	}

	names := map[string]bool{}
	for _, s := range offered {
		names[s.Name()] = true
	}
	for _, s := range balance.Configured(config) {
		if !names[s.Name()] {
			list = append(list, bridge{BalanceStrategy: s, static: config.Consumer.Group.Member.UserData})
		}
		names[s.Name()] = true
	}
	return list
}

// setStrategies makes config offer exactly these strategies.
func setStrategies(config *sarama.Config, list []sarama.BalanceStrategy) {
	config.Consumer.Group.Rebalance.Strategy = nil // it would override the list
	config.Consumer.Group.Rebalance.GroupStrategies = list
}
