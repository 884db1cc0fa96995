package sqlstate

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// Do runs f in a new transaction, stores the offset that follows the given
// records, and commits. If f or any other step fails, Do rolls back and returns
// the error. Retry the call, or let the consumer's FailurePolicy retry it. If
// an earlier commit of the same records seemed to fail but succeeded, Do
// detects that and returns nil.
//
// Do repositions the consumer and fails in two cases: the earlier commit stored
// only some of the records, or the database has lost earlier records. It also
// fails if a seek delivers the records again. The error is a [StoredError] or a
// [BehindError], and wraps callbacks.ErrRepositioned. No retry can succeed, so a
// Poll loop must call GiveBack and poll again. For the batches that it has stored
// before that GiveBack, Do then returns nil without calling f.
//
// f must not commit or roll back the transaction. If f panics, the transaction
// is rolled back and the panic propagates.
//
// The rules for seeks at [Member.Tx] apply to Do too.
func (m *Member) Do(ctx context.Context, done Records, f func(tx *sql.Tx) error) error {
	return m.do(ctx, done, m.store.sql.stored, func(tx *sql.Tx, c *claim) ([]byte, error) {
		state := m.stateOf(c)
		err := f(tx)
		return state, err
	})
}

// DoState is like [Member.Do], but also updates the partition's state. f
// receives a copy of the stored state and returns the new state, which is
// copied and stored with the offset. Nil means no state.
func (m *Member) DoState(ctx context.Context, done Records, f func(tx *sql.Tx, state []byte) ([]byte, error)) error {
	return m.do(ctx, done, m.store.sql.withState, func(tx *sql.Tx, c *claim) ([]byte, error) {
		state, err := f(tx, bytes.Clone(m.readState(c)))
		return bytes.Clone(state), err
	})
}

// do calls f, which returns the new state, and runs the statement that stores
// the offset. The partition's epoch is read before f is called. So a handler
// that outlives a revocation is fenced, even if its member gets the partition
// back.
func (m *Member) do(ctx context.Context, done Records, query string, f func(*sql.Tx, *claim) ([]byte, error)) error {
	writes, err := m.prepare(nil, []Records{done}, query == m.store.sql.withState)
	if err != nil {
		return err
	}
	update := &writes[0]

	// An earlier commit that seemed to fail may have stored these records.
	if stored, err := m.resolve(ctx, update); stored || err != nil {
		return m.guardPoll(ctx, nil, writes, err)
	}

	// Prepare the statement before BeginTx, which may take the pool's only
	// connection.
	statement, err := m.store.cachedStatement(ctx, query)
	if err != nil {
		return fmt.Errorf("sqlstate: preparing to store the offset of %s: %w", name(update.Partition), err)
	}
	tx, err := m.store.db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("sqlstate: beginning a transaction: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // needed only if f panics

	update.state, err = f(tx, update.claim)
	if err != nil {
		return rollBack(tx, err)
	}

	run := newRunner(tx, query)
	if statement != nil {
		run = tx.StmtContext(ctx, statement).ExecContext
	}
	if err := m.write(ctx, tx, run, update); err != nil {
		return m.reject(ctx, tx, writes, err)
	}

	// Note the write first: a commit that reports an error may still succeed,
	// and the next call must then check the row.
	m.noteWrite(update, nil)
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("sqlstate: committing the transaction for %s up to offset %d: %w",
			name(update.Partition), update.Next, err)
	}

	// The commit is confirmed, so no write is pending any more.
	m.mu.Lock()
	defer m.mu.Unlock()
	update.claim.Next = update.Next
	update.claim.State = update.state
	update.claim.progress = progress{floor: update.Next}
	return nil
}

// A Codec converts states of type S to and from bytes. The zero Codec uses
// JSON. A Codec is safe for concurrent use, by any number of consumers, if its
// functions are.
//
// This handler counts the records of each key:
//
//	var counts sqlstate.Codec[map[string]int] // JSON
//	return counts.Do(ctx, member, b, func(_ *sql.Tx, n *map[string]int) error {
//		if *n == nil {
//			*n = map[string]int{}
//		}
//		for i := range b.Messages {
//			(*n)[string(b.Messages[i].Key)]++
//		}
//		return nil
//	})
type Codec[S any] struct {
	Encode func(S) ([]byte, error)
	Decode func([]byte) (S, error) // not called if no state is stored; the state is then the zero S
}

// Do is like [Member.DoState], with a state of type S that f modifies in place.
// The state is decoded again for each call, so a failed transaction leaves no
// changes behind.
func (c Codec[S]) Do(ctx context.Context, m *Member, done Records, f func(tx *sql.Tx, state *S) error) error {
	return m.DoState(ctx, done, func(tx *sql.Tx, old []byte) ([]byte, error) {
		state, err := c.decode(old)
		if err != nil {
			return nil, fmt.Errorf("sqlstate: decoding the state of %s: %w", name(done.At()), err)
		}

		if err := f(tx, &state); err != nil {
			return nil, err
		}
		return c.encode(state)
	})
}

// Load decodes and returns the state of a partition, or the zero S if none is
// stored. It returns a [*FencedError] if the member does not own the partition.
func (c Codec[S]) Load(m *Member, p strategy.TopicPartition) (S, error) {
	_, held, err := m.claimOf(p)
	if err != nil {
		var none S
		return none, err
	}
	return c.decode(m.readState(held))
}

func (c Codec[S]) decode(data []byte) (state S, err error) {
	switch {
	case data == nil:
		return state, nil
	case c.Decode != nil:
		return c.Decode(data)
	}
	err = json.Unmarshal(data, &state)
	return state, err
}

func (c Codec[S]) encode(state S) ([]byte, error) {
	if c.Encode != nil {
		return c.Encode(state)
	}
	return json.Marshal(state)
}
