// Package protosim simulates a change of a group under a rebalance protocol. It
// reports how long partitions have no owner or two, how many rounds and requests
// the change takes, and which members it disturbs. It runs in virtual time with
// given timings and no goroutines, so the same seed gives the same result.
//
// A [Group] lives through one change after another. Under [Eager], [Cooperative] and [HandOver] each member is a real machine of package
// membership and the coordinator one of package coordinator, so that what is shown is what the consumer does. [ZooKeeper] and [Consumer] are
// models: the consumer of Kafka 0.8, and the server-side protocol of KIP-848.
//
// What belongs here: who does what when, and what that costs. What does not: which events there are and what they make of a group
// (package simulation), how good an assignment is (package strategy), printing.
package protosim
