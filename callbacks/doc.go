// Package callbacks notifies an application when partitions are assigned,
// revoked or lost. It defines [OnAssign], [OnRevoke] and [OnLost], and helpers
// that combine them. It does no network I/O. The "host" is the code that runs a
// group member and calls the callbacks, usually package consumer. Package
// saramawrap lists the guarantees that it cannot give.
//
//	c, err := consumer.New(consumer.Config{
//		Callbacks: callbacks.Chain(
//			callbacks.Log(nil, nil),
//			state, // a *callbacks.PartitionState
//			callbacks.Timeout(callbacks.Funcs{OnRevoke: stop}, 5*time.Second),
//		),
//	})
//
// The optional [OnPrepare] callback lets a partition's next owner load state
// before the partition moves. Its rules are documented on that type. The rules
// below apply to OnAssign, OnRevoke and OnLost.
//
// # What a host guarantees
//
//  1. Order. OnAssign runs once per rebalance with the added partitions, and
//     can set where each one starts. It returns before their first record is
//     delivered. OnRevoke runs with the removed partitions, after their last
//     in-flight record is finished and before another member can own them. It
//     can still commit offsets. OnLost runs instead of OnRevoke if the member
//     has already lost ownership. Another member may then be reading the
//     partition, and commits would be rejected. In a rebalance, removals come
//     before additions. A partition whose committed offset is not known yet
//     gets a later OnAssign; see [OnAssign].
//  2. One at a time. A member's callbacks never run concurrently with each
//     other, and each sees the effects of the earlier ones. Heartbeats continue
//     while they run. The context carries the callback's deadline, and is
//     cancelled when the result is no longer needed.
//  3. Failures are contained. An error or panic is reported. It does not stop
//     the other callbacks or the rebalance, and no partition is lost. Rule 6
//     says what follows a failed OnAssign.
//  4. Retained partitions keep running. Partitions that the member keeps are
//     fetched and processed throughout the rebalance, even while a callback is
//     slow. Their handlers therefore run concurrently with callbacks. In an
//     eager group, a member revokes all its partitions before it rejoins, so it
//     retains none.
//  5. Paired calls. For each partition, every OnAssign is followed by exactly
//     one OnRevoke or OnLost. This holds even if OnAssign failed, the host is
//     closed, its context is cancelled, or the coordinator fails. OnRevoke and
//     OnLost are never called for a partition that was not passed to OnAssign.
//     A [Funcs] without OnLost gets its call only if the handler returns.
//  6. Only on change. A callback runs only when partitions were added or
//     removed. To see every generation, register an observer with the host. If
//     OnAssign fails, no record of its partitions is delivered. The host then
//     stops. If it is configured to retry, it instead calls OnRevoke and then
//     OnAssign again. Other rebalances go on between the attempts. Setting a
//     start position in OnAssign discards prefetched records.
//  7. Bounded draining. If a handler is still running when the drain timeout
//     expires, its context is cancelled. If the handler still does not return,
//     its partition is lost (OnLost, [LossUndrained]) and the other partitions
//     are revoked as usual. This member does not restart the partition until
//     the handler returns. A stuck handler is reported, and makes the member
//     not ready.
//
// # What the application must do
//
//   - Return from a callback by the context's deadline. The group waits for its
//     slowest member and removes a member that is too slow. OnRevoke would then
//     be running without owning the partitions. [Timeout] enforces a limit.
//   - Do not wait in a callback for another callback, a record or the host's
//     shutdown. These cannot happen until the callback returns.
//   - Save state with the offset of its next record, and start from that offset
//     in OnAssign. Automatic commits run ahead of what OnRevoke saves, and a
//     crash saves nothing. [PartitionState] checks this.
//   - Treat Added and Removed as changes. [Event.Current] is the full
//     assignment.
//   - Expect OnRevoke or OnLost even for partitions whose OnAssign failed.
//   - Write nothing for a partition after OnRevoke or OnLost has returned. A
//     process that stalls may get these callbacks only after another member has
//     taken over. So fence all writes other than offset commits: increment an
//     epoch in your store in OnAssign, and check it in every write.
//     Do not use [Event.Generation] as that epoch.
//   - Do not modify the slices and maps passed to a callback. You may keep
//     them.
package callbacks
