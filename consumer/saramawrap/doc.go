// Package saramawrap adds assignors and rebalance callbacks to Sarama's own
// consumer group. Sarama still does all membership, fetching and committing. The
// handler and the loop around Consume stay as they are:
//
//	options := saramawrap.Options{
//		Assignors: []strategy.Assignor{policy},
//		Callbacks: callbacks.Funcs{OnAssign: start, OnRevoke: stop},
//	}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// If a library creates the group, use [Options.Attach] instead.
//
// The strategies in config decide whether the group is eager or cooperative, and
// never an assignor. The wrapper ends a session to apply an edited policy, an
// assignor that works again, or a static member's new labels. Consume then
// returns nil.
//
// Under sarama.OffsetNewest, an eager group from the constructors commits where
// partitions without a commit have started, once the handler marks an offset or
// fails. A restart then skips no records. A commit that retention has passed
// resumes at the log's start.
//
// # Callbacks
//
// Callbacks need an eager group, in which each rebalance ends the session.
// In each session that has partitions, OnAssign runs before Setup, and OnRevoke or
// OnLost after Cleanup. OnRevoke runs only if the coordinator then confirms that
// the member owns them. Of the guarantees of package callbacks, these differ:
//
//   - 1. OnLost runs only after the claims and Cleanup have returned. The
//     partitions of a deleted topic get OnRevoke.
//   - 2. A shutdown does not end a callback's context, and a loss ends only that
//     of OnRevoke.
//   - 3. Errors of OnRevoke and OnLost go to the logger. A panic in ConsumeClaim
//     ends the process, as in Sarama. One in Setup or Cleanup leads to OnLost,
//     and then leaves Consume.
//   - 4. No partition is retained in a rebalance.
//   - 6. Every session has its callbacks, even if no partition moves. If OnAssign
//     fails, the handler is not called, and Consume returns the error.
//   - 7. Nothing bounds a claim that does not return.
//
// OnPrepare is not called. An Assignment has no SeekFunc, TopicIDs or ClusterID.
// OnReset is refused, and so is package sqlstate.
//
// docs/migrate/wrap-sarama.md explains how to switch a live group, and back.
package saramawrap
