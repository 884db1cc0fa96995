// Package embedded runs a fake Kafka cluster in the current process, for demos
// and tests. The fake speaks the Kafka protocol on loopback and keeps
// everything in memory.
//
// The package can create topics, produce records, start sample consumer groups
// and wait for conditions. For real brokers, see package kafkatest.
package embedded
