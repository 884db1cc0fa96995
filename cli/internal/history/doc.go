// Package history tells what happened to a consumer group, generation by generation: who came, who went, what moved, whether it had to, and what
// of it looks like trouble. It takes snapshots of the group, from records that a coordinator stored or from lines of a trace, and notes on
// why generations came about, from the logs of brokers.
//
// What belongs here: putting records together to snapshots, comparing them, measuring, flags. What does not: reading a topic (stored), the
// bytes of records (grouplog), lines of logs (brokerlog), printing.
//
// # Memory
//
// Of each generation the members and their partitions are kept, those that did not change once for all generations that have them; what has
// moved is found out anew by who asks ([History.Walk]). Where a limit is reached the oldest generations are dropped, and counted.
package history
