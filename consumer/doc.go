// Package consumer runs a member of a Kafka consumer group. It reads the
// partitions that the group assigns to it, passes their records to a handler,
// commits offsets, and tells the application when partitions are assigned, revoked
// or lost. Most programs need six names:
//
//   - [Config] names the brokers, the group and the topics.
//   - [New] checks the Config and returns a consumer.
//   - [Consumer.Run] joins the group and calls your handler for each record.
//   - [Message] is the record that the handler receives.
//   - [Consumer.CloseOn] shuts the consumer down on a signal.
//   - [callbacks.Funcs] acts when partitions move. To keep state with its
//     offset, use [callbacks.PartitionState].
//
// This example uses them together, without error handling:
//
//	c, err := consumer.New(consumer.Config{
//		Brokers:   []string{"localhost:9092"},
//		Group:     "billing",
//		Topics:    []string{"orders"},
//		Callbacks: callbacks.Funcs{OnAssign: start, OnRevoke: stop},
//	})
//	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
//	err = c.Run(ctx, func(ctx context.Context, m *consumer.Message) error { ... })
//
// The consumer speaks Kafka's classic group protocol by default. Set
// [Config.GroupProtocol] for the consumer protocol (KIP-848).
//
// # Index by task
//
//   - Handle batches: [Consumer.RunBatches], [BatchLimits].
//   - Handle one partition's records in parallel: [Config.Workers], [Parallel],
//     [Message.Defer].
//   - Write your own loop: [Consumer.Poll], [Consumer.Processed].
//   - Retry, skip or dead-letter a record: [FailurePolicy], [Permanent],
//     [NotBefore], [DeadLetterTo].
//   - Commit offsets yourself: [CommitManual], [Consumer.Commit]. Package
//     consumer/transact commits them in transactions.
//   - Choose what to read: [Pattern], [Consumer.Subscribe], [Config.Start],
//     [Message.Seek], [Consumer.Seek], [Consumer.Pause].
//   - Control the assignment: [Config.Assignors], [Config.Labels],
//     [Config.Capacity], [Signals].
//   - Move partitions with a short pause: [HandOver], [callbacks.OnPrepare],
//     [Consumer.Drain].
//   - Rebalance sooner: [Sentinel] leaves the group for a crashed member, and
//     [Nudge] notifies members between heartbeats.
//   - Monitor: [Consumer.Ready], [Consumer.Stats], [Observer], and packages
//     consumer/health, consumer/metrics and consumer/tracing.
//   - Set TLS and SASL: [Config.Sarama].
//   - Read settings from environment variables: [FromEnvironment].
//   - Read without a group: [Reader].
//   - Keep code written for Sarama: packages consumer/saramagroup and
//     consumer/saramawrap.
//   - Test an application: package consumer/consumertest.
//
// # Goroutines
//
// Each partition has a goroutine that calls the handler for one record at a
// time, unless you set [Config.Workers]. Different partitions are handled
// concurrently. Callbacks run one at a time on another goroutine; package
// callbacks lists their guarantees. Heartbeats, commits and prefetching
// continue while a handler or callback runs.
//
// You may call the methods of a [Consumer] from any goroutine, including from a
// handler or callback. A handler or callback must not wait for anything that
// can happen only after it returns.
//
// # Commits
//
// With [CommitAuto], an offset is committed once all records before it are
// processed. A record counts as processed when the handler returns nil, or when
// the [FailurePolicy] skips or dead-letters it. With Poll, records count as
// processed when the caller polls again or calls [Consumer.Processed]. A crash
// can therefore repeat records, but loses none.
//
// While the member owns a partition, the committed offset decreases only after
// a seek or a log truncation. If a commit fails because of a rebalance or an
// unavailable coordinator, the consumer retries it, unless a later offset has
// replaced it. [CommitMode] describes the offsets that a member commits besides
// your progress.
//
// # Shutdown
//
// [Consumer.Shutdown] keeps handling records until other members take the
// partitions over, and [Consumer.CloseOn] does that on a signal. Cancelling
// Run's context cancels the handlers' contexts instead, and hands nothing over.
// In both cases the consumer then commits, calls OnRevoke for all partitions
// and leaves the group. [Config.CloseTimeout] limits the whole shutdown.
//
// A static member stays in the group, unless [Config.LeaveOnClose] says
// otherwise. The member gets its partitions back if it restarts within the
// session timeout.
//
// # Timeouts and retries
//
// When a connection goes silent, the consumer resends the request on a new one,
// and doubles the timeout each time:
//
//	Request                               First timeout
//	Fetch                                 MaxWaitTime, plus a third of
//	                                      StalledAfter (limited to 1 to 5 s)
//	Heartbeat, OffsetCommit, OffsetFetch  5 s
//	JoinGroup, SyncGroup                  15 s, or 7 s during a hand-over at
//	                                      shutdown
//	JoinGroup without a member id         RebalanceTimeout
//
// A rebalance waits 10 s for metadata, and then uses its cache. A change of
// ownership waits 2 s for a request that looks up or stores start offsets. On
// REBOOTSTRAP_REQUIRED (KIP-1102), the consumer starts again from
// [Config.Brokers]. The producer of package transact does not.
//
// When a dial hangs for a second, the consumer dials again every 4 s. Each dial
// looks the name up again, but shares a DNS lookup that still hangs. While it
// dials a lost coordinator, the consumer also asks the other brokers for a new
// one. Your own dialer in Net.Proxy gets no second dial.
//
// # Slow networks
//
// A fetch response may take any time while its bytes keep arriving. So a
// connection that only trickles is not replaced, and the member stays ready.
// Records wait for the whole response, and so can a newly assigned or
// repositioned partition. To shorten those waits, lower Sarama's
// Consumer.Fetch.MaxBytes. Group requests keep their deadlines.
//
// # Lookups by time
//
// A lookup by time may search remote storage. The consumer and [Reader] give
// the broker 30 s for it, even if Net.ReadTimeout or StalledAfter is shorter.
// Other partitions are read meanwhile.
//
// A slow search looks like a dead connection. So after the usual timeout it is
// sent once more, on a new connection. The first search keeps its 30 s while
// that connection authenticates. It also keeps them if the broker closes that
// connection or responds with an unknown error, as when its queue is full.
//
//   - If a lookup takes over 5 s, a partition whose [Config.Start] is a
//     timestamp waits about 8 s more.
//   - If a broker responds to everything but these lookups, each attempt times
//     out after 32 s. Ready fails only after two attempts.
//     [callbacks.Assignment.ListOffsets] does not follow a new leader during an
//     attempt.
//   - If you stop the consumer during a seek's lookup, it waits up to 10 s for
//     the offset. If none arrives, it reports the seek as lost.
//   - If a handler seeks by time during a revocation and the partition's leader
//     does not respond, the partition moves about 10 s later. With package
//     transact, it takes 25 s.
//   - With a timestamp as Start, every member of a new group searches every
//     partition. A broker queues only 100 remote reads by default
//     (remote.log.reader.max.pending.tasks), for searches and all clients'
//     fetches together. For a large group, commit the offsets first with
//     kafka-consumer-groups --reset-offsets --to-datetime.
//
// # Rare cases
//
//   - In an eager group, a rebalance cancels an OnAssign that is still running.
//     The member logs that as a failed callback whose partition "was lost",
//     although OnRevoke follows as usual.
//   - If a topic is deleted within a second of a metadata refresh, its
//     partitions may get OnRevoke instead of OnLost. At worst, records are read
//     again.
//   - A leader with stale metadata can assign a partition of a deleted topic.
//     If the topic is then recreated, the owner reads it without another
//     OnAssign.
//   - If brokers briefly name a host that hangs, and then the former
//     coordinator again, the member needs about 6 s to return. It needs longer
//     if its requests have just timed out.
//   - If the network silently drops an idle connection during a member's first
//     join, its first record comes up to 5 s later.
//   - If an assignor's OnAssignment takes 5 s or more, its calls queue up
//     during a deploy. The member then mostly joins with older user data.
//   - If the network delays a static member's commit until the member has
//     stopped, it can overwrite that member's final commit. Records then
//     repeat.
package consumer
