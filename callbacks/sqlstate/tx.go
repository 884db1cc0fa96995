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
	list, err := m.prepare(tx, done, false)
	if err != nil {
		return undo(tx, err)
	}
	store := m.txAll
	if m.store.sql.inside || repeats(list) {
		store = m.txEach
	}
	if err := store(ctx, tx, list); err != nil {
		return m.reject(ctx, tx, list, err)
	}
	for i := range list {
		m.written(&list[i], tx)
	}
	return nil
}

// storeAtOnce is how many partitions' offsets one statement stores.
const storeAtOnce = 200

// repeats reports whether the writes cannot be batched, because there are too
// few or a partition appears twice.
func repeats(list []write) bool {
	for i := 1; i < len(list); i++ {
		if list[i].Partition == list[i-1].Partition {
			return true
		}
	}
	return len(list) < 2
}

// txEach stores offsets one after another.
func (m *Member) txEach(ctx context.Context, tx *sql.Tx, list []write) error {
	run := running(tx, m.store.sql.stored)
	if m.store.sql.inside && len(list) > 1 {
		prepared, err := tx.PrepareContext(ctx, m.store.sql.stored)
		if err != nil {
			return fmt.Errorf("sqlstate: preparing to store the offsets of %d partitions: %w", len(list), err)
		}
		defer func() { _ = prepared.Close() }() // ending the transaction would also close it
		run = prepared.ExecContext
	}
	for i := range list {
		if err := m.write(ctx, tx, run, &list[i]); err != nil {
			return err
		}
	}
	return nil
}

// TxState is like [Member.Tx] for the records of one partition, and also stores
// the resulting state. Nil means no state.
func (m *Member) TxState(ctx context.Context, tx *sql.Tx, done Records, state []byte) error {
	if tx == nil {
		return errNoTx
	}
	list, err := m.prepare(tx, []Records{done}, true)
	if err != nil {
		return undo(tx, err)
	}
	w := &list[0]
	w.state = state
	if err := m.write(ctx, tx, running(tx, m.store.sql.withState), w); err != nil {
		return m.reject(ctx, tx, list, err)
	}
	m.written(w, tx)
	return nil
}

var errNoTx = misconfigured("no transaction was given")

// A runner runs a statement in a transaction.
type runner func(ctx context.Context, args ...any) (sql.Result, error)

func running(tx *sql.Tx, text string) runner {
	return func(ctx context.Context, args ...any) (sql.Result, error) { return tx.ExecContext(ctx, text, args...) }
}

// write stores one offset. If no row was updated, it returns the reason.
func (m *Member) write(ctx context.Context, tx *sql.Tx, run runner, w *write) error {
	if err := w.checkSeek(ctx); err != nil {
		return err
	}
	args := []any{w.group, w.Partition.Topic, w.Partition.Partition, w.claim.Epoch, w.Next, w.First, w.expected}
	if w.withState {
		args = append(args, w.state)
	}
	quick, err := ctx, ctx.Err()
	if err == nil {
		if m.store.sql.inside {
			quick = context.WithoutCancel(ctx)
		}
		var n int64
		n, err = affected(run(quick, args...))
		if err == nil && n == 0 {
			return m.store.refused(ctx, tx, w)
		}
	}
	if err != nil {
		return fmt.Errorf("sqlstate: storing offset %d of %s: %w", w.Next, name(w.Partition), err)
	}
	return nil
}

// txAll stores the offsets of different partitions, many in each statement.
func (m *Member) txAll(ctx context.Context, tx *sql.Tx, all []write) error {
	for list := range slices.Chunk(all, storeAtOnce) {
		args := []any{list[0].group}
		for _, w := range list {
			if err := w.checkSeek(ctx); err != nil {
				return err
			}
			args = append(args, w.Partition.Topic, w.Partition.Partition, w.claim.Epoch, w.Next, w.First, w.expected)
		}
		written, err := partitions(tx.QueryContext(ctx, m.store.sql.storedAll(len(list)), args...))
		if err != nil {
			return fmt.Errorf("sqlstate: storing the offsets of %d partitions, starting with %s: %w",
				len(list), name(list[0].Partition), err)
		}
		for i := range list {
			if !written[list[i].Partition] {
				return m.store.refused(ctx, tx, &list[i])
			}
		}
	}
	return nil
}

// partitions scans the partitions that a statement returns.
func partitions(rows *sql.Rows, err error) (map[strategy.TopicPartition]bool, error) {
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

func affected(r sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return r.RowsAffected()
}

// refused returns an error that explains why a row was not updated.
func (s *Store) refused(ctx context.Context, tx *sql.Tx, w *write) error {
	var current int64
	var next sql.NullInt64
	found := tx.QueryRowContext(ctx, s.sql.current, w.group, w.Partition.Topic, w.Partition.Partition)
	err := found.Scan(&current, &next)
	if !next.Valid {
		next.Int64 = -1
	}
	switch {
	case err != nil && !errors.Is(err, sql.ErrNoRows):
		return fmt.Errorf("sqlstate: reading the epoch of %s: %w", name(w.Partition), err)
	case current != w.claim.Epoch:
		return &FencedError{Partition: w.Partition, Epoch: w.claim.Epoch, Current: current}
	case next.Int64 < w.expected:
		return &BehindError{Partition: w.Partition, Stored: next.Int64, Expected: w.expected}
	}
	return &StoredError{Partition: w.Partition, First: w.First, Next: w.Next, Stored: next.Int64}
}
