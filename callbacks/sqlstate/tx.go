package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Tx stores the offsets that follow the given records, using the caller's
// transaction. The records may come from several partitions. The caller must
// commit the transaction. Call Tx just before committing, because no other
// member can take over these partitions from then until the transaction ends.
//
// Tx returns a [*FencedError] if the member no longer owns a partition, a
// [*StoredError] if records were already stored or a seek delivers them again,
// or the database's error. On any error, Tx has rolled the transaction back. After
// a seek, a Poll loop must call GiveBack; see below.
//
// The member cannot see whether the caller commits. If the caller rolls back
// after Tx and continues with later records, the member treats the rollback as
// a lost write. Tx then returns a [*BehindError], and the rolled-back records
// are delivered one more time.
//
// Pass the handler's context, which is cancelled when the partition is lost.
//
// # Seeks
//
// Do and Tx roll back records that a seek delivers again. Their error wraps
// [callbacks.ErrRepositioned], as it does after sqlstate's own seeks. Run and
// RunBatches log it and continue, regardless of the failure policy.
//
// A Poll loop must call GiveBack after that error, because other batches of the
// Poll may be unstored. If the loop goes on without storing them, the consumer
// ends with an error, and a restart reads them again. Records that you have
// filtered out count as unstored. The consumer also ends if the transaction had
// records of an earlier Poll, as GiveBack returns only those of the last.
//
// If the seek leads into the middle of a transaction's records, the consumer
// ends too, and a restart repeats them. That covers all calls of Tx with one
// *sql.Tx, and the unstored batches of the same Poll. It also ends if a seek back
// by time cannot be looked up before the context ends.
//
// Pass all the records whose results a transaction has, not only the last one.
// The member cannot tell the others from records that you have filtered out, so
// a seek into them would skip their results. Nor does it know records of an
// earlier Poll that only a later call of Tx would have named, so pass those in
// one call.
//
// To finish only a part of a batch, store it as a [Span], and then seek to the
// rest and return the seek's error. A Span is stored as it is.
func (m *Member) Tx(ctx context.Context, tx *sql.Tx, done ...Records) error {
	if tx == nil {
		return errNoTx
	}
	writes, err := m.prepare(tx, done, false)
	if err != nil {
		return rollBack(tx, err)
	}

	// Batching saves round trips, which an in-process database does not have.
	store := m.txAll
	if m.store.sql.inProcess || cannotBatch(writes) {
		store = m.txEach
	}
	if err := store(ctx, tx, writes); err != nil {
		return m.reject(ctx, tx, writes, err)
	}

	for i := range writes {
		m.noteWrite(&writes[i], tx)
	}
	return nil
}

// storeAtOnce is how many partitions' offsets one statement stores.
const storeAtOnce = 200

// cannotBatch reports whether there are too few writes to batch, or a partition
// appears twice. One statement can update a row only once. The writes must be
// sorted.
func cannotBatch(writes []write) bool {
	for i := 1; i < len(writes); i++ {
		if writes[i].Partition == writes[i-1].Partition {
			return true
		}
	}
	return len(writes) < 2
}

// txEach stores offsets one after another.
func (m *Member) txEach(ctx context.Context, tx *sql.Tx, writes []write) error {
	// Prepare within tx instead of using the store's cache, because tx may hold
	// the pool's only connection.
	run := newRunner(tx, m.store.sql.stored)
	if m.store.sql.inProcess && len(writes) > 1 {
		prepared, err := tx.PrepareContext(ctx, m.store.sql.stored)
		if err != nil {
			return fmt.Errorf("sqlstate: preparing to store the offsets of %d partitions: %w", len(writes), err)
		}
		defer func() { _ = prepared.Close() }() // ending the transaction would also close it
		run = prepared.ExecContext
	}

	for i := range writes {
		if err := m.write(ctx, tx, run, &writes[i]); err != nil {
			return err
		}
	}
	return nil
}

// TxState is like [Member.Tx] for the records of one partition, and also stores
// the resulting state. Nil means no state.
//
// After lost commits or a lost commit response, the member seeks to the stored
// offset. State in memory then has records twice, or lacks some. So after an
// error that wraps [callbacks.ErrRepositioned], reload that partition's state
// with [Member.Claim] or [Codec.Load]. Reload no other partition's, because its
// claim may lack your last commit.
//
// Without a reload after the member's seek, TxState stores nothing, and fails
// with [callbacks.ErrMisconfigured]. That ends Run and a Poll loop's consumer,
// and a restart loads the stored state.
//
// The member does not seek for a [Span] by value, or for a Sarama handler. After
// a [*BehindError] or a [*StoredError], reload the state before you go on at the
// stored offset. TxState does not check that.
func (m *Member) TxState(ctx context.Context, tx *sql.Tx, done Records, state []byte) error {
	if tx == nil {
		return errNoTx
	}
	writes, err := m.prepare(tx, []Records{done}, true)
	if err != nil {
		return rollBack(tx, err)
	}

	update := &writes[0]
	update.state = state
	if err := m.write(ctx, tx, newRunner(tx, m.store.sql.withState), update); err != nil {
		refusal := m.reject(ctx, tx, writes, err)
		return m.refreshAfterSeek(ctx, update, refusal)
	}

	// This check comes last, so that it refuses only what would be stored.
	if err := update.claim.checkStateRead(update.Partition); err != nil {
		return rollBack(tx, err)
	}

	m.noteWrite(update, tx)
	return nil
}

