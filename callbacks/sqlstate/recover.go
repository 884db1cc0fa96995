package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
)

// resolve checks whether an earlier commit by Do succeeded despite an error,
// and reports whether that commit stored all of the update's records. Call
// resolve before the function that the application passed to Do. That function
// needs the current state, and could violate unique constraints by inserting
// records again.
func (m *Member) resolve(ctx context.Context, update *write) (stored bool, err error) {
	// Do clears its pending write after a successful commit. If one is left,
	// only the row can show what became of it.
	held := update.claim
	m.mu.RLock()
	outcomeUnknown := held.pending != nil && held.tx == nil
	m.mu.RUnlock()
	if outcomeUnknown {
		if err := m.reload(ctx, update); err != nil {
			return false, err
		}
		m.expect(update)
	}

	// The recovered records may return in several batches, so remember them
	// until the last one.
	m.mu.Lock()
	recovered := held.recovered
	overlaps := recovered.overlaps(update.Span)
	if overlaps && update.Next == recovered.Next {
		held.recovered = Span{}
	}
	m.mu.Unlock()

	if !overlaps || update.Next <= recovered.Next {
		return overlaps, nil
	}

	// Only some of the records are stored, and Do cannot process a part of
	// them.
	err = m.skipStored(update, recovered.Next)
	return false, err
}

// overlaps reports whether the other span's first offset lies within s.
func (s Span) overlaps(other Span) bool { return s.First <= other.First && other.First < s.Next }

// reject rolls back a transaction whose offsets were not stored, and returns the
// error for the application.
func (m *Member) reject(ctx context.Context, tx *sql.Tx, writes []write, cause error) error {
	err := rollBack(tx, cause)

	// A seek says nothing about the rows, so there is no need to reload them.
	if _, bySeek := errors.AsType[*seekError](cause); !bySeek {
		err = m.recover(ctx, writes, err)
	}
	return m.guardPoll(ctx, tx, writes, err)
}

// recover handles a rejected transaction. It seeks past records that are
// already stored, or back to records that the database lost. The transaction
// must have ended, because the pool may have only one connection.
func (m *Member) recover(ctx context.Context, writes []write, refusal error) error {
	// A higher epoch means that another member has taken over, which is final.
	// A lower one may mean that the database has lost this member's claim.
	_, stored := errors.AsType[*StoredError](refusal)
	_, behind := errors.AsType[*BehindError](refusal)
	fenced, _ := errors.AsType[*FencedError](refusal)
	if !stored && !behind && (fenced == nil || fenced.Current > fenced.Epoch) {
		return refusal
	}

	// The refusal names one partition, but a commit that was lost or seemed to
	// fail may affect all. Check each once, by its first write.
	var errs []error
	for i := range writes {
		update := &writes[i]
		if i > 0 && update.claim == writes[i-1].claim {
			continue
		}

		err := m.reload(ctx, update)
		if _, unread := errors.AsType[*readError](err); unread && update.withState {
			return err // after the refusal, the application would load an outdated state
		}

		m.mu.RLock()
		recovered := update.claim.recovered
		m.mu.RUnlock()
		if err == nil && recovered.overlaps(update.Span) {
			err = m.skipStored(update, recovered.Next)
		}
		errs = append(errs, err)
	}

	// The original error stands unless the consumer was moved.
	if err := errors.Join(errs...); errors.Is(err, callbacks.ErrRepositioned) {
		return err
	}
	return refusal
}

// A row is a partition's row in the offsets table. Its epoch is 0 if the row
// does not exist.
type row struct {
	epoch, next int64
	state       []byte
	claimedAt   claimTime
}

// readRow waits for any commit in flight, and reads the row of a write's
// partition. A missing row leaves r unchanged.
func (s *Store) readRow(ctx context.Context, tx *sql.Tx, update *write, r *row) error {
	found := tx.QueryRowContext(ctx, s.sql.locked, update.group, update.Partition.Topic, update.Partition.Partition)

	var member string
	err := found.Scan(&r.epoch, &r.next, &r.state, &member, &r.claimedAt.local)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}

	r.claimedAt.utc = parseUTC(member)
	return err
}

