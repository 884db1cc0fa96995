package balance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// withRacks adds the racks of partitions; see [lookUp].
func (s *Strategy) withRacks(topics []strategy.Topic, refresh bool) ([]strategy.Topic, error) {
	if s.Client == nil || len(topics) == 0 {
		return topics, nil
	}

	// An assignment without locality is better than an error, after which some
	// libraries close the group.
	var inputs []string
	linkMayNeed := func(link describe.Link) bool { return mayNeedRacks(link.Assignor) }
	if mayNeedRacks(s.Host.Chain) || slices.ContainsFunc(s.Host.Chain.Links, linkMayNeed) {
		inputs = []string{strategy.InputRacks, strategy.InputLeaderRacks}
	}

	found, err := lookUp(s, "the racks of partitions", func() ([]strategy.Topic, error) {
		found := slices.Clone(topics) // an attempt that has timed out may go on
		return found, s.setRacks(found, refresh)
	}, inputs...)
	if found == nil {
		return topics, err
	}
	return found, err
}

// mayNeedRacks reports false if an assignor declares no inputs, or declares racks
// only for locality.
func mayNeedRacks(a strategy.Assignor) bool {
	user, declares := strategy.As[strategy.InputUser](a)
	prefers := call.TraitsOf(user).PrefersRacks
	return declares && (prefers == nil || !prefers())
}

// setRacks sets the racks of each topic's partitions. An error means that some
// are missing.
func (s *Strategy) setRacks(topics []strategy.Topic, refresh bool) (failure error) {
	client := s.Client
	if refresh {
		names := make([]string, len(topics))
		for i := range topics {
			names[i] = topics[i].Name
		}

		// One partition without a leader fails the refresh, and one silent broker
		// can hold it up. Neither must keep the group from being assigned.
		ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(s.Timeout, host.DefaultTimeout)/2)
		defer cancel()
		_, err := guard.Await(ctx, func() (any, error) { return nil, client.RefreshMetadata(names...) })
		if err != nil {
			s.Host.Logger().Warn("refreshing the racks of partitions failed; using the known ones", "error", err)
		}
	}

	// The client never learns the rack of a broker that it has first met as a
	// coordinator.
	brokers := client.Brokers()
	if refresh && slices.ContainsFunc(brokers, func(b *sarama.Broker) bool { return b.Rack() == "" }) {
		listed, err := listBrokers(client, topics[0].Name)
		failure = err
		brokers = append(brokers, listed...)
	}

	racks := map[int32]string{}
	for _, b := range brokers {
		racks[b.ID()] = b.Rack()
	}
	maps.DeleteFunc(racks, func(_ int32, rack string) bool { return rack == "" })

	for i := range topics {
		topic := &topics[i]

		// Look up leaders only for writable partitions. For a leaderless
		// partition, client.Leader would wait for an election.
		led, _ := client.WritablePartitions(topic.Name) // client.Replicas below returns the same error
		if n := len(led); len(racks) == 0 && n > 0 && n == int(topic.Partitions) && int(led[n-1]) == n-1 {
			continue // no partition has a rack, and none is missing
		}
		for partition := range topic.Partitions {
			replicas, err := client.Replicas(topic.Name, partition)
			if err != nil && !errors.Is(err, sarama.ErrReplicaNotAvailable) {
				failure = fmt.Errorf("topic %s: %w", topic.Name, err)
				break
			}

			leader := int32(-1)
			if _, ok := slices.BinarySearch(led, partition); ok {
				if b, err := client.Leader(topic.Name, partition); err == nil {
					leader = b.ID()
				}
			}
			host.SetRacks(topic, partition, leader, replicas, racks)
		}
	}
	return failure
}

// listBrokers asks for the cluster's brokers. It names a topic, because the
// response would otherwise list all topics.
func listBrokers(client sarama.Client, topic string) ([]*sarama.Broker, error) {
	broker := client.LeastLoadedBroker()
	if broker == nil {
		return nil, sarama.ErrOutOfBrokers
	}

	response, err := broker.GetMetadata(sarama.NewMetadataRequest(client.Config().Version, []string{topic}))
	if err != nil {
		Reconnect(client, broker)
		return nil, err
	}
	return response.Brokers, nil
}
