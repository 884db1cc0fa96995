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
//   - [callbacks.Funcs] loads and saves state when partitions move.
//
// This example uses them together, without error handling:
//
//	c, err := consumer.New(consumer.Config{
//		Brokers:   []string{"localhost:9092"},
//		Group:     "billing",
//		Topics:    []string{"orders"},
//		Callbacks: callbacks.Funcs{OnAssign: load, OnRevoke: save},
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
//   - Keep code written for Sarama: package consumer/saramagroup,
//     [SaramaHandler], [BalanceStrategy].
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
// the [FailurePolicy] skips or dead-letters it. With Poll, the caller marks
// records as processed. A crash can therefore repeat records, but loses none.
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
package consumer
