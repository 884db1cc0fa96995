package databases

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/strategy"
)

var (
	errAway = errors.New("the database is away")
	errLost = errors.New("the answer to a commit is lost")
)

// A faulty database simulates outages and lost commit responses.
type faulty struct {
	inner   driver.Driver
	dsn     string
	away    atomic.Bool
	losing  atomic.Bool
	failing atomic.Bool
	refused atomic.Int64 // calls rejected during an outage
}

// faulty opens another connection pool, with fault injection.
func (db *database) faulty(t *testing.T) (*sql.DB, *faulty) {
	t.Helper()
	f := &faulty{inner: db.Driver(), dsn: db.dsn}
	pool := sql.OpenDB(f)
	t.Cleanup(func() { pool.Close() })
	return pool, f
}

func (f *faulty) Driver() driver.Driver { return f.inner }

func (f *faulty) Connect(context.Context) (driver.Conn, error) {
	if err := f.check(errAway); err != nil {
		return nil, err
	}
	conn, err := f.inner.Open(f.dsn)
	return &faultyConn{Conn: conn, faults: f}, err
}

func (f *faulty) check(err error) error {
	if !f.away.Load() {
		return nil
	}
	f.refused.Add(1)
	return err
}

// A faultyConn injects faults. It hides the driver's optional interfaces.
type faultyConn struct {
	driver.Conn
	faults *faulty
}

func (c *faultyConn) Ping(context.Context) error { return c.faults.check(driver.ErrBadConn) }

func (c *faultyConn) PrepareContext(ctx context.Context, text string) (driver.Stmt, error) {
	if err := c.faults.check(driver.ErrBadConn); err != nil {
		return nil, err
	}
	return c.Conn.(driver.ConnPrepareContext).PrepareContext(ctx, text)
}

func (c *faultyConn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	if err := c.faults.check(driver.ErrBadConn); err != nil {
		return nil, err
	}
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, o)
	return &faultyTx{tx, c.faults}, err
}

type faultyTx struct {
	driver.Tx
	faults *faulty
}

func (tx *faultyTx) Commit() error {
	if tx.faults.failing.Swap(false) {
		return errors.Join(errLost, tx.Rollback())
	}
	err := tx.Tx.Commit()
	if err == nil && tx.faults.losing.Swap(false) {
		return errLost
	}
	return err
}

// TestLostAnswer retries a batch whose commit succeeded but reported an error.
func TestLostAnswer(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		db.store(t, sqlstate.Config{})
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		add := func(tx *sql.Tx, s *int) error {
			*s++
			return insert(tx, "orders-0", 0)
		}
		counter := sqlstate.Codec[int]{}
		for i := range int64(3) {
			faults.losing.Store(true)
			if err := counter.Do(t.Context(), m, span(0, i, i+1), add); !errors.Is(err, errLost) {
				t.Fatalf("the commit: %v", err)
			}
			if err := counter.Do(t.Context(), m, span(0, i, i+1), add); err != nil {
				t.Errorf("again: %v", err)
			}
		}
		faults.losing.Store(true)
		if err := m.Do(t.Context(), span(0, 3, 5), nothing); !errors.Is(err, errLost) {
			t.Fatalf("the commit: %v", err)
		}
		if err := m.Do(t.Context(), span(0, 3, 6), nothing); err == nil {
			t.Error("another batch was taken for the one that was committed")
		}
		if s, err := counter.Load(m, orders(0)); err != nil || s != 3 {
			t.Errorf("the state is %d, %v", s, err)
		}
		if n := db.number(t, "SELECT count(*) FROM results"); n != 3 {
			t.Errorf("%d results, want 3", n)
		}
		m.Lost(t.Context(), loss(callbacks.LossExpired, orders(0)))
		if starts := assign(t, m, orders(0)); starts[orders(0)] != fromOffset(5) {
			t.Errorf("it starts at %+v", starts)
		}
		if s, err := counter.Load(m, orders(0)); err != nil || s != 3 {
			t.Errorf("the state in the database is %d, %v", s, err)
		}
	})
}

