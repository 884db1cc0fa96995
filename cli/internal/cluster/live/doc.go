// Package live reads the consumer groups of a running cluster, whichever client
// their members use. It reports members, assignments, lag and anomalies.
//
// Package connect provides the connection, and package protocol decodes
// subscriptions and assignments. Only Remove and Reassign change the cluster.
//
// # Requests
//
// Groups of the consumer protocol (KIP-848) are read with
// ConsumerGroupDescribe, all others with DescribeGroups. For a classic group
// the broker returns each member's metadata as raw bytes. A decoding failure
// affects only that member. No request returns a classic group's generation.
// Committed offsets come from the coordinator. Log end offsets come from the
// partition leaders, with one request per leader.
//
// # Permissions
//
// Reading needs the Describe ACL on the group and on its topics. If the user
// may not describe a topic, [Group.Remarks] has a warning, and only the topic's
// assigned partitions are shown.
package live
