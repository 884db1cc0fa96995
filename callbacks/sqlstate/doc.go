// Package sqlstate stores a group's offsets and per-partition state in the
// application's own database. Both are updated in the same transaction as the
// application's results, so each record affects the database exactly once.
//
//	store, err := sqlstate.New(db, sqlstate.Config{Dialect: sqlstate.PostgreSQL})
//	if err != nil {
//		return err
//	}
//	if err := store.Create(ctx); err != nil { // or add store.Schema() to your migrations
//		return err
//	}
//	member := store.Member() // one for each consumer
//	c, err := consumer.New(consumer.Config{
//		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
//		Callbacks:   member,
//		RetryAssign: true,                                // retry while the database is unavailable
//		Failure:     consumer.FailurePolicy{Retries: -1}, // in handlers, too
//	})
//	if err != nil {
//		return err
//	}
//	return c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
//		return member.Do(ctx, b, func(tx *sql.Tx) error { return insert(ctx, tx, b.Messages) })
//	})
//
// # Guarantees
//
//   - A batch's results and the offset after it are stored together or not at
//     all.
//   - OnAssign claims the partitions: in one transaction, it increments the
//     epoch in each partition's row and reads the stored offset. It waits for
//     transactions that are writing these offsets, so it sees every commit.
//   - A member can write offsets only with the epoch of its own claim. If a
//     process pauses and another member claims the partition, the paused
//     process's transaction is rolled back with a [*FencedError]. Kafka's
//     generation and the member id are stored for information only. They are
//     never compared, because a group that was empty for a while restarts at
//     generation 1.
//   - Stored offsets never decrease, except through [Member.Rewind]. Records
//     that are already stored are rejected with a [*StoredError]. So it is safe
//     to retry a batch after a commit whose outcome is unknown.
//   - If the database loses commits, as in a failover, the next write for the
//     partition detects it. The consumer reads the lost records again; see
//     [BehindError].
//   - A claim stores the topic's id. If the id has changed, the topic was
//     recreated, and the partition starts at offset 0. Its state is kept.
//
// # Kafka's offsets
//
// An offset in the store takes precedence over the offset committed to Kafka.
// With [consumer.CommitAuto], processed offsets are also committed to Kafka, so
// that tools can show lag and the group does not expire. A failed Kafka commit
// is reported and does not affect the store. With CommitManual, nothing is
// committed to Kafka automatically. [Config.Topics] restricts the store to some
// topics; the others use Kafka's offsets.
//
// # Databases
//
// This package includes no driver. Use any database/sql driver for PostgreSQL
// (12 or later) or SQLite (3.35 or later). Any isolation level works: on a
// conflicting write, either the epoch check fails or the database rejects the
// statement.
//
// In PostgreSQL, a process that pauses inside a transaction holds its locks
// until it resumes or its connection closes. The partition's next owner has to
// wait. Have the database end such sessions, for example with
// idle_in_transaction_session_timeout=10s in the data source name.
//
// SQLite allows one writer at a time, so a process that pauses inside a
// transaction blocks all others. Connections should wait for locks and begin
// transactions as writers. With modernc.org/sqlite, use
// ?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL).
//
// [consumer.CommitAuto]:
// https://pkg.go.dev/github.com/assignkit/assignkit/consumer#CommitMode
package sqlstate