// Retrying after a lost commit response must not violate a unique constraint.
func TestLostAnswerOfUniqueResults(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.exec(t, "CREATE TABLE results (place TEXT NOT NULL, at BIGINT NOT NULL, PRIMARY KEY (place, at))")
		db.store(t, sqlstate.Config{})
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		counter := sqlstate.Codec[int]{}
		for i := range int64(3) {
			calls := 0
			do := func() error {
				return counter.Do(t.Context(), m, span(0, i, i+1), func(tx *sql.Tx, s *int) error {
					calls++
					*s++
					return insert(tx, "orders-0", i)
				})
			}
			faults.losing.Store(true)
			if err := do(); !errors.Is(err, errLost) {
				t.Fatalf("the commit: %v", err)
			}
			if err := do(); err != nil || calls != 1 {
				t.Errorf("again: %v; results were made %d times", err, calls)
			}
		}
		if s, err := counter.Load(m, orders(0)); err != nil || s != 3 {
			t.Errorf("the state is %d, %v", s, err)
		}

		// Another member claims the partition before the batch is retried.
		faults.losing.Store(true)
		if err := m.Do(t.Context(), span(0, 3, 4), nothing); !errors.Is(err, errLost) {
			t.Fatalf("the commit: %v", err)
		}
		assign(t, storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member(), orders(0))
		if err := m.Do(t.Context(), span(0, 3, 4), nothing); !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("of another one's partition: %v", err)
		}
	})
}

// A failed commit leaves the claim unchanged, and a retry writes the results.
func TestCommitFails(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		db.store(t, sqlstate.Config{})
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		do := func(first int64) error {
			return m.DoState(t.Context(), span(0, first, first+1), func(tx *sql.Tx, old []byte) ([]byte, error) {
				return append(old, 'x'), insert(tx, "orders-0", first)
			})
		}
		if err := do(0); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			faults.failing.Store(true)
			if err := do(1); !errors.Is(err, errLost) {
				t.Fatalf("the commit: %v", err)
			}
			if c, ok := m.Claim(orders(0)); !ok || c.Next != 1 || string(c.State) != "x" {
				t.Errorf("the claim is %+v", c)
			}
		}
		if err := do(1); err != nil {
			t.Error(err)
		}
		if c, _ := m.Claim(orders(0)); c.Next != 2 || string(c.State) != "xx" || db.number(t, "SELECT count(*) FROM results") != 2 {
			t.Errorf("the claim is %+v", c)
		}
	})
}

// TxState rolls back if the records are already stored, so the caller cannot
// commit.
func TestTxStateIsRefused(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		if err := m.Do(t.Context(), span(0, 0, 3), nothing); err != nil {
			t.Fatal(err)
		}
		tx := begin(t, db.DB, nil)
		if err := insert(tx, "orders-0", 1); err != nil {
			t.Fatal(err)
		}
		err := m.TxState(t.Context(), tx, span(0, 1, 2), []byte("x"))
		if e, ok := errors.AsType[*sqlstate.StoredError](err); !ok || e.Stored != 3 {
			t.Errorf("it is not refused: %v", err)
		}
		if err := tx.Commit(); err == nil || db.number(t, "SELECT count(*) FROM results") != 0 {
			t.Errorf("it was committed: %v", err)
		}
	})
}

// A Member that one group has used rejects an assignment from another group.
func TestMemberOfTwoGroups(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		if err := m.Revoked(t.Context(), revocation(orders(0))); err != nil {
			t.Fatal(err)
		}
		a := assignment(orders(0))
		a.Group = "other"
		if err := m.Assigned(t.Context(), a); err == nil ||
			!strings.Contains(err.Error(), "each consumer needs its own Member") {
			t.Errorf("the other group's assignment: %v", err)
		}
	})
}

