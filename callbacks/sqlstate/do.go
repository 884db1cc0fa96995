package sqlstate

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// Do runs f in a transaction of its own, stores that the records were processed, and commits. If anything fails, f included, nothing of it counts, and the
// error is returned: try again, or let the consumer do so, by its FailurePolicy. Where the commit of an earlier try of the same records has
// taken place although it seemed to fail, Do notices and returns nil.
//
// If that commit has stored only some of the records, or the database has lost
// earlier ones, Do repositions the consumer and fails: see [StoredError] and
// [BehindError]. A Poll loop calls GiveBack and polls again.
//
// f must not end the transaction. A panic of it is passed on, with the transaction rolled back.
func (m *Member) Do(ctx context.Context, done Records, f func(tx *sql.Tx) error) error {
	return m.do(ctx, done, m.store.sql.stored, func(tx *sql.Tx, c *claim) ([]byte, error) {
		return m.kept(c), f(tx)
	})
}

// DoState is [Member.Do] with the partition's state: f gets a copy of what is stored, and returns what is to be stored with the offset, which is
// copied, too. Nil is none.
func (m *Member) DoState(ctx context.Context, done Records, f func(tx *sql.Tx, state []byte) ([]byte, error)) error {
	return m.do(ctx, done, m.store.sql.withState, func(tx *sql.Tx, c *claim) ([]byte, error) {
		state, err := f(tx, bytes.Clone(m.kept(c)))
		return bytes.Clone(state), err
	})
}

// do calls f, which returns the new state, and runs the statement that stores
// the offset. It looks up the claim first, so that an abandoned handler cannot
// write under a later claim of its member.
func (m *Member) do(ctx context.Context, done Records, text string, f func(*sql.Tx, *claim) ([]byte, error)) error {
	list, err := m.prepare([]Records{done}, text == m.store.sql.withState)
	if err != nil {
		return err
	}
	w := &list[0]
	if stored, err := m.resolve(ctx, w); stored || err != nil {
		return err
	}
	kept, err := m.store.keep(ctx, text) // before there is a transaction, which may have the only connection
	if err != nil {
		return fmt.Errorf("sqlstate: preparing to store the offset of %s: %w", name(w.Partition), err)
	}
	tx, err := m.store.db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("sqlstate: beginning a transaction: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // if f panics; otherwise it has ended
	if w.state, err = f(tx, w.claim); err != nil {
		return undo(tx, err)
	}
	run := running(tx, text)
	if kept != nil {
		run = tx.StmtContext(ctx, kept).ExecContext
	}
	if err := m.write(ctx, tx, run, w); err != nil {
		return m.recover(ctx, list, undo(tx, err))
	}
	m.written(w, nil)
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("sqlstate: committing what was made of %s up to %d: %w", name(w.Partition), w.Next, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	w.claim.Next, w.claim.State, w.claim.progress = w.Next, w.state, progress{floor: w.Next}
	return nil
}

// A Codec makes states of type S bytes, and bytes states. The zero Codec has JSON. It is safe for concurrent use if its functions are.
type Codec[S any] struct {
	Encode func(S) ([]byte, error)
	Decode func([]byte) (S, error) // not called where there is no state, which is the zero S
}

// Do is [Member.DoState] with a state of type S, which f changes. It is decoded anew for each call, so that nothing is left of a transaction that
// fails.
func (c Codec[S]) Do(ctx context.Context, m *Member, done Records, f func(tx *sql.Tx, state *S) error) error {
	return m.DoState(ctx, done, func(tx *sql.Tx, old []byte) ([]byte, error) {
		state, err := c.decode(old)
		if err != nil {
			return nil, fmt.Errorf("sqlstate: the state of %s: %w", name(done.At()), err)
		}
		if err := f(tx, &state); err != nil {
			return nil, err
		}
		return c.encode(state)
	})
}

// Load returns the state of a partition that the member has, decoded anew; the zero S if there is none. It fails with a [*FencedError] if the
// member does not have the partition.
func (c Codec[S]) Load(m *Member, p strategy.TopicPartition) (S, error) {
	_, held, err := m.held(p)
	if err != nil {
		var none S
		return none, err
	}
	return c.decode(m.kept(held))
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
