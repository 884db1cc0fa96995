package sqlstate

import (
	"database/sql"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/strategy"
)

// A claim is a member's ownership of a partition, from assignment until
// revocation or loss. The member's mutex guards the fields origin, progress,
// Next and State. The other fields, except stateUnread, do not change.
type claim struct {
	Claim
	progress
	origin int64 // the offset at which this owner began storing; -1 while unknown
	// stateUnread is true from a seek by the member until the application reads
	// State. Any state in its memory does not match the records that follow.
	stateUnread atomic.Bool

	claimant   owner.ID
	member     string
	generation int32
	claimedAt  claimTime
	seek       func(strategy.TopicPartition, callbacks.Start) error // may be nil
	consumer   offsetstore.Consumer                                 // may be nil
}

// progress tracks what a partition's stored offset should be. Kafka's offsets
// can have gaps, so a gap after the stored offset does not by itself prove that
// a write was lost.
type progress struct {
	floor   int64  // the highest offset known to be committed; -1 if none
	pending *write // the last write, if its outcome is still unknown
	// tx is the application's transaction that contains the pending write. It
	// is nil if Member.Do made the write.
	tx        *sql.Tx
	recovered Span // records stored by a commit that seemed to fail, or stored and given back
	// missing is the offset up to which the database lost writes. It is reset
	// to 0 once the lost records are redelivered.
	missing int64
	// undone has the records of earlier Polls that a seek has rolled back, until the
	// current Poll is released.
	undone Span
	reread int64 // the Expected offset of the last BehindError
}

// A write is one update of a partition's stored offset, which moves it past a
// range of records.
type write struct {
	Span
	group     string
	claim     *claim
	expected  int64 // the stored offset must be at least this
	state     []byte
	withState bool
	// inMemory is true if the application may hold state in memory. Reading
	// records again would then apply them to that state twice.
	inMemory bool
	// chosen is true if the application has chosen the offsets, by passing a Span.
	chosen bool
	// txFirst is the partition's first offset in the transaction. A rollback undoes
	// all records from there on.
	txFirst int64
	// rolledBack is true if a seek has refused a later write of the transaction.
	// The member's mutex guards it.
	rolledBack bool
}

// prepare returns an offset update for each range of records. The updates are
// sorted in the order in which rows must be locked. tx is nil for Do.
func (m *Member) prepare(tx *sql.Tx, done []Records, withState bool) ([]write, error) {
	writes, err := writesOf(done)
	if err != nil {
		return nil, err
	}

	for i := range writes {
		update := &writes[i]
		update.withState = withState
		if withState {
			// A Span suggests that the application has built up the state in
			// memory. A *Span does not count, because its callers may rely on
			// the seek to recover; TxState makes sure that they reload. A write
			// with state has only one range.
			_, update.inMemory = done[0].(Span)
		}

		update.group, update.claim, err = m.claimOf(update.Partition)
		if err != nil {
			return nil, err
		}
		m.expect(update)

		// The writes are sorted, so a partition's first one has its lowest
		// offset.
		if i > 0 && writes[i-1].Partition == update.Partition {
			update.txFirst = writes[i-1].txFirst
		} else {
			update.txFirst = m.firstIn(tx, update)
		}
	}
	return writes, nil
}

// firstIn returns the first offset of w's partition in tx, where earlier calls
// may have stored some.
func (m *Member) firstIn(tx *sql.Tx, w *write) int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if tx != nil && tx == w.claim.tx {
		return w.claim.pending.First
	}
	return w.First
}

// expect sets update.expected. The write is rejected if the stored offset is
// below that value.
func (m *Member) expect(update *write) {
	m.mu.Lock()
	defer m.mu.Unlock()

	// Stop waiting for lost records once they are delivered again.
	held := update.claim
	if update.First < held.missing {
		held.missing = 0
	}

	update.expected = held.floor
	switch {
	case held.missing > 0:
		// Later records must fail, or they would skip the lost ones.
		update.expected = held.missing
	case held.tx != nil && held.seek != nil && update.First >= held.pending.Next && held.pending.Next != held.reread:
		// The application has moved on to later records, so assume that it
		// committed the previous write. If it rolled back on purpose, the
		// rolled-back records are delivered one more time.
		update.expected = held.pending.Next
	}
}

// noteWrite records an offset update that is not committed yet. tx is nil if
// [Member.Do] made the update.
func (m *Member) noteWrite(update *write, tx *sql.Tx) {
	m.mu.Lock()
	defer m.mu.Unlock()

	held := update.claim
	if held.origin < 0 {
		held.origin = update.First
	}

	if tx != nil && tx == held.tx {
		update.First = held.pending.First // writes in one transaction succeed or fail together
	} else {
		// The statement matched the row, which confirms the expected offset.
		held.floor = update.expected
	}

	held.pending = update
	held.tx = tx
	held.recovered = Span{}
}
