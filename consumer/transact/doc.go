// Package transact consumes, transforms and produces records exactly once. It
// commits the output records and the input offsets in one Kafka transaction. A
// member that has lost a partition cannot commit for it, even if it has not
// noticed the loss.
//
//	s, err := transact.New(transact.Config{
//		Consumer: consumer.Config{Brokers: brokers, Group: "billing", Topics: []string{"orders"}},
//		Prefix:   "billing",
//	})
//	if err != nil {
//		return err
//	}
//	ctx = s.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
//	return s.Run(ctx, func(ctx context.Context, b *consumer.Batch, out *transact.Output) error {
//		for i := range b.Messages {
//			if err := out.Produce(bill(&b.Messages[i])); err != nil {
//				return err
//			}
//		}
//		return nil
//	})
//
// # Transactions
//
// A handler's output stays in memory until the handler returns nil. The session
// then buffers the output of all its partitions for [Config.Interval], and
// writes it with the offsets in one transaction. Handlers keep running during
// the write. A transaction never waits for a handler, so a slow handler does
// not block readers. The output of a failed handler is never written.
//
// If a transaction fails, the session aborts it and writes the same output in a
// new one, without calling the handlers again. It retries for as long as the
// member owns the partitions. If the outcome of a commit is unknown, the
// session reads the group's committed offsets to find out.
//
// Before a partition is revoked, the session commits its buffered output and
// then calls OnRevoke. If the commit does not finish in time, the session drops
// the output and calls OnLost with [callbacks.LossFailed] instead. The next
// owner resumes after the last committed transaction and processes the
// remaining records again.
//
// # Guarantees
//
// Transactional offset commits carry the member ID, the generation and, for a
// static member, the instance ID (KIP-447). The coordinator therefore fences a
// process that was removed from the group while paused or disconnected, and its
// transaction is aborted. A partition's new owner requests stable offsets, so
// it waits for open transactions. Both features need Kafka 2.5 or later, and
// Run fails with older brokers.
//
// The session reads its input with isolation level read_committed. Consumers of
// the output must do the same.
//
// The guarantee covers only records passed to [Output.Produce], not a handler's
// other side effects. After a crash, handlers run again for all uncommitted
// records. [Session.Run] says what happens after each kind of failure.
//
// To use Sarama's producer directly, set CommitManual and call
// Consumer.TransactionOffsets before each transaction. Be aware that a
// partition may have moved away and back in the meantime, and that a failed
// commit may have succeeded.
package transact