var errNoTx = misconfigured("no transaction was given")

// A runner runs a statement in a transaction.
type runner func(ctx context.Context, args ...any) (sql.Result, error)

// newRunner returns a runner that executes a query without preparing it first.
func newRunner(tx *sql.Tx, query string) runner {
	return func(ctx context.Context, args ...any) (sql.Result, error) {
		return tx.ExecContext(ctx, query, args...)
	}
}

// write stores one offset. If no row was updated, it returns the reason.
func (m *Member) write(ctx context.Context, tx *sql.Tx, run runner, update *write) error {
	if err := update.checkSeek(ctx); err != nil {
		return err
	}

	args := []any{
		update.group, update.Partition.Topic, update.Partition.Partition, update.claim.Epoch,
		update.Next, update.First, update.expected,
	}
	if update.withState {
		args = append(args, update.state)
	}

	// For an in-process database, check ctx only beforehand, which avoids the
	// cost of a cancellable statement.
	err := ctx.Err()
	if err == nil {
		runCtx := ctx
		if m.store.sql.inProcess {
			runCtx = context.WithoutCancel(ctx)
		}
		var updated int64
		updated, err = rowsAffected(run(runCtx, args...))
		if err == nil && updated == 0 {
			return m.store.explainRejection(ctx, tx, update)
		}
	}
	if err != nil {
		return fmt.Errorf("sqlstate: storing offset %d of %s: %w", update.Next, name(update.Partition), err)
	}
	return nil
}

// txAll stores the offsets of different partitions, many in each statement.
func (m *Member) txAll(ctx context.Context, tx *sql.Tx, writes []write) error {
	for chunk := range slices.Chunk(writes, storeAtOnce) {
		args := []any{chunk[0].group}
		for _, w := range chunk {
			if err := w.checkSeek(ctx); err != nil {
				return err
			}
			args = append(args, w.Partition.Topic, w.Partition.Partition, w.claim.Epoch, w.Next, w.First, w.expected)
		}

		written, err := scanPartitions(tx.QueryContext(ctx, m.store.sql.storedAll(len(chunk)), args...))
		if err != nil {
			return fmt.Errorf("sqlstate: storing the offsets of %d partitions, starting with %s: %w",
				len(chunk), name(chunk[0].Partition), err)
		}

		// The statement skips a row whose epoch or offset does not match.
		for i := range chunk {
			if !written[chunk[i].Partition] {
				return m.store.explainRejection(ctx, tx, &chunk[i])
			}
		}
	}
	return nil
}

// scanPartitions scans the partitions that a statement returns.
func scanPartitions(rows *sql.Rows, err error) (map[strategy.TopicPartition]bool, error) {
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // rows.Err reports errors

	found := map[strategy.TopicPartition]bool{}
	for rows.Next() {
		var p strategy.TopicPartition
		if err := rows.Scan(&p.Topic, &p.Partition); err != nil {
			return nil, err
		}
		found[p] = true
	}
	return found, rows.Err()
}

// rowsAffected takes the results of ExecContext, and returns how many rows the
// statement changed.
func rowsAffected(r sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return r.RowsAffected()
}

// explainRejection returns an error that explains why a row was not updated.
func (s *Store) explainRejection(ctx context.Context, tx *sql.Tx, update *write) error {
	var epoch int64
	var next sql.NullInt64
	found := tx.QueryRowContext(ctx, s.sql.current, update.group, update.Partition.Topic, update.Partition.Partition)
	err := found.Scan(&epoch, &next)
	if !next.Valid {
		next.Int64 = -1
	}

	// A missing row leaves the epoch at 0, so it counts as fenced. If the epoch
	// matches and the offset is not too low, it must be too high.
	switch {
	case err != nil && !errors.Is(err, sql.ErrNoRows):
		return fmt.Errorf("sqlstate: reading the epoch of %s: %w", name(update.Partition), err)
	case epoch != update.claim.Epoch:
		return &FencedError{Partition: update.Partition, Epoch: update.claim.Epoch, Current: epoch}
	case next.Int64 < update.expected:
		return &BehindError{Partition: update.Partition, Stored: next.Int64, Expected: update.expected}
	}
	return &StoredError{Partition: update.Partition, First: update.First, Next: update.Next, Stored: next.Int64}
}
