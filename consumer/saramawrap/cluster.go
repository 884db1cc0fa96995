package saramawrap

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// newClient returns a client that is separate from the application's. It
// connects when it is first used.
func newClient(addrs []string, config *sarama.Config) (sarama.Client, error) {
	own := withOwnMetrics(config)
	own.Metadata.Full = false                   // or NewClient would connect at once
	own.Metadata.AllowAutoTopicCreation = false // a deleted topic must not come back
	return connectClient(addrs, own)
}

// connectClient is [sarama.NewClient], which may change config. Sarama checks
// config before that change, and afterwards only finds no broker available.
func connectClient(addrs []string, config *sarama.Config) (sarama.Client, error) {
	version := config.Version
	client, err := sarama.NewClient(addrs, config)
	if config.Version == version || config.Validate() == nil {
		return client, err
	}

	if err == nil {
		_ = client.Close() // its error would hide the cause
	}
	return nil, fmt.Errorf("saramawrap: Sarama lowers Version to %v for Azure Event Hubs, so remove the settings "+
		"that need more, and use an eager strategy: %w", config.Version, config.Validate())
}

// A cluster implements [host.Cluster], by which the leader measures lag and
// rate. It has a client of its own, because a broker serves a connection's
// requests in order. On a shared connection, a measurement would wait for a
// join or a fetch, and heartbeats would wait for the measurement.
type cluster struct {
	brokers
	fresh atomic.Bool // no lookup has failed since the last metadata refresh
}

// newCluster connects through the seeds and the brokers that are known by now.
// The seeds of the application's own client are unknown.
func (b brokers) newCluster() (host.Cluster, error) {
	addrs := slices.Clone(b.seeds)
	for _, broker := range b.client.Brokers() {
		addrs = append(addrs, broker.Addr())
	}

	client, err := newClient(addrs, b.client.Config())
	if err != nil {
		return nil, err
	}
	return &cluster{brokers: brokers{client: client, group: b.group}}, nil
}

func (c *cluster) Committed(ctx context.Context, parts []strategy.TopicPartition) (host.Offsets, host.Failures, error) {
	committed, err := c.committed(ctx, partitionlist.ToMap(strategy.ByTopic(parts)))
	offsets := make(host.Offsets, len(committed))
	for p, o := range committed {
		offsets[p] = o.Offset
	}
	return offsets, nil, err
}

// ByLeader groups partitions by the broker that leads them, and leaves out
// those without a leader. It refreshes the metadata first if the caller says
// that it is stale, or if a lookup has failed. It returns what it has found
// even with an error.
func (c *cluster) ByLeader(
	ctx context.Context, parts []strategy.TopicPartition, stale bool,
) (map[int32][]strategy.TopicPartition, error) {
	return guard.Await(ctx, func() (led map[int32][]strategy.TopicPartition, failure error) {
		// Without topics, RefreshMetadata would fetch those of the whole
		// cluster.
		if wasFresh := c.fresh.Swap(true); (stale || !wasFresh) && len(parts) > 0 {
			failure = c.client.RefreshMetadata(partitionlist.NamesOf(parts)...)
		}

		led = map[int32][]strategy.TopicPartition{}
		for _, t := range strategy.ByTopic(parts) {
			// For a partition without a leader, client.Leader would wait for an
			// election.
			writable, err := c.client.WritablePartitions(t.Topic)
			failure = cmp.Or(failure, err)
			for _, p := range t.Partitions {
				if _, ok := slices.BinarySearch(writable, p); !ok {
					continue
				}
				if leader, err := c.client.Leader(t.Topic, p); err == nil {
					led[leader.ID()] = append(led[leader.ID()], strategy.TopicPartition{Topic: t.Topic, Partition: p})
				}
			}
		}
		return led, failure
	})
}

// ListOffsets asks one broker for the offset at each partition's timestamp. It
// sends one request for each distinct timestamp.
func (c *cluster) ListOffsets(
	ctx context.Context, node int32, timestamps host.Offsets,
) (host.Offsets, host.Failures, error) {
	l, err := guard.Await(ctx, func() (listing, error) {
		leader, err := c.client.Broker(node)
		if err != nil {
			return listing{}, err
		}

		l := newListing()
		byTimestamp := map[int64][]strategy.TopicPartition{}
		for p, timestamp := range timestamps {
			byTimestamp[timestamp] = append(byTimestamp[timestamp], p)
			l.found[p] = -1 // stays if a search finds no record
		}
		for timestamp, parts := range byTimestamp {
			c.askLeader(leader, parts, timestamp, l)
		}
		return l, nil
	})

	// A broker that is gone cannot say that it no longer leads. So any failure
	// makes ByLeader refresh the metadata.
	if err != nil || len(l.failed) > 0 {
		c.fresh.Store(false)
	}

	// ErrMoved has the caller look for the partition's new leader.
	for p, failure := range l.failed {
		if transport.KindOf(failure).NeedsLeader() {
			l.failed[p] = host.ErrMoved
		}
	}
	return l.found, l.failed, err
}

// Start returns Offsets.Initial. Sarama's OffsetOldest and OffsetNewest are the
// timestamps that ListOffsets takes for the log's oldest offset and its end.
func (c *cluster) Start(strategy.TopicPartition) (at int64, isTimestamp bool) {
	return c.client.Config().Consumer.Offsets.Initial, true
}

func (c *cluster) Close() { _ = c.client.Close() } // it fails only for a closed client
