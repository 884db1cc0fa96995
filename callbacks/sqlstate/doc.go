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
//		Failure:     consumer.FailurePolicy{Retries: -1}, // retry failed handlers too
//	})
//	if err != nil {
//		return err
//	}
//	return c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
//		return member.Do(ctx, b, func(tx *sql.Tx) error { return insert(ctx, tx, b.Messages) })
//	})
//
// # The rule
//
// A transaction commits only if it continues the partition's row exactly where
// the member has left it. Otherwise nothing is stored, and reading goes on at the
// stored offset: the member seeks there, or the consumer ends with an error.
//
// To enforce that, the member must see everything that the row depends on:
//
//   - It begins and commits each transaction itself, in [Member.Do].
//   - Each call names all of its [Records].
//   - The state is read and changed only inside the transaction, in
//     [Member.DoState] or [Codec.Do].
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
//   - Stored offsets never decrease, except through [Member.Rewind] or a log
//     truncation. Records that are stored never reach your function again. So it
//     is safe to retry a batch after a commit whose outcome is unknown.
//   - If the database loses commits, as in a failover, the lost records are read
//     again; see [BehindError]. The partition's next write detects the loss. For
//     idle partitions, the member reads its group's offsets every 30 s. If the
//     claim is lost too, the consumer ends, and a restart reads the records. If
//     the whole row is lost, see "Lost rows".
//   - A claim stores the ids of the topic and its cluster. A topic that was
//     recreated in the same cluster starts at offset 0, and keeps its state. In
//     another cluster, a partition resumes if the group's offset there equals
//     the stored one. Otherwise Run ends with an error that says how to go on.
//
// # Kafka's offsets
//
// An offset in the store takes precedence over the offset committed to Kafka.
// With consumer.CommitAuto, processed offsets are also committed to Kafka, so
// that tools can show lag and the group does not expire. A failed Kafka commit
// is reported and does not affect the store. With CommitManual, nothing is
// committed to Kafka automatically. [Config.Topics] restricts the store to some
// topics; the others use Kafka's offsets.
//
// # Lost rows
//
// A new row copies Kafka's offset. But a database can lose a whole row with its
// results, as when a backup from before the first claim is restored. The row's
// first owner restores it, if it still has the partition. For other cases, the
// consumer tags its commits to Kafka, and Run ends if a partition has a tagged
// offset but no row. That also happens after a move to an empty table.
//
// Stop the group, and set its offsets to the first records without results, with
// kafka-consumer-groups --reset-offsets. That removes the tag; --to-current does
// nothing else. [Config.Start] overrides the check too.
//
// A commit with metadata of your own has no tag, as other tools may read that
// metadata. A new row then starts at that commit.
//
// # Databases
//
// This package includes no driver. Use any database/sql driver for PostgreSQL
// (12 or later) or SQLite (3.35 or later). Any isolation level works: on a
// conflicting write, either the epoch check fails or the database rejects the
// statement. To choose one, begin your function with SET TRANSACTION.
//
// In PostgreSQL, a process that pauses inside a transaction holds its locks
// until it resumes or its connection closes. The partition's next owner has to
// wait. Have the database end such sessions, after a time that your own
// transactions never spend idle:
//
//	ALTER ROLE billing SET idle_in_transaction_session_timeout = '10s';
//
// That applies only to new server connections. With pgbouncer, run RECONNECT in its
// admin console. Do not put the setting into the data source name: pgbouncer refuses
// or ignores it. If a pooler in transaction mode does not track prepared statements,
// add default_query_exec_mode=exec to pgx's data source name.
//
// SQLite allows one writer at a time, so a process that pauses inside a
// transaction blocks all others. Connections should wait for locks and begin
// transactions as writers. With modernc.org/sqlite, use
// ?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL).
//
// If the tables are up to date, the role needs only SELECT, INSERT and UPDATE
// on the offsets table, and SELECT on the version table.
//
// # Seeks and special cases
//
// [Member.Do] covers seeks and Poll loops, and [Span] covers Sarama handlers.
// [Member] covers truncated logs, recreated topics and skipped records.
//
// # Moving to a mirror
//
// A mirror may have other offsets, and MirrorMaker renames orders to a.orders by
// default. Run ends with an error if the store has a group's offsets for another
// cluster, and an assigned partition
//
//   - has a row, whose offset is not the group's offset in this cluster; or
//   - has no row, but has a committed offset, or its topic's name differs from a
//     stored one only by a prefix.
//
// The store never deletes rows, so those of a retired topic can cause this
// error for an unrelated one. The error has the statement that removes them.
//
// Do not copy MirrorMaker's translated offset into the store. It lags, so records
// would be applied twice. Find each partition's exact offset instead:
//
//  1. Stop the group, and let the mirror catch up if it can.
//  2. Identify the last processed record, by its key, timestamp or id. Your
//     results have it, and so has the old cluster at next_offset minus 1.
//  3. Find that record in the mirror, with the first command below. Start one offset
//     before the translated one, which "assignctl group describe" shows as
//     CURRENT-OFFSET. The field "timestamp" is the record's.
//  4. Set next_offset to that record's offset plus 1, as below. The row still has the
//     old topic's name.
//  5. Repeat steps 2 to 4 for every partition, unless its next_offset is NULL or 0.
//     Then run the statement that the error gives for a mirror.
//
// For example:
//
//	assignctl consume --brokers MIRROR --partition a.orders:0 --from OFFSET --to now -o json
//
//	UPDATE assignkit_offsets SET next_offset = 50
//	WHERE consumer_group = 'billing' AND topic = 'orders' AND kafka_partition = 0;
//
// A mirror that has repeated records, as MirrorMaker may after a crash, holds them
// under new offsets. The store cannot tell those from new records.
//
// A partition also resumes if its topic has kept its id. If the mirror ends
// before the stored offset, Run ends with a [*StoredError]. Restart
// once the mirror has caught up.
package sqlstate
