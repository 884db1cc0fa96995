// Package fakecluster simulates a Kafka cluster that fails.
//
// The cluster runs on an in-memory network inside a testing/synctest bubble, so
// minutes of timeouts take milliseconds. Its brokers serve Metadata, Fetch,
// ListOffsets and OffsetForLeaderEpoch by the rules of Kafka's broker. Broker 0
// coordinates all groups, with the state machine of package coordinator or
// a small model of the consumer protocol. Tests write records with
// [Cluster.Produce]; the Produce request serves only transactions, and no
// client can read what they write.
package fakecluster
