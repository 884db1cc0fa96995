// Package stored reads groups from the __consumer_offsets topic of a running
// cluster. It reads a partition to its end and keeps the latest record of each
// key. It changes nothing in the cluster.
//
// Package grouplog decodes the records, and package live queries coordinators.
//
// Reading needs the Read ACL on the topic. That ACL exposes every group, and
// brokers do not grant it by default.
package stored
