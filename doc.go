// Package assignkit is the overview of a toolkit for deciding which member of a
// Kafka consumer group reads which partition. It has no code: import the
// packages below.
//
// # Consuming
//
//   - [github.com/assignkit/assignkit/consumer/saramawrap] adds assignors and
//     callbacks to Sarama's own consumer group. Start with its Options.
//   - [github.com/assignkit/assignkit/callbacks] has OnAssign, OnRevoke and
//     OnLost, which run when partitions move.
//   - [github.com/assignkit/assignkit/consumer/consumertest] tests your
//     callbacks.
//   - [github.com/assignkit/assignkit/consumer/saramagroup] replaces Sarama's
//     consumer group, for short pauses and balancing by load.
//   - [github.com/assignkit/assignkit/consumer] also replaces your handler and
//     loop, and adds batches, workers and retries.
//
// # Assigning partitions
//
// Package [github.com/assignkit/assignkit/strategy] defines assignors. The
// simplest one is a function that chooses each partition's owner:
//
//	modulo := strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
//		return c.Members[int(c.Partition)%len(c.Members)]
//	})
//
// List it in the wrapper's options, and create the group from them:
//
//	options := saramawrap.Options{Assignors: []strategy.Assignor{modulo}}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// These packages go with it:
//
//   - [github.com/assignkit/assignkit/strategy/strategytest] checks an assignor.
//   - [github.com/assignkit/assignkit/strategies/sticky] is the default, and
//     [github.com/assignkit/assignkit/strategies/rules] reads a policy from a
//     file.
//   - [github.com/assignkit/assignkit/strategies/range] gives each member a
//     contiguous chunk of each topic. The other built-in assignors are beside
//     it.
//   - [github.com/assignkit/assignkit/plugin] runs an assignor as an executable
//     of its own.
//   - [github.com/assignkit/assignkit/franzbalancer] runs one in franz-go.
//
// # Previewing a change
//
// The command [github.com/assignkit/assignkit/cmd/assignctl] shows what an
// assignor would move, without a broker:
//
//	assignctl simulate --topics orders=12 --members 3 --join 1
//
// Packages [github.com/assignkit/assignkit/simulation] and
// [github.com/assignkit/assignkit/bench] do that from Go. The manual is in the
// module's docs directory.
package assignkit