// reload brings a claim up to date with its row. If the database has lost
// writes, it repositions the consumer and returns a [*BehindError].
func (m *Member) reload(ctx context.Context, update *write) error {
	held := update.claim
	m.mu.RLock()
	origin := held.origin
	m.mu.RUnlock()

	stored, reclaimed, err := m.store.lockRow(ctx, update, origin)
	if err != nil {
		return &readError{update.Partition, err}
	}
	if stored.epoch != held.Epoch {
		return &FencedError{Partition: update.Partition, Epoch: held.Epoch, Current: stored.epoch}
	}

	behind := reclaimed || stored.next < update.expected
	m.mu.Lock()
	alreadyReported := held.missing > 0 && stored.next == held.floor
	held.Next = stored.next
	held.State = stored.state
	switch {
	case behind:
		// Fall back to what the database has, and wait for the lost records.
		held.progress = progress{floor: stored.next, reread: update.expected}
		if stored.next < update.expected {
			held.missing = update.expected
		}
	case held.pending != nil && stored.next == held.pending.Next:
		// The write whose outcome was unknown has been committed.
		held.progress = progress{floor: stored.next, recovered: held.pending.Span}
	}
	m.mu.Unlock()

	if !behind {
		return nil
	}
	refusal := &BehindError{Partition: update.Partition, Stored: stored.next, Expected: update.expected}
	if alreadyReported {
		return refusal // Kafka may have deleted the lost records, so seeking again could loop forever
	}

	start := m.store.start(stored.next)
	if stored.next < 0 && held.Epoch == 1 {
		// Return to the offset at which this owner began. Config.Start might
		// now resolve to a later offset.
		start = m.store.start(origin)
	}
	return m.reposition(update, start, refusal)
}

// lockRow waits for any commit in flight and reads the partition's row. It
// restores a claim that the database has lost, unless another member has
// claimed the row since. Only the partition's first owner can restore a missing
// row, because no other member knows its initial offset.
func (s *Store) lockRow(ctx context.Context, update *write, origin int64) (stored row, reclaimed bool, err error) {
	held := update.claim
	partition := update.Partition
	err = s.transact(ctx, func(tx *sql.Tx) error {
		// The transaction may be a retry. If the row is missing, readRow leaves
		// these values unchanged.
		stored = row{next: origin}
		reclaimed = false
		if err := s.readRow(ctx, tx, update, &stored); err != nil {
			return err
		}

		// After lost writes, a later claim can have a lower epoch, so compare
		// the times too. Without seek, lost records cannot be read again.
		claimLost := stored.epoch < held.Epoch
		claimedSince := stored.claimedAt.after(held.claimedAt)
		rowMissing := stored.claimedAt.local == ""
		if !claimLost || claimedSince || held.seek == nil || rowMissing && held.Epoch > 1 {
			return nil
		}

		updated, err := rowsAffected(tx.ExecContext(ctx, s.sql.reclaim,
			update.group, partition.Topic, partition.Partition, held.Epoch, stored.next, held.member, held.generation))
		reclaimed = updated == 1
		if reclaimed {
			stored.epoch = held.Epoch
		}
		return err
	})
	return stored, reclaimed, err
}

// skipStored moves the consumer past records that are stored.
func (m *Member) skipStored(w *write, stored int64) error {
	refusal := &StoredError{Partition: w.Partition, First: w.First, Next: w.Next, Stored: stored}
	return m.reposition(w, m.store.start(stored), refusal)
}

// reposition moves the consumer if that is possible and safe. It always returns
// an error that matches the reason argument. After a seek, the error also wraps
// ErrRepositioned, or the seek's error if the seek failed.
func (m *Member) reposition(update *write, to callbacks.Start, reason error) error {
	// A write under an earlier claim must not move the partition's present
	// reader. State in memory would get the records twice.
	if _, current, _ := m.claimOf(update.Partition); current != update.claim || current.seek == nil || update.inMemory {
		return reason
	}

	// This comes first, as records may arrive before the seek returns.
	update.claim.stateUnread.Store(true)
	if err := update.claim.seek(update.Partition, to); err != nil {
		return errors.Join(reason, err)
	}
	return fmt.Errorf("%w (%w)", reason, callbacks.ErrRepositioned)
}
