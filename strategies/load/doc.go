// Package load assigns partitions by the work that members measure. It moves
// partitions off members that cannot keep up, and otherwise leaves them alone:
//
//	Assignors: []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
//
// Members of package consumer then measure their load by themselves. See
// docs/assign/balance-by-load.md.
//
// [Assignor] lists its steps and thresholds, and says how members time their
// handlers.
//
// # Special cases
//
//   - If earlier moves have left the counts uneven, a nearly full member may
//     give partitions back, although it keeps up.
//   - If capacities differ, work follows capacity until a member reaches 80 %
//     utilisation. From there on, measured speed counts.
//   - A member that is too slow for any partition is emptied. Later it is tried
//     again with one light partition, at longer intervals each time.
//   - Records that the consumer's NotBefore has postponed are no backlog. A
//     paused partition has neither backlog nor work.
//   - A moving partition prefers any replica's rack, and not only the leader's.
//   - A member detects a limit inside its handler, such as a connection pool
//     or, except on Windows, the CPU.
//   - A Sarama handler's unmarked record cannot be timed on a quiet partition.
//     If that holds for over a fifth of its records, the partition is
//     unmeasured.
//
// # Members needed
//
// The gauge is the median of the last minute's estimates. For its first 30 s it
// is the group's size.
//
// It reads constraints without signals, and a limit that depends on the group's
// size counts surge pods too. A partition that no member may own has no report,
// so the gauge does not fall.
//
// # Limits
//
//   - If short changes of traffic recur, the assignor waits longer between
//     rebalances. The counts then stay uneven for longer.
//   - A long stall counts as handler time for up to two minutes, which raises
//     the utilisation and delays the reaction to real skew.
//   - Poll mixes partitions, which blurs their costs. If costs differ,
//     balancing takes several rounds.
//   - If a batch handler takes a shared lock for each record, its member may
//     overestimate how much it can do in parallel. So may a member whose
//     partitions have all been behind since it started. A partition may then
//     wrongly be reported as too hot for any member.
//   - If a member is slow from its first record, as under a low CPU limit, its
//     partitions look costly. Once they have all moved away, the member looks
//     new and can get a full share back. That share can lag for over a minute
//     before it moves again.
//   - If the leader changes while a slow member has no partitions, the new
//     leader takes that member for a new one. It gives the member partitions,
//     and must learn its speed again.
package load
