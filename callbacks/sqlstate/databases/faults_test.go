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
	errUnavailable = errors.New("the database is unavailable")
	errLost        = errors.New("the response to a commit is lost")
)

// A faulty database simulates outages and lost commit responses.
type faulty struct {
	inner       driver.Driver
	dsn         string
	unavailable atomic.Bool  // every call fails
	losing      atomic.Bool  // the next commit succeeds, but returns errLost
	failing     atomic.Bool  // the next commit rolls back, and returns errLost
	refused     atomic.Int64 // calls rejected during an outage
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
	if err := f.check(errUnavailable); err != nil {
		return nil, err
	}
	conn, err := f.inner.Open(f.dsn)
	return &faultyConn{Conn: conn, faults: f}, err
}

func (f *faulty) check(err error) error {
	if !f.unavailable.Load() {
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

// The commit succeeds but reports an error, and the application tries again.
func TestRetryAfterALostResponseWritesNothingTwice(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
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
				t.Fatalf("Do = %v, want errLost", err)
			}
			if err := counter.Do(t.Context(), m, span(0, i, i+1), add); err != nil {
				t.Errorf("the retry of Do = %v, want no error", err)
			}
		}

		// A longer batch is no retry.
		faults.losing.Store(true)
		if err := m.Do(t.Context(), span(0, 3, 5), nothing); !errors.Is(err, errLost) {
			t.Fatalf("Do = %v, want errLost", err)
		}
		if err := m.Do(t.Context(), span(0, 3, 6), nothing); err == nil {
			t.Error("Do with stored records and a new one = nil, want an error")
		}

		if s, err := counter.Load(m, orders(0)); err != nil || s != 3 {
			t.Errorf("Load = %d, %v, want 3", s, err)
		}
		db.wantNumber(t, countResults, 3)

		// A new claim reads the same from the database.
		m.Lost(t.Context(), loss(callbacks.LossExpired, orders(0)))
		wantStart(t, assign(t, m, orders(0)), 0, fromOffset(5))
		if s, err := counter.Load(m, orders(0)); err != nil || s != 3 {
			t.Errorf("Load after a new claim = %d, %v, want 3", s, err)
		}
	})
}

// Retrying after a lost commit response must not violate a unique constraint.
func TestRetryAfterALostResponseSkipsTheFunction(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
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
				t.Fatalf("Do = %v, want errLost", err)
			}
			if err := do(); err != nil || calls != 1 {
				t.Errorf("the retry of Do = %v, with %d calls in all, want nil and 1", err, calls)
			}
		}

		if s, err := counter.Load(m, orders(0)); err != nil || s != 3 {
			t.Errorf("Load = %d, %v, want 3", s, err)
		}

		// Another member claims the partition before the batch is retried.
		faults.losing.Store(true)
		if err := m.Do(t.Context(), span(0, 3, 4), nothing); !errors.Is(err, errLost) {
			t.Fatalf("Do = %v, want errLost", err)
		}
		assign(t, storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member(), orders(0))
		if err := m.Do(t.Context(), span(0, 3, 4), nothing); !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("the retry after another member's claim = %v, want ErrFenced", err)
		}
	})
}

func TestFailedCommitLeavesTheClaimUnchanged(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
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
				t.Fatalf("DoState = %v, want errLost", err)
			}
			if c, ok := m.Claim(orders(0)); !ok || c.Next != 1 || string(c.State) != "x" {
				t.Errorf("Claim after a failed commit = %+v, %t, want Next 1 and state x", c, ok)
			}
		}

		if err := do(1); err != nil {
			t.Errorf("the retry of DoState = %v, want no error", err)
		}
		if c, _ := m.Claim(orders(0)); c.Next != 2 || string(c.State) != "xx" {
			t.Errorf("Claim after the retry = %+v, want Next 2 and state xx", c)
		}
		db.wantNumber(t, countResults, 2)
	})
}

