// Package load assigns partitions by the work that members measure. It moves
// partitions off members that cannot keep up, and otherwise leaves them alone:
//
//	Assignors: []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
//
// Members of package consumer then measure their load by themselves. See
// docs/assign/balance-by-load.md.
//
// # Thresholds
//
// With this assignor, the consumer's Signals.Interval and HeartbeatInterval
// both default to 1 s, and Signals.HoldDown to 3 s. The assignor must keep
// proposing moves for HoldDown before each further rebalance. That wait grows
// with each rebalance. The other values are fixed:
//
//   - A member's backlog is the seconds that it needs for the records that
//     wait.
//   - Its burst is the largest backlog that it has cleared without help in the
//     last two to four minutes.
//   - Its window is 15 times the burst, from 8 s to two minutes. A backlog is
//     lasting if records have waited throughout the window. The assignor reacts
//     only to a lasting backlog.
//   - Its load is its utilisation, plus the work that would clear the lasting
//     backlog in 30 s. A member that stays behind is relieved only above 90 %.
//   - In one rebalance, a member takes one partition from others, or several
//     that add up to 15 % of its capacity.
//
// The gauge of members needed uses these states of a group:
//
//   - Behind: a member's backlog is lasting and has reached 2 s, or it has
//     reached 30 s. Or the members' backlogs are 2 s on average.
//   - Failing: a member has one failed call for ten records. Or a call is stuck
//     for 5 s, or fetches fail. Or records have waited 15 s for an idle member,
//     as paused ones do.
//   - Slowed down: most members are 1.5 times slower than they were.
//   - Added members help: doubling the group raises its throughput by a third
//     within a minute. If it does not, the gauge tries a quarter more members
//     after ten minutes.
//
// # Handler time
//
// Retries count as handler time, but pauses and waits between retries do not.
// What is timed depends on the delivery:
//
//   - Run, RunBatches and Workers: the handler's calls. Time after
//     Message.Defer does not count.
//   - Poll: the time until the next Poll or Processed, divided among the
//     partitions.
//   - SaramaHandler: from taking a record until marking it, or until taking the
//     next.
//   - saramagroup: from putting a record into Messages until all records there
//     are marked.
//
// A Sarama handler that marks every nth record is timed on those. Stats and the
// status page flag an unmeasured partition. If none of its records can be
// timed, the metrics omit its share and the member's utilisation. Package
// consumer/internal/meter describes the method.
//
// # Reports
//
// A partition or member without a report gets the typical values of the others.
// A slow read of the reports, as on a leader that is short of CPU, still
// counts. It fails after 10 s, or after Signals.Timeout if that is longer.
//
// A report's offset is the log's end, so lag monitors see a report group that
// is at most 20 s behind. That group expires after offsets.retention.minutes.
// If it is deleted, assignctl shows wrong figures for 20 s.
package load
