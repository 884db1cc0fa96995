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
// Each partition has a goroutine that calls the handler for one record after
// another. Different partitions are handled concurrently. Callbacks run one at a
// time on another goroutine; package callbacks lists their guarantees. Heartbeats,
// commits and prefetching continue while a handler or callback runs.
//
// Any goroutine may call the methods of a [Consumer], including a handler or
// callback. It must not wait there for something that needs it to return first.
//
// # Commits
//
// With [CommitAuto], an offset is committed once all records before it are
// processed. A record is processed when the handler returns nil, when the
// [FailurePolicy] skips or dead-letters it, or when the caller of Poll says so. A
// crash can therefore repeat records, but loses none.
//
// While the member owns a partition, its committed offset goes back only after a
// seek or a truncation of the log. A commit that meets a rebalance or an
// unavailable coordinator is retried, unless a later offset replaces it.
//
// # Shutdown
//
// Cancelling Run's context cancels the handlers' contexts. [Consumer.Close] lets
// handlers finish their current record instead. Both then commit, call OnRevoke
// for all partitions and leave the group, within [Config.CloseTimeout].
//
// A static member stays in the group, unless [Config.LeaveOnClose] says otherwise.
// It gets its partitions back if it restarts within the session timeout.
package consumer
