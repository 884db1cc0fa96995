// Package assignkit is a toolkit for Kafka consumer groups. It lets you decide
// which member of a group reads each partition, and it tells your program when
// that changes. This package is only an overview, so import the packages below.
//
// # Adding assignkit to a Sarama program
//
// An assignor is the code that decides who reads each partition. The simplest
// assignor is a function that chooses the owner of one partition:
//
//	modulo := strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
//		return c.Members[int(c.Partition)%len(c.Members)]
//	})
//
// Package saramawrap, the wrapper, runs the assignor in Sarama's own consumer
// group. Your handler and your loop around Consume stay as they are:
//
//	options := saramawrap.Options{Assignors: []strategy.Assignor{modulo}}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// Most programs need these three packages:
//
//   - [github.com/assignkit/assignkit/consumer/saramawrap] is the wrapper.
//   - [github.com/assignkit/assignkit/strategy] defines assignors.
//   - [github.com/assignkit/assignkit/callbacks] defines OnAssign, OnRevoke and
//     OnLost, which run when a member gains or loses partitions.
//
// # Other assignors
//
//   - [github.com/assignkit/assignkit/strategies/sticky] evens out the
//     partition counts with the fewest moves. The other built-in assignors,
//     such as range and round robin, are in the same directory.
//   - [github.com/assignkit/assignkit/strategies/rules] reads a policy from a
//     YAML file, which you can edit while the group runs.
//   - [github.com/assignkit/assignkit/plugin] runs an assignor that is a
//     separate executable.
//
// # Testing and previewing
//
// Package [github.com/assignkit/assignkit/strategy/strategytest] tests an
// assignor, and [github.com/assignkit/assignkit/consumer/consumertest] tests
// callbacks. Neither needs a broker.
//
// The command [github.com/assignkit/assignkit/cmd/assignctl] shows which
// partitions an assignor would move. This example adds a fourth member:
//
//	assignctl simulate --topics orders=12 --members 3 --join 1
//
// Packages [github.com/assignkit/assignkit/simulation] and
// [github.com/assignkit/assignkit/bench] run such previews from Go.
//
// # Other clients
//
//   - [github.com/assignkit/assignkit/consumer/saramagroup] runs your Sarama
//     handler on assignkit's own consumer. That shortens the pauses of a
//     rebalance, and lets the group balance by measured load.
//   - [github.com/assignkit/assignkit/consumer] is that consumer with its own
//     API, which adds batches, parallel workers and retries.
//   - [github.com/assignkit/assignkit/franzbalancer] runs an assignor in
//     franz-go.
//
// The manual is in the module's docs directory.
package assignkit
