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
//   - Move partitions without a pause: [HandOver], [callbacks.OnPrepare],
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
// replaced it.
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
// # Offsets that a member chooses
//
// Besides the application's progress, a member commits stored starts and
// renewals; see docs/consume/manage-offsets.md. It follows these rules:
//
//   - It never writes an offset that could skip a record of a partition that it
//     does not own.
//   - It never renews an offset that the application may have passed.
//   - Once a seek has returned, no offset that it chooses passes a record that
//     the seek delivers again.
//
// The exceptions are the limits on that page, a recreated topic and an
// undetected truncation. So is a seek that waits for Workers or, in package
// transact, for its offset.
//
// Renewals keep the leader epoch and metadata. They also repair an offset that
// a delayed commit has lowered. After a commit without a response, the member
// renews every 5 s for two minutes. It also renews two minutes after it has
// stored or found a start, in case another member stores that start late. A
// failed renewal holds up a revocation for at most 2 s, and package transact
// may take 5 s more to abort it.
//
// # Metadata refreshes in large groups
//
// In a large group, members can leave frequent refreshes to the leader; see
// docs/consume/run-a-consumer.md. A member still refreshes alone if its
// subscription or TopicInterval differs from the leader's. So do all members
// with eager sticky, or under a leader of another client. Under KIP-848 the
// broker takes the leader's part, unless it cannot match the pattern.
//
// # Hand-over under KIP-848
//
// Each member describes the group once for each new epoch, and sends more
// frequent requests during a move. All members' descriptions may together take
// 2 MiB. Beyond that, or if the requests fail, a member uses the plain
// protocol. It tries again after 10 minutes, or after up to 4 hours in a very
// large group.
//
// # Slow brokers
//
// Failed fetches and metadata requests are retried up to a second apart, and a
// failed metadata refresh up to 10 s apart. A slow metadata request goes to one
// more broker each second, until two responses are arriving. A rebalance waits
// at most 10 s for one, and then uses cached metadata. A partition counts as
// stalled if finding its leader takes longer than StalledAfter, but the request
// goes on.
//
// When JoinGroup or SyncGroup is resent, the earlier connection stays open, and
// the first response counts. A member without a member id does not resend its
// JoinGroup, because that would add or replace a member. While the coordinator
// refuses a member with an error that may pass, the member warns "joining the
// group failed; retrying" after 5 s, and then every 30 s.
//
// If a partition's leader does not respond to the lookup of a start offset, the
// member's other partitions wait too: once, for 7 s. If the committed offsets
// of new partitions cannot be fetched, other callbacks wait for at most 10 s.
// Those partitions then wait as for a pending offset. So does a partition that
// OffsetFetch omits.
//
// A broker that has just restarted may know no topics, so the consumer asks up
// to five brokers to confirm a deletion. If only one responds, the topic must
// stay missing for 5 s, or for TopicInterval if that is shorter. An idle member
// renews the topic's offsets until a fetch finds it deleted or recreated.
// Before Kafka 2.8, renewals can reach a topic that is back before the member
// has confirmed the deletion.
package consumer
