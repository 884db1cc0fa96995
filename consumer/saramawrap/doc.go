// Package saramawrap adds assignors and rebalance callbacks to Sarama's own
// consumer group. An assignor decides which member reads each partition, and
// the callbacks tell your program when it gains or loses partitions. Sarama
// still joins the group, fetches the records and commits the offsets.
//
// Replace Sarama's constructor with that of [Options]. Your handler and your
// loop around Consume stay as they are:
//
//	options := saramawrap.Options{
//		Assignors: []strategy.Assignor{policy},
//		Callbacks: callbacks.Funcs{OnAssign: load, OnRevoke: save, OnLost: drop},
//	}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// If the group is already running, also set [Options.Bridge] for one deploy, or
// Kafka rejects the new members. If a library creates the group for you, use
// [Options.Attach] instead of a constructor.
//
// # Terms
//
//   - The wrapper is this package, and the handler is your
//     sarama.ConsumerGroupHandler.
//   - A session is one run of Sarama's Consume, from the handler's Setup to its
//     Cleanup.
//   - A claim is one partition of a session, which one call of ConsumeClaim
//     reads. The claim opens when Sarama begins to fetch the partition.
//   - A mark is the offset that Sarama will commit for a partition. MarkMessage
//     and MarkOffset move it forward, and ResetOffset moves it back.
//   - A start offset is the offset at which a claim begins to read. OnAssign or
//     Setup can choose it. Otherwise it is the group's committed offset, and if
//     there is none, Sarama's Offsets.Initial decides.
//   - A member offers an assignor, or one of Sarama's strategies, by sending
//     its name in the JoinGroup request.
//
// # Eager and cooperative groups
//
// In an eager group, every member gives up all its partitions in each
// rebalance. In a cooperative group, a member gives up only the partitions that
// move. The strategies in your sarama.Config decide between the two, even when
// your own assignor chooses the owners. Sarama's default is eager. If your
// service has state, configure [sarama.NewBalanceStrategyCooperativeSticky] as
// the only strategy.
//
// # The order of calls
//
//  1. The member joins the group. The leader runs the assignor, and the member
//     receives its partitions.
//  2. OnAssign runs with those partitions. It can load their state, set their
//     start offsets, and pause them.
//  3. The handler's Setup runs, and then one ConsumeClaim for each partition.
//  4. The group rebalances. In an eager group, the session ends, and the member
//     goes on with step 5. In a cooperative group, the session goes on. Sarama
//     closes the Messages channel of each partition that moves away. When those
//     claims have returned, OnRevoke runs with their partitions. For partitions
//     that move to this member, OnAssign runs, and then their ConsumeClaim. All
//     other claims keep running meanwhile, and neither Setup nor Cleanup runs.
//  5. The session ends, in an eager rebalance, after an error or at shutdown.
//     Sarama cancels the session's context, and waits for every ConsumeClaim.
//  6. The handler's Cleanup runs.
//  7. OnRevoke runs with all partitions that the member still has.
//  8. Consume returns. Call it again, unless the program is shutting down.
//
// Before each OnRevoke, the wrapper asks the coordinator whether the member
// still owns the partitions. If the coordinator does not confirm that, OnLost
// runs instead of OnRevoke, because another member may own them already. The
// partitions of a deleted topic get OnRevoke.
//
// The wrapper also starts rebalances of its own, for example after an edit of a
// rules file, or for [Group.Rejoin]. In an eager group, it does so by ending
// the session, and Consume returns nil.
//
// # Contexts and errors
//
// Each callback's context has a deadline, which is at most 57 s away with
// Sarama's defaults. A shutdown does not cancel the context, so a callback can
// finish its work. The context of OnRevoke is also cancelled as soon as another
// member might own the partitions.
//
// If OnAssign fails, the handler gets no records of those partitions. The
// session ends, and Consume returns the error. If the error wraps
// callbacks.ErrMisconfigured, the member also leaves the group, and later calls
// of Consume return the same error without joining.
//
// If ConsumeClaim returns an error, Sarama ends the session, and Consume returns
// nil. With callbacks, the wrapper logs that error and waits a second before
// Consume returns, because each session loads and saves all state.
//
// Errors of OnRevoke and OnLost are only logged. A panic in ConsumeClaim ends
// the process, as it does in plain Sarama. After a panic in Setup or Cleanup,
// OnLost runs, and then Consume panics with the same value.
//
// # What the wrapper does not support
//
// Some parts of package callbacks need assignkit's own consumer. The wrapper
// never calls OnPrepare, and leaves the fields SeekFunc, TopicIDs and ClusterID
// of an Assignment empty. OnAssign fails if it calls OnReset, or if it uses
// package sqlstate.
//
// # Further reading
//
// docs/migrate/wrap-sarama.md explains how to switch a running group to the
// wrapper, and back. docs/reference/wrapper.md has the time limits, the added
// requests, and the faults under which the wrapper does worse than plain
// Sarama. It also explains why the wrapper commits start offsets under
// sarama.OffsetNewest.
package saramawrap

// The comments inside the package also use these terms:
//
//   - The constructors' group is the consumer group that
//     [Options.NewConsumerGroup] or [Options.NewConsumerGroupFromClient]
//     returns. It is one member, and the wrapper sees all of its calls.
//   - An attachment is the result of [Options.Attach]. It adds the wrapper's
//     features to the members that a library creates from one sarama.Config,
//     and sends its requests through a Sarama client of its own.
//   - A bridge is a configured Sarama strategy that the member offers after its
//     assignors; see [Options.Bridge].
//   - To store a start offset is to commit it, so that the next session begins
//     there too. The wrapper does that under OffsetNewest for a partition that
//     has no commit. Until then, the start offset is pending. Sarama opens a
//     claim at the partition's mark, so a mark can also set a start offset.
//   - A program resumes in a topic if it goes on from its commits after a
//     restart. Other programs want only new records after each restart.
//   - An offset is before the log if retention has deleted its record, so that
//     it is lower than the partition's oldest offset.
//   - A loss is the removal of partitions that another member may own already.
//     It leads to OnLost, whereas an orderly removal leads to OnRevoke.
//   - A plan is Sarama's name for the assignment that the leader computes.
//   - A join is repeated if it has the same user data as the member's previous
//     join. Kafka does not rebalance a stable group for such a join, unless the
//     member is the leader. A join serves a request for a rebalance if it has
//     new user data, and so starts that rebalance.
//   - A round is one JoinGroup and SyncGroup of all members. In a cooperative
//     group, a partition takes two rounds to move. The first round revokes the
//     partition, and the second gives it to its new owner.
//   - A guest is a temporary member without topics. The wrapper has a guest
//     join and leave in order to start a round without ending a session.
