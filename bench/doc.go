// Package bench compares assignors on groups whose membership changes. A
// [Workload] generates a group and its events from a seed. [Run] calls an
// assignor after each event, and reports balance, moves, and how far the moves
// exceed the exact minimum. A [Suite] runs many workloads with many assignors
// and seeds.
//
// [Profiles] models churn that has been reported from production groups, and
// [ProfilesFor] plays it on your own group. [Grid] covers groups of many sizes,
// each described by a [Shape]. [All] returns every built-in workload. To add
// one, fill in a Workload, or convert a scenario with [Of].
//
// Apart from time and memory, all results depend only on the workload, the seed
// and the assignor. They are the same on every machine.
//
// # Timings of the profiles
//
//   - Downtime is log-normal, with a median of 15 s and a 95th percentile of 35
//     s. A deploy stops the next pod 5 s after the previous one rejoins.
//   - Dynamic members leave and return with new ids. A static member causes no
//     rebalance if it returns within 60 s.
//   - A member that stops may drain first; see [simulation.Run].
//   - A crash is detected after 45 s, even if the replacement has already
//     joined.
//   - One rebalance covers all changes within 3 s, the heartbeat interval.
//   - In the workload switch, the group uses range until every member supports
//     the new strategy. Totals and assertions exclude those steps.
//
// On your own group, pods crash about 20 times, and the flapping pod is a
// dynamic one if there is any. An added pod copies the labels of a present one,
// except the label that names its host.
package bench
