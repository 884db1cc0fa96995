// Package grouplog decodes the keys and values of the topic __consumer_offsets,
// and computes which of its partitions stores a group.
//
// It does no I/O. Package live queries a cluster, package stored reads the
// topic, and package protocol decodes subscriptions and assignments.
package grouplog
