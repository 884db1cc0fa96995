// Package protosim simulates a change of a group under a rebalance protocol. It
// reports how long partitions have no owner or two, how many rounds and
// requests the change takes, and which members it disturbs. It runs in virtual
// time with given timings and no goroutines, so the same seed gives the same
// result.
//
// A [Group] applies changes one after another. Under [Eager], [Cooperative] and
// [HandOver], it runs the real member and coordinator state machines, so the
// results match the consumer. [ZooKeeper] models the consumer of Kafka 0.8, and
// [Consumer] models the server-side protocol of KIP-848.
//
// Package simulation defines the events, and package strategy measures the
// assignments.
package protosim
