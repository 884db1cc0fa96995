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
// partitions with only a short pause. The handler needs no change:
//
//	options := saramagroup.Options{Assignors: []strategy.Assignor{load.Assignor{}}}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// Each group is also a [Group], for probes and metrics.
//
// docs/migrate/from-sarama.md explains how to migrate a live group, and lists
// the differences from Sarama.
package saramagroup