func TestTxStateRollsBackStoredRecords(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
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
			t.Errorf("TxState = %v, want a StoredError with Stored 3", err)
		}
		wantRolledBack(t, tx)
		db.wantNumber(t, countResults, 0)
	})
}

func TestUsedMemberRefusesAnotherGroup(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		if err := m.Revoked(t.Context(), revocation(orders(0))); err != nil {
			t.Fatal(err)
		}

		a := assignment(orders(0))
		a.Group = "other"
		err := m.Assigned(t.Context(), a)

		const want = "each consumer needs its own Member"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Assigned for another group = %v, want an error with %q", err, want)
		}
	})
}

// The application may reuse the buffer that held a state.
func TestStateIsCopied(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		state := []byte("12")
		err := m.DoState(t.Context(), span(0, 0, 1), func(*sql.Tx, []byte) ([]byte, error) { return state, nil })
		if err != nil {
			t.Fatal(err)
		}

		broken := errors.New("broken")
		err = m.DoState(t.Context(), span(0, 1, 2), func(*sql.Tx, []byte) ([]byte, error) {
			state = append(state[:0], "34"...)
			return state, broken
		})
		if !errors.Is(err, broken) {
			t.Fatalf("DoState = %v, want the function's error", err)
		}

		err = m.DoState(t.Context(), span(0, 1, 2), func(_ *sql.Tx, old []byte) ([]byte, error) {
			if string(old) != "12" {
				t.Errorf(`the state after a failure = %q, want "12"`, old)
			}
			return nil, nil
		})
		if err != nil {
			t.Errorf("DoState = %v, want no error", err)
		}
	})
}

func TestCallbacksDuringADatabaseOutage(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		db.store(t, sqlstate.Config{})
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		state := sums(m)
		app := callbacks.Chain(m, state)

		// The claim fails, so there is nothing to save.
		faults.unavailable.Store(true)
		if err := app.Assigned(t.Context(), assignment(orders(0))); !errors.Is(err, errUnavailable) {
			t.Errorf("Assigned = %v, want errUnavailable", err)
		}
		if err := app.Revoked(t.Context(), revocation(orders(0))); err != nil {
			t.Errorf("Revoked after a failed claim = %v, want no error", err)
		}

		// The claim succeeds, but saving fails.
		faults.unavailable.Store(false)
		if err := app.Assigned(t.Context(), assignment(orders(0))); err != nil {
			t.Fatal(err)
		}
		sum, _ := state.Get(orders(0))
		sum.add(0, 5)
		faults.unavailable.Store(true)
		err := app.Revoked(t.Context(), revocation(orders(0)))
		failure, ok := errors.AsType[*callbacks.PartitionError](err)
		if !ok || failure.Partition != orders(0) || !errors.Is(err, errUnavailable) {
			t.Errorf("Revoked = %v, want errUnavailable in a PartitionError of orders-0", err)
		}
		if err := app.Lost(t.Context(), loss(callbacks.LossDeleted, orders(0))); err != nil {
			t.Errorf("Lost of a revoked partition = %v, want no error", err)
		}

		// The unsaved records are read again, and count once.
		faults.unavailable.Store(false)
		a := assignment(orders(0))
		if err := app.Assigned(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		wantStart(t, a.End(), 0, earliest)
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
			t.Errorf("the loaded state = %+v, want 5 records up to offset 5", sum)
		}
	})
}

// A total is state that is kept in memory, and saved on revocation.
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
			s.first = claim.Next
			s.next = claim.Next
			return &s, err
		},
		Save: func(ctx context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, s *total) error {
			if s.next < 0 {
				return nil
			}

			counted := sqlstate.Span{Partition: p, First: s.first, Next: s.next}
			return codec.Do(ctx, m, counted, func(_ *sql.Tx, stored *total) error {
				*stored = *s
				return nil
			})
		},
	}
}

func revocation(parts ...strategy.TopicPartition) *callbacks.Revocation {
	return &callbacks.Revocation{Event: callbacks.Event{Group: "test"}, Removed: strategy.ByTopic(parts)}
}
