package balance

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// withRacks adds the racks of partitions, which Sarama does not pass to a
// strategy. If the lookup fails, withRacks logs the error, and some racks may
// be missing.
func (s *Strategy) withRacks(topics []strategy.Topic, refresh bool) []strategy.Topic {
	if s.Client == nil || len(topics) == 0 {
		return topics
	}

	const failed = "looking up the racks of partitions failed"
	done := make(chan []strategy.Topic, 1)
	go func() { // Sarama's calls cannot be cancelled
		found := slices.Clone(topics)
		if err := lookUpRacks(s.Client, found, refresh); err != nil {
			s.Host.Logger().Warn(failed, "error", err)
		}
		done <- found
	}()

	select {
	case found := <-done:
		return found
	case <-time.After(cmp.Or(s.Timeout, host.DefaultTimeout)):
		s.Host.Logger().Warn(failed, "error", "timed out")
		return topics
	}
}

// lookUpRacks sets the racks of each topic's partitions. If the metadata
// refresh fails, it uses the client's cached metadata.
func lookUpRacks(client sarama.Client, topics []strategy.Topic, refresh bool) error {
	var failure error
	if refresh {
		names := make([]string, len(topics))
		for i := range topics {
			names[i] = topics[i].Name
		}
		failure = client.RefreshMetadata(names...)
	}

	// The client never learns the rack of a broker that it has first met as a
	// coordinator.
	brokers := client.Brokers()
	if refresh && slices.ContainsFunc(brokers, func(b *sarama.Broker) bool { return b.Rack() == "" }) {
		listed, err := listBrokers(client, topics[0].Name)
		failure = cmp.Or(failure, err)
		brokers = append(brokers, listed...)
	}

	racks := map[int32]string{}
	for _, b := range brokers {
		racks[b.ID()] = b.Rack()
	}

	for i := range topics {
		topic := &topics[i]

		// Look up leaders only for writable partitions. For a leaderless
		// partition, client.Leader would wait for an election.
		led, _ := client.WritablePartitions(topic.Name) // client.Replicas below returns the same error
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

// listBrokers asks for the cluster's brokers. It names a topic, or the response
// would have all.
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
