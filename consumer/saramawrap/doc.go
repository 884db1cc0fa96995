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
// docs/migrate/wrap-sarama.md explains how to switch a live group, and back.
//
// # Assignors
//
// The strategies in config decide whether the group is eager or cooperative, and
// never an assignor. The wrapper starts a rebalance to apply an edited policy, new
// signal values, an assignor that works again, a static member's new labels or
// [Group.Rejoin].
//
// In a cooperative group, the session goes on. A guest without topics joins the
// group, and leaves once the rebalance has begun. The broker logs it with the
// client ID "assignkit-guest", and no assignor sees it.
//
// The wrapper ends the session instead in an eager group, under an attachment, or
// if the guest cannot join, as in a full group. Consume then returns nil. If the
// handler has not finished within Rebalance.Timeout, the member leaves the group,
// even a static one, and OnLost follows. An attachment cannot end a session
// without partitions, so such a member leaves, and joins again.
//
// An assignor sees the group as under any other host, with the exceptions in
// docs/assign/use-in-other-clients.md. Unless it makes its own user data, it gets
// that of Consumer.Group.Member.UserData.
//
//   - An eager follower whose handler fails, or whose Consume is cancelled and
//     called again, causes no rebalance. It repeats its earlier user data.
//   - With a Version below 2.4, assignors get no instance IDs, and the leader
//     warns of that in each rebalance.
//   - In a cooperative group, a Notifier gets no member ID.
//
// The leader looks up instance IDs and the racks of partitions. If the assignor
// declares such an input, the leader repeats a failed lookup for up to 5 s. If
// that fails too, it computes no assignment, and joins again. Under an
// attachment, the library gets that error from Consume.
//
// If an assignor uses signals, or a cooperative group has callbacks, a claim's
// channel holds only about twice as many records as the handler takes at a time. A
// slow handler thus finds it closed soon after a revocation or the session's end.
// Under an attachment, a revoked claim still delivers Sarama's whole buffer.
//
// # Offsets under OffsetNewest
//
// The wrapper commits where partitions without a commit have started, once
// the program shows that it resumes; docs/migrate/from-sarama.md lists the signs.
// A restart then skips no records. A member that neither marks nor fails stores
// its starts when it gives the partitions up. The same page says which partitions
// count as added, and are read from their beginning.
//
// A commit that retention has passed resumes at the log's start, and so does
// such an offset that Setup chooses. A claim cannot seek, so the session ends
// before the handler gets that claim. Consume returns nil, and the next session
// has the records. The other claims get Rebalance.Timeout to return, as after an
// edit.
//
// In a cooperative group, an attachment only sets starts for the claims that Setup
// sees.
//
// # Callbacks
//
// OnAssign runs before Setup, with the session's first partitions. OnRevoke or
// OnLost runs after Cleanup, with its last. In an eager group, each rebalance ends
// the session, so those are all calls.
//
// In a cooperative group, the session outlasts a rebalance, and the callbacks get
// only the partitions that move. OnRevoke runs once the revoked claims have
// returned, and before the member joins again. OnAssign runs before the new claims
// open. The other claims go on meanwhile. An attachment cannot hold claims back,
// so it refuses callbacks in a cooperative group.
//
// Sarama does not promise the order of calls on which that relies. If a version
// opens a claim before OnAssign, or ignores its start, the handler does not get
// the claim. Consume then returns an error that names the version.
//
// OnRevoke runs only if the coordinator confirms that the member owns the
// partitions. Of the guarantees of package callbacks, these differ:
//
//   - 1. OnLost runs only after the claims have returned. The partitions of a
//     deleted topic get OnRevoke.
//   - 2. A shutdown does not end a callback's context, and a loss ends only that
//     of OnRevoke.
//   - 3. Errors of OnRevoke and OnLost go to the logger. A panic in ConsumeClaim
//     ends the process, as in Sarama. One in Setup or Cleanup leads to OnLost,
//     and then leaves Consume.
//   - 6. Every session has its callbacks, even if no partition moves. If OnAssign
//     fails, its partitions deliver nothing, the session ends, and Consume returns
//     the error. After ErrMisconfigured, the member leaves, and Consume does not
//     join again.
//   - 7. Nothing bounds a claim that does not return. If a revoked one outlasts
//     Rebalance.Timeout, Sarama ends the session, and all its partitions get
//     OnLost.
//
// OnPrepare is not called. An Assignment has no SeekFunc, TopicIDs or ClusterID.
// OnReset is refused, and so is package sqlstate.
//
// # Time limits of callbacks
//
//   - OnAssign fails after Rebalance.Timeout less a heartbeat interval, 57 s by
//     default. A shutdown waits for it.
//   - In a rebalance, the handler and OnRevoke share that time. An eager
//     group has MaxWaitTime less. In a cooperative one, OnRevoke also waits for
//     an earlier OnAssign.
//   - Before OnRevoke, the wrapper waits up to a tenth of the session timeout
//     for Sarama to commit the marks.
//   - If the coordinator is unavailable before OnRevoke, the wrapper waits 15 s
//     for a new one, and then calls OnLost. It does not wait once Consume is
//     cancelled or Close is called. An attachment cannot see those calls after
//     the session's end, so call [Attachment.Close] before them.
//
// # Starts
//
// A start that OnAssign sets becomes Sarama's mark. With AutoCommit, it is
// committed before the claim opens, so that it cannot undo a transaction's commit.
// A start before the log moves to the log's start, with a warning. After the
// log's end, Sarama reads from Offsets.Initial. With OffsetOldest, it then
// ignores marks below the start.
//
// Sarama fails a rebalance while a subscribed partition has no leader. If a leader
// fails just after the rebalance, a FromOffset start holds up no other partition.
// Should the start then prove to be before the log, the session ends once. If the
// partition is revoked first, the wrapper puts the earlier commit back, and
// applies the start if this member gets the partition next. Should the member
// crash meanwhile, the unchecked start can stay committed. Other starts need the
// leader, so all partitions of that OnAssign wait for it.
//
// # Costs
//
// Records go from Sarama straight to the handler, unless an assignor uses signals
// or a cooperative group has callbacks. A goroutine then passes each record on;
// docs/reference/benchmarks.md has its cost. With callbacks or OffsetNewest, the
// wrapper sees each mark, without a lock or an allocation.
//
// The constructors' group has one more connection than Sarama's. It leads to the
// coordinator and carries no fetches, so that a join holds up no partition. The
// other connections of a member without partitions are idle, so leave
// Net.KeepAlive on if your network drops idle connections.
//
// In a cooperative group, the wrapper adds these requests:
//
//   - DescribeGroups, on a temporary connection, if a session begins without
//     partitions. If another member must give partitions up, frequent Heartbeats
//     follow until the second round begins, for at most the session timeout. The
//     member then joins that round at once. Setup waits meanwhile.
//   - A Heartbeat after a join that has failed, to learn the generation.
//   - During a join, each request of the wrapper gets a temporary connection.
//
// With Assignors, it adds these requests:
//
//   - DescribeGroups, on the leader in each rebalance. After an edit, a
//     follower sends it too, with FindCoordinator and Metadata.
//   - A second JoinGroup and SyncGroup at a static follower's start. They do
//     not rebalance the group.
//   - A Heartbeat before an eager follower joins again outside a rebalance.
//   - For a guest, two JoinGroups on a temporary connection, Heartbeats until the
//     rebalance has begun, and LeaveGroup.
//   - For lag or rate, ListOffsets and OffsetFetch on the leader, at each
//     Signals.Interval and in each rebalance. These have connections of their own.
//   - With Metrics, DescribeGroups on a follower whose assignment has no user
//     data, to see whether the broker has computed it. Rejoin sends it on such
//     a follower even without Metrics.
//
// With Callbacks, it adds these:
//
//   - OffsetFetch before OnAssign, and a Heartbeat before OnRevoke. Outside a
//     round of a rebalance, OffsetFetch and a second Heartbeat follow that.
//   - A Heartbeat at each heartbeat interval during OnRevoke.
//   - ListOffsets after an OnAssign that sets starts, and OffsetCommit if a start
//     differs from the commit.
//
// Under OffsetNewest, it adds these:
//
//   - While a start is not stored, OffsetFetch at a revocation, at a
//     failure, and at a topic's first mark. Without AutoCommit, the Commit after
//     a partition's first mark takes the place of the last.
//   - OffsetCommit, whenever it stores starts.
//   - OffsetFetch before OnAssign, until the member has seen a commit of each
//     claimed partition. ListOffsets follows if a partition may be added.
//   - OffsetFetch for each claim whose offset is out of range.
//
// After an offset was before the log, OffsetFetch and ListOffsets precede all new
// claims, until they find no such offset.
//
// # Where the wrapper does worse than Sarama
//
// A test refuses, cuts or holds up each of these requests, and those of Sarama
// that the wrapper waits for. It runs plain Sarama with the same fault. The
// wrapper under either protocol, and an eager attachment, have no more errors
// from Consume, rebalances, skipped records or repeated records, except in
// these cases:
//
//   - A request of the wrapper hangs for the session timeout. That costs
//     rebalances and repeats. Sarama's heartbeats and commits wait behind it,
//     on the same connection.
//   - Such a request hangs in a cooperative rebalance. That costs errors. The
//     coordinator removes the member, so Sarama's next join fails.
//   - A broker denies the wrapper's OffsetFetch, or the lookup of a start
//     fails. That costs errors and rebalances. Reading from another offset
//     could skip records.
//   - The coordinator denies the last heartbeat, or is unavailable at a
//     shutdown. That costs repeats. Another member may own the state, so OnLost
//     runs. The next owner starts from the last save.
//   - A failed SyncGroup ends the cooperative session of a static member. That
//     costs repeats. Sarama does not reveal which generation the member has
//     joined, so OnLost runs.
//   - The LeaveGroup of a guest fails. That costs rebalances. The guest stays a
//     member until its session timeout, and the group then rebalances again.
//   - A static leader with Assignors restarts. That costs rebalances. Kafka
//     does not tell it that it leads, so it joins again to watch the policy.
//   - The second join of a static member with Assignors fails. That costs
//     errors and rebalances. Sarama joins only once.
package saramawrap
