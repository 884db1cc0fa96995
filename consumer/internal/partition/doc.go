// Package partition reads partitions and hands their records to a [Dispatcher].
//
// A [Partition] holds the state that both group members and readers need:
// progress, pause and seek state, and the fetch. A [Worker] reads one partition
// for a member, and a [Table] holds all of the member's partitions. The
// [Watchdog] detects stuck handlers and stalled fetches.
//
// Seeks, commits and revocations must agree on a partition's seek epoch, so the
// Table keeps one entry for each under one lock. It is below packages commit
// and assignment, as both need it.
//
// # Terms
//
//   - A start offset, or start for short, is where a member begins to read a
//     partition. OnAssign may set one. Otherwise the partition begins at its
//     committed offset or, if it has none, at its default start.
//   - A stored start is a default start that the member has committed through
//     opts.Starts, so that all owners of the partition begin at the same place.
//     It has a tag in its metadata, and is not progress of the application.
//   - An automatic commit is one that the member makes for a worker. The other
//     commits are the application's.
//   - A prefetch is a fetch that the member opened before the partition moved
//     to it. It may begin before the worker's start offset.
//   - A partition's seek epoch rises with each seek and each log truncation.
//     That invalidates the messages delivered so far.
//   - A seek is pending while the worker's target, w.target, is set. It is
//     followed once the worker's goroutine has opened a fetch at the target.
package partition
