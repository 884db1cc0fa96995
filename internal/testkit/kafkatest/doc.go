// Package kafkatest runs real Apache Kafka for tests. It starts one or three
// KRaft brokers on loopback, as separate processes that a test can stop, kill
// and restart. It also manages their certificates and users, and runs Kafka's
// command-line tools. [Config.Release] selects another Kafka release, with
// ZooKeeper if necessary.
//
// The package needs Java 25 and mvn, and downloads the jars from Maven once.
// Tests that start brokers take seconds, so they use the build tag kafka. The
// package compiles everywhere, but brokers need process groups and do not run
// on Windows. For an in-process fake, see package embedded.
package kafkatest
