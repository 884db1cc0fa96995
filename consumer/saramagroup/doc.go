// Package saramagroup is a sarama.ConsumerGroup that runs on assignkit's consumer.
// A program switches by calling its constructor in place of Sarama's:
//
//	group, err := saramagroup.NewConsumerGroup(brokers, "billing", config)
//
// The member follows the sarama.Config, including its balance strategies, so it
// shares a group with members that still use Sarama. Handlers see the same
// sessions, and the loop around Consume stays as it is.
//
// [Options] enable assignkit's assignors and its hand-over, which moves
// partitions without a pause. The handler needs no change:
//
//	options := saramagroup.Options{Assignors: []strategy.Assignor{load.Assignor{}}}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// Each group is also a [Group], for probes and metrics.
//
// docs/migrate/from-sarama.md explains how to migrate a live group, and lists
// the differences from Sarama.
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
package saramagroup