// The application may reuse the buffer that held a state.
func TestStateIsCopied(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		state, broken := []byte("12"), errors.New("broken")
		if err := m.DoState(t.Context(), span(0, 0, 1), func(*sql.Tx, []byte) ([]byte, error) { return state, nil }); err != nil {
			t.Fatal(err)
		}
		err := m.DoState(t.Context(), span(0, 1, 2), func(*sql.Tx, []byte) ([]byte, error) {
			state = append(state[:0], "34"...)
			return state, broken
		})
		if !errors.Is(err, broken) {
			t.Fatal(err)
		}
		err = m.DoState(t.Context(), span(0, 1, 2), func(_ *sql.Tx, old []byte) ([]byte, error) {
			if string(old) != "12" {
				t.Errorf("the state is %q after what has failed", old)
			}
			return nil, nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// TestAway runs each callback and handler during a database outage.
func TestAway(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		db.store(t, sqlstate.Config{})
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		state := sums(m)
		app := callbacks.Chain(m, state)
		faults.away.Store(true)
		if err := app.Assigned(t.Context(), assignment(orders(0))); !errors.Is(err, errAway) {
			t.Errorf("OnAssign: %v", err)
		}
		if err := app.Revoked(t.Context(), revocation(orders(0))); err != nil {
			t.Errorf("OnRevoke of what could not be claimed: %v", err)
		}
		faults.away.Store(false)
		if err := app.Assigned(t.Context(), assignment(orders(0))); err != nil {
			t.Fatal(err)
		}
		sum, _ := state.Get(orders(0))
		sum.add(0, 5)
		faults.away.Store(true)
		err := app.Revoked(t.Context(), revocation(orders(0)))
		if p, ok := errors.AsType[*callbacks.PartitionError](err); !ok || p.Partition != orders(0) || !errors.Is(err, errAway) {
			t.Errorf("OnRevoke: %v", err)
		}
		if err := app.Lost(t.Context(), loss(callbacks.LossDeleted, orders(0))); err != nil {
			t.Errorf("OnLost of what was given up: %v", err)
		}
		faults.away.Store(false)
		a := assignment(orders(0))
		if err := app.Assigned(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		if starts := a.End(); starts[orders(0)] != earliest {
			t.Errorf("what could not be saved is not done again: it starts at %+v", starts)
		}
		sum, _ = state.Get(orders(0))
		sum.add(0, 5)
		if err := app.Revoked(t.Context(), revocation(orders(0))); err != nil {
			t.Fatal(err)
		}
		if err := app.Assigned(t.Context(), assignment(orders(0))); err != nil {
			t.Fatal(err)
		}
		sum, _ = state.Get(orders(0))
		if sum.N != 5 || sum.next != 5 {
			t.Errorf("the state is %+v", sum)
		}
	})
}

// A total is state that is kept in memory, and saved when its partition is revoked.
type total struct {
	N           int64
	first, next int64
}

func (s *total) add(first, next int64) {
	if s.next < 0 {
		s.first = first
	}
	s.N += next - first
	s.next = next
}

// sums returns callbacks that load and save a record count for each of the
// member's partitions.
func sums(m *sqlstate.Member) *callbacks.PartitionState[*total] {
	var codec sqlstate.Codec[total]
	return &callbacks.PartitionState[*total]{
		Load: func(_ context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (*total, error) {
			claim, _ := m.Claim(p)
			s, err := codec.Load(m, p)
			s.first, s.next = claim.Next, claim.Next
			return &s, err
		},
		Save: func(ctx context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, s *total) error {
			if s.next < 0 {
				return nil
			}
			return codec.Do(ctx, m, sqlstate.Span{Partition: p, First: s.first, Next: s.next}, func(_ *sql.Tx, stored *total) error {
				*stored = *s
				return nil
			})
		},
	}
}

func revocation(parts ...strategy.TopicPartition) *callbacks.Revocation {
	return &callbacks.Revocation{Event: callbacks.Event{Group: "test"}, Removed: strategy.ByTopic(parts)}
}
