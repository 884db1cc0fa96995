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
package protosim
