// This file keeps a transaction that a seek rolls back from losing records.

package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/offsetstore"
)

// A seekError rejects records that a seek delivers again. It wraps a StoredError,
// because Poll loops know that one as a reason to call GiveBack.
type seekError struct {
	records *StoredError
	cause   error
}

func (e *seekError) Error() string {
	return fmt.Sprintf("sqlstate: records %d to %d of %s were not stored: %v; a Poll loop must call GiveBack",
		e.records.First, e.records.Next-1, name(e.records.Partition), e.cause)
}

func (e *seekError) Unwrap() []error { return []error{e.cause, e.records} }

// checkSeek returns an error if a seek delivers any of the records again.
func (c *claim) checkSeek(ctx context.Context, s Span) error {
	if c.consumer == nil {
		return nil
	}
	resume, err := c.consumer.CheckSeek(ctx, offsetstore.Span(s))
	if err != nil {
		return &seekError{&StoredError{Partition: s.Partition, First: s.First, Next: s.Next, Stored: resume}, err}
	}
	return nil
}

// checkSeek rejects a write that would pass records which a seek delivers again.
func (w *write) checkSeek(ctx context.Context) error {
	if w.chosen {
		return nil
	}
	return w.claim.checkSeek(ctx, Span{Partition: w.Partition, First: w.txFirst, Next: w.Next})
}

// guardPoll follows the refusal of a transaction, and returns the error for the
// application. A refusal for a seek looks harmless, but the other partitions of a
// Poll may be unstored too. tx is nil if none was begun.
func (m *Member) guardPoll(ctx context.Context, tx *sql.Tx, c *claim, refusal error) error {
	_, bySeek := errors.AsType[*seekError](refusal)
	if c.consumer == nil || !bySeek && !errors.Is(refusal, callbacks.ErrRepositioned) {
		return refusal
	}
	m.noteRollback(tx)
	refused, _ := errors.AsType[*StoredError](refusal)
	for _, held := range c.consumer.WatchPoll(m.checkRelease) {
		rest, unstored := m.unstored(held)
		if !unstored || refused != nil && refused.Partition == held.Partition {
			continue
		}
		// GiveBack does not return the records before a seek's target.
		err := c.checkSeek(ctx, rest)
		if err != nil && !errors.Is(err, callbacks.ErrRepositioned) {
			return err
		}
	}
	return refusal
}

// noteRollback marks what earlier calls of Tx have written in tx.
func (m *Member) noteRollback(tx *sql.Tx) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.claims {
		if tx != nil && c.tx == tx {
			c.tried.rolledBack = true
		}
	}
}

// unstored returns those of the records that no write covers, and reports whether
// there are any. It ignores partitions that the member has not claimed.
func (m *Member) unstored(s offsetstore.Span) (Span, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	c := m.claims[s.Partition]
	if c == nil {
		return Span{}, false
	}
	s.First = max(s.First, c.floor)
	if c.tried != nil && !c.tried.rolledBack {
		s.First = max(s.First, c.tried.Next)
	}
	return Span(s), s.First < s.Next
}

// checkRelease is the [offsetstore.ReleaseCheck] of a Poll in which a seek has
// rolled a transaction back. To deliver unstored records again unasked would
// double them in a loop that has kept them.
func (m *Member) checkRelease(held []offsetstore.Span, processed bool) error {
	if !processed {
		m.expectAgain(held)
		return nil
	}
	for _, s := range held {
		if rest, unstored := m.unstored(s); unstored {
			return fmt.Errorf("sqlstate: a seek rolled a transaction back, and the Poll loop went on without "+
				"storing records %d to %d of %s; call GiveBack after callbacks.ErrRepositioned",
				rest.First, rest.Next-1, name(rest.Partition))
		}
	}
	return nil
}

// expectAgain lets Do and Tx pass over the records that GiveBack returns although
// they are stored. A plain StoredError would have them given back for ever.
func (m *Member) expectAgain(held []offsetstore.Span) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range held {
		switch c := m.claims[s.Partition]; {
		case c == nil:
		case c.tried != nil && !c.tried.rolledBack: // they count as recovered once the database confirms that write
			c.tried.First = min(c.tried.First, s.First)
		case s.First < c.floor:
			c.recovered = Span{Partition: s.Partition, First: s.First, Next: c.floor}
		}
	}
}
