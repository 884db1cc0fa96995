// Package consumer runs a member of a Kafka consumer group. It reads the
// partitions that the group assigns to it, passes their records to a handler,
// commits offsets, and tells the application when partitions are assigned, revoked
// or lost.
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
// Use [Consumer.Poll] to write your own loop instead of a handler, and [Reader] to
// read partitions without a group.
//
// The consumer speaks Kafka's classic group protocol. It uses separate connections
// for membership, commits and fetches, so rebalances and records never wait for
// each other.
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
// [Consumer.Close] keeps handling records until other members take the
// partitions over, and [Consumer.CloseOn] does that on a signal. Cancelling
// Run's context cancels the handlers' contexts instead, and hands nothing over.
// In both cases the consumer then commits, calls OnRevoke for all partitions
// and leaves the group. [Config.CloseTimeout] limits the whole shutdown.
//
// A static member stays in the group, unless [Config.LeaveOnClose] says
// otherwise. The member gets its partitions back if it restarts within the
// session timeout.
package consumer
