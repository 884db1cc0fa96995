package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
)

// resolve checks whether an earlier commit by Do succeeded despite an error,
// and reports whether that commit stored all of w's records. Call resolve
// before the function that the application passed to Do. That function needs
// the current state, and could violate unique constraints by inserting records
// again.
func (m *Member) resolve(ctx context.Context, w *write) (stored bool, err error) {
	c := w.claim
	m.mu.RLock()
	unknown := c.tried != nil && c.tx == nil
	m.mu.RUnlock()
	if unknown {
		if err := m.reload(ctx, w); err != nil {
			return false, err
		}
		m.expect(w)
	}
	m.mu.Lock()
	done := c.recovered
	overlaps := done.overlaps(w.Span)
	if overlaps && w.Next == done.Next {
		c.recovered = Span{}
	}
	m.mu.Unlock()
	if !overlaps || w.Next <= done.Next {
		return overlaps, nil
	}
	return false, m.skipStored(w, done.Next)
}

// overlaps reports whether the other span's first offset lies within s.
func (s Span) overlaps(other Span) bool { return s.First <= other.First && other.First < s.Next }

// reject rolls back a transaction whose offsets were not stored, and returns the
// error for the application.
func (m *Member) reject(ctx context.Context, tx *sql.Tx, list []write, cause error) error {
	err := undo(tx, cause)
	if _, bySeek := errors.AsType[*seekError](cause); !bySeek {
		err = m.recover(ctx, list, err)
	}
	return m.guardPoll(ctx, tx, list, err)
}

// recover handles a rejected transaction. It seeks past records that are
// already stored, or back to records that the database lost. The transaction
// must have ended, because the pool may have only one connection.
func (m *Member) recover(ctx context.Context, list []write, refusal error) error {
	_, stored := errors.AsType[*StoredError](refusal)
	_, behind := errors.AsType[*BehindError](refusal)
	fenced, _ := errors.AsType[*FencedError](refusal)
	if !stored && !behind && (fenced == nil || fenced.Current > fenced.Epoch) {
		return refusal
	}
	var errs []error
	for i := range list {
		w := &list[i]
		if i > 0 && w.claim == list[i-1].claim {
			continue
		}
		err := m.reload(ctx, w)
		m.mu.RLock()
		done := w.claim.recovered
		m.mu.RUnlock()
		if err == nil && done.overlaps(w.Span) {
			err = m.skipStored(w, done.Next)
		}
		errs = append(errs, err)
	}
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
	claimedAt   string
}

// reload brings a claim up to date with its row. If the database has lost
// writes, it repositions the consumer and returns a [*BehindError].
func (m *Member) reload(ctx context.Context, w *write) error {
	c := w.claim
	m.mu.RLock()
	origin := c.origin
	m.mu.RUnlock()
	r, reclaimed, err := m.store.lockRow(ctx, w, origin)
	if err != nil {
		return fmt.Errorf("sqlstate: reading the offset of %s: %w", name(w.Partition), err)
	}
	if r.epoch != c.Epoch {
		return &FencedError{Partition: w.Partition, Epoch: c.Epoch, Current: r.epoch}
	}
	behind := reclaimed || r.next < w.expected
	m.mu.Lock()
	again := c.missing > 0 && r.next == c.floor
	switch {
	case behind:
		c.Next = r.next
		c.State = r.state
		c.progress = progress{floor: r.next, reread: w.expected}
		if r.next < w.expected {
			c.missing = w.expected
		}
	case c.tried != nil && r.next == c.tried.Next:
		c.Next = r.next
		c.State = r.state
		c.progress = progress{floor: r.next, recovered: c.tried.Span}
	}
	m.mu.Unlock()
	if !behind {
		return nil
	}
	refusal := &BehindError{Partition: w.Partition, Stored: r.next, Expected: w.expected}
	if again {
		return refusal // Kafka may have deleted the lost records, so seeking again could loop forever
	}
	start := m.store.start(r.next)
	if r.next < 0 && c.Epoch == 1 {
		// Return to the offset at which this owner began. Config.Start might
		// now resolve to a later offset.
		start = m.store.start(origin)
	}
	return m.reposition(w, start, refusal)
}

// lockRow waits for any commit in flight and reads the partition's row. It
// restores a claim that the database has lost, unless another member has
// claimed the row since. Only the partition's first owner can restore a missing
// row, because no other member knows its initial offset.
func (s *Store) lockRow(ctx context.Context, w *write, origin int64) (r row, reclaimed bool, err error) {
	c, p := w.claim, w.Partition
	err = s.transact(ctx, func(tx *sql.Tx) error {
		r, reclaimed = row{next: origin}, false
		found := tx.QueryRowContext(ctx, s.sql.locked, w.group, p.Topic, p.Partition)
		if err := found.Scan(&r.epoch, &r.next, &r.state, &r.claimedAt); err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		gone := r.claimedAt == ""
		if r.epoch >= c.Epoch || c.seek == nil || r.claimedAt > c.claimedAt || gone && c.Epoch > 1 {
			return nil
		}
		n, err := affected(tx.ExecContext(ctx, s.sql.reclaim,
			w.group, p.Topic, p.Partition, c.Epoch, r.next, c.member, c.generation))
		reclaimed = n == 1
		if reclaimed {
			r.epoch = c.Epoch
		}
		return err
	})
	return r, reclaimed, err
}

// skipStored moves the consumer past records that are stored.
func (m *Member) skipStored(w *write, stored int64) error {
	refusal := &StoredError{Partition: w.Partition, First: w.First, Next: w.Next, Stored: stored}
	return m.reposition(w, m.store.start(stored), refusal)
}

// reposition moves the consumer if that is possible and safe. It always returns
// an error that matches the reason argument. After a seek, the error also wraps
// ErrRepositioned, or the seek's error if the seek failed.
func (m *Member) reposition(w *write, to callbacks.Start, reason error) error {
	if _, c, _ := m.held(w.Partition); c != w.claim || c.seek == nil || w.inMemory {
		return reason
	}
	if err := w.claim.seek(w.Partition, to); err != nil {
		return errors.Join(reason, err)
	}
	return fmt.Errorf("%w (%w)", reason, callbacks.ErrRepositioned)
}
