// Package sqlstate keeps a group's offsets, and state of each partition, in the application's own database, so that both change in the
// transaction that has the results: what a record causes there, it causes once.
//
//	store, err := sqlstate.New(db, sqlstate.Config{Dialect: sqlstate.PostgreSQL})
//	if err != nil {
//		return err
//	}
//	if err := store.Create(ctx); err != nil { // or run what store.Schema returns, with the application's other migrations
//		return err
//	}
//	member := store.Member() // one for each consumer
//	c, err := consumer.New(consumer.Config{
//		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
//		Callbacks:   member,
//		RetryAssign: true,                                 // a database that is away is waited for
//		Failure:     consumer.FailurePolicy{Retries: -1}, // by handlers, too
//	})
//	if err != nil {
//		return err
//	}
//	return c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
//		return member.Do(ctx, b, func(tx *sql.Tx) error { return insert(ctx, tx, b.Messages) })
//	})
//
// # What is guaranteed
//
//   - A batch's results and the offset behind it are in the database, or neither is.
//   - OnAssign claims partitions: in one transaction it counts the epoch of each one's row up and reads where to go on. It waits for transactions that
//     are writing offsets of these partitions, so it knows of all that were committed.
//   - Offsets are written only under the epoch of the member's own claim. A process that stood still and comes back finds another epoch there,
//     whatever it believes about the group: its transaction is rolled back, with a [*FencedError]. Kafka's generation and the member's id are
//     stored for people to read, and never compared, as a group that was empty for a while starts again at generation 1.
//   - Stored offsets do not go back, but by [Member.Rewind]: records that were stored already are refused with a [*StoredError]. So a commit of
//     which nobody knows whether it took place does no harm when its batch is tried again.
//   - If the database loses commits, as in a failover, the next write of the
//     partition notices. The consumer reads the lost records again; see
//     [BehindError].
//   - A claim stores the topic's id. If the id has changed, the topic was
//     recreated, and the partition starts at offset 0. Its state stays.
//
// # Kafka's offsets
//
// The store leads: a partition of which it has an offset starts there, whatever is committed to Kafka. With [consumer.CommitAuto] what was
// processed is committed to Kafka as well, so that tools can tell lag and the group is not forgotten; a commit that fails there is reported and
// changes nothing here. With CommitManual nothing is. [Config.Topics] has the store keep some topics only; those of the others are Kafka's.
//
// # Databases
//
// There is no driver in this package: any of database/sql's for PostgreSQL (12 or later) or SQLite (3.35 or later) will do. Any isolation level will do,
// too: where a statement would overwrite what the transaction has not seen, either the epoch is found changed or the database refuses.
//
// In PostgreSQL, a process that stands still within a transaction keeps its locks until it goes on or its connection ends: whoever gets the partition
// next waits. Let the database end such sessions, by idle_in_transaction_session_timeout=10s in the data source name, say.
//
// SQLite has one writer at a time. Connections should wait for each other and begin transactions as writers, with modernc.org/sqlite by
// ?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL). A process that stands still within a transaction stops all others.
//
// What belongs here: rows and their fencing. How records are read, and what their results are, does not.
//
// [consumer.CommitAuto]: https://pkg.go.dev/github.com/assignkit/assignkit/consumer#CommitMode
package sqlstate
