// Package callbacks tells an application when a member of a consumer group
// gains or loses partitions. It defines three callbacks:
//
//   - [OnAssign] runs before the member reads new partitions. Load their state
//     there.
//   - [OnRevoke] runs before the member gives up partitions that it still owns.
//     Save their state there.
//   - [OnLost] runs instead of OnRevoke if another member may already own the
//     partitions. Drop their state there, without saving it.
//
// In a Sarama program, put your functions into a [Funcs], and pass that to
// package saramawrap, the wrapper:
//
//	options := saramawrap.Options{
//		Callbacks: callbacks.Funcs{OnAssign: load, OnRevoke: save, OnLost: drop},
//	}
//	group, err := options.NewConsumerGroup(brokers, "billing", config)
//
// [PartitionState] is a ready-made set of callbacks that keeps one value for
// each partition. [Chain] combines several sets of callbacks, and [Timeout]
// limits their time. This package does no network I/O itself.
//
// # Terms
//
//   - The client is the code that runs the group member and calls the
//     callbacks. It is the wrapper, package saramagroup or package consumer.
//   - The handler is your code that processes records, such as Sarama's
//     ConsumeClaim.
//   - A start offset is the offset at which the member begins to read a
//     partition. OnAssign can choose it with [Assignment.SetStart].
//
// # What every client guarantees
//
//  1. Order. OnAssign runs with the added partitions, and returns before their
//     first record is delivered. OnRevoke runs with the removed partitions,
//     after the handler has finished their last record, and before another
//     member can own them. It can still commit offsets. OnLost cannot, because
//     another member may be reading the partitions by then. In one rebalance,
//     removals come before additions.
//  2. One at a time. A member's callbacks never run concurrently with each
//     other, and each one sees the effects of the earlier ones. Heartbeats
//     continue while a callback runs, and its context has a deadline.
//  3. Failures are contained. The client reports an error or a panic of a
//     callback. A failed OnRevoke or OnLost stops neither the other callbacks
//     nor the rebalance, and no partition is lost because of it.
//  4. Other partitions keep running. In a cooperative group, the handler goes
//     on processing the partitions that the member keeps, even while a callback
//     runs. In an eager group, every rebalance revokes all of a member's
//     partitions, including those that the member then gets back.
//  5. Paired calls. For each partition, every OnAssign is followed by exactly
//     one OnRevoke or OnLost. This holds even if OnAssign fails, the client is
//     closed, its context is cancelled, or the coordinator fails. OnRevoke and
//     OnLost never get a partition that OnAssign did not get. If a [Funcs] has
//     no OnLost, its OnRevoke gets the loss, once the handler has returned.
//  6. No records after a failed OnAssign. If OnAssign fails, the client
//     delivers no record of its partitions. Under the wrapper, Consume then
//     returns the error.
//
// # What your application must do
//
//   - Return from a callback by the deadline of its context. The group waits
//     for its slowest member, and removes a member that is too slow. OnRevoke
//     would then be running although the member no longer owns the partitions.
//   - Do not wait in a callback for another callback, for a record, or for the
//     client to shut down. None of those can happen until the callback returns.
//   - Save each partition's state together with the offset of its next record,
//     and start from that offset in OnAssign. Offsets are committed every
//     second, but your state is saved less often. After a crash, the next owner
//     would otherwise skip the records in between. [PartitionState] checks that
//     you set a start offset.
//   - Treat Added and Removed as changes. [Event.Current] is the member's whole
//     assignment.
//   - Expect OnRevoke or OnLost even for partitions whose OnAssign has failed.
//   - Write nothing for a partition after OnRevoke or OnLost has returned.
//   - Protect your store from a former owner. A process that was frozen may get
//     OnLost only after another member has taken over, and can write until
//     then. If such a late write could do harm, increment an epoch in your
//     store in OnAssign, and let every write check that epoch. Do not use
//     [Event.Generation] as the epoch, because a restarted static member can
//     get the same generation as its predecessor.
//   - Do not modify the slices and maps that a callback receives. You may keep
//     them.
//
// # What assignkit's own consumer adds
//
// Packages consumer and saramagroup guarantee more than the wrapper can:
//
//   - Callbacks run only when partitions are added or removed. To see every
//     generation, register an observer.
//   - A callback's context is cancelled when its result is no longer needed.
//   - The optional [OnPrepare] callback lets a partition's next owner load the
//     state before the partition moves. Under saramagroup, it needs a
//     hand-over.
//   - If the consumer cannot fetch a partition's committed offset yet, it
//     leaves that partition out of OnAssign, and calls OnAssign for it later.
//   - Setting a start offset discards the records that the consumer has
//     prefetched.
//   - By default, a failed OnAssign stops package consumer. If you configure it
//     to retry, it instead calls OnRevoke, and then calls OnAssign again. Other
//     rebalances go on between the attempts.
//   - In package consumer, a stuck handler cannot block a revocation. When the
//     drain timeout expires, the consumer cancels the handler's context. If the
//     handler still does not return, its partition gets OnLost with
//     [LossUndrained], and the other partitions are revoked as usual. The
//     member reports the handler, counts as not ready, and does not read that
//     partition again until the handler returns. Under saramagroup, a member
//     with a stuck handler leaves the group.
package callbacks
