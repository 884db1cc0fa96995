// Package protosim simulates a change of a group under a rebalance protocol. It
// reports how long partitions have no owner or two owners. It also counts the
// rounds, the requests, and the members that must stop consuming a partition.
// It runs in virtual time without goroutines, so the same timings and seed give
// the same result.
//
// A [Group] applies changes one after another. Under [Eager], [Cooperative] and
// [HandOver], it runs the real member and coordinator state machines, so the
// results match the consumer. [ZooKeeper] models the consumer of Kafka 0.8, and
// [Consumer] models the server-side protocol of KIP-848.
//
// Package simulation defines the events, and package strategy measures the
// assignments.
//
// # Sources and accuracy
//
// The models follow KIP-345, KIP-429, KIP-848, the design of Kafka 0.8's
// consumer, and Kafka 4.3's CurrentAssignmentBuilder and
// ConsumerMembershipManager. [ZooKeeper] keeps offsets and owners in one tree.
//
// With 100 members and 1,000 partitions, the summed gaps of a join are within
// about 5% of these formulas. h is the heartbeat interval, ρ the round trip and
// R the callback time. N, P and V count members, partitions and moves.
//
//	Eager        P·(h·(N/(N+1) − ½) + R + 3ρ)
//	Cooperative  V·(h + R + 3ρ)
//	HandOver     V·(R + 3ρ)
//	Consumer     V·(h/2 + R + 1.5ρ)
//
// The tests also compare the gaps with one measurement on a real broker, in
// which a third member joins or one of three leaves. They use 12 partitions,
// default timeouts, a 5 ms callback and the median of 200 seeds:
//
//   - With aligned heartbeats, [Cooperative] is within 25% of Sarama and Java,
//     and an [Eager] leave is within 25% of Sarama.
//   - For [Consumer], with a poll every 100 ms, the longest gap lies between
//     Java's measured median and maximum.
//   - Gaps of a few round trips, as in an eager join or a hand-over, are too
//     short to compare.
package protosim
