// This file keeps a transaction that a seek rolls back from losing records.

package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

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
func (m *Member) guardPoll(ctx context.Context, tx *sql.Tx, list []write, refusal error) error {
	c := list[0].claim
	_, bySeek := errors.AsType[*seekError](refusal)
	if c.consumer == nil || !bySeek && !errors.Is(refusal, callbacks.ErrRepositioned) {
		return refusal
	}
	polled := c.consumer.WatchPoll(m.checkRelease)
	if len(polled) == 0 {
		return refusal
	}
	for _, w := range append(m.noteRollback(tx), list...) {
		m.noteEarlierPolls(ctx, &w, polled)
	}
	refused, _ := errors.AsType[*StoredError](refusal)
	for _, held := range polled {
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

// noteRollback marks what earlier calls of Tx have written in tx, and returns it.
func (m *Member) noteRollback(tx *sql.Tx) (earlier []write) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.claims {
		if tx != nil && c.tx == tx {
			c.tried.rolledBack = true
			earlier = append(earlier, *c.tried)
		}
	}
	return earlier
}

// noteEarlierPolls notes the records of a rolled-back write that neither GiveBack
// nor a seek delivers again.
func (m *Member) noteEarlierPolls(ctx context.Context, w *write, polled []offsetstore.Span) {
	s := Span{Partition: w.Partition, First: w.txFirst, Next: w.Next}
	for _, held := range polled {
		if held.Partition == s.Partition {
			s.Next = min(s.Next, held.First)
		}
	}
	if w.chosen || s.First >= s.Next || w.claim.checkSeek(ctx, s) != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	w.claim.undone = s
}

// takeUndone returns and forgets what noteEarlierPolls has noted.
func (m *Member) takeUndone() (list []offsetstore.Span) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.claims {
		list = append(list, offsetstore.Span(c.undone))
		c.undone = Span{}
	}
	slices.SortFunc(list, func(a, b offsetstore.Span) int { return a.Partition.Compare(b.Partition) })
	return list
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
	for _, s := range m.takeUndone() {
		if rest, unstored := m.unstored(s); unstored {
			return fmt.Errorf("sqlstate: a seek rolled back records %d to %d of %s, which came from an earlier Poll; "+
				"GiveBack cannot return those, but a restart does", rest.First, rest.Next-1, name(rest.Partition))
		}
	}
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
