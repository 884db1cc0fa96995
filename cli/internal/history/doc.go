// Package history reconstructs a consumer group's past generations. For each
// generation, it finds the members that joined or left, the partitions that
// moved, and whether the moves were necessary. It also flags suspicious
// patterns.
//
// Its inputs are snapshots of the group, from a coordinator's records or from a
// trace, and rebalance reasons from broker logs. Package cluster/stored reads
// __consumer_offsets, package grouplog decodes the records, and package
// brokerlog parses the logs.
//
// # Memory
//
// Each generation keeps its members and their partitions. Unchanged members are
// shared between generations. Moves are recomputed on demand ([History.Walk]).
// When a limit is reached, the oldest generations are dropped and counted.
package history
