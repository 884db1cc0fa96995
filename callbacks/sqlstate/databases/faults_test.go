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
	refused     atomic.Int64 // calls rejected during an outage
	// draw is called before each commit, unless it is nil. Set it while the pool
	// is idle.
	draw func() fault
}

// A fault is what happens to a commit.
type fault int

const (
	noFault fault = iota
	failedCommit
	lostResponse
)

// noFaults is a context key that exempts a transaction from failed commits.
type noFaults struct{}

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
	if ctx.Value(noFaults{}) != nil {
		return tx, err
	}
	return &faultyTx{tx, c.faults}, err
}

type faultyTx struct {
	driver.Tx
	faults *faulty
}

func (tx *faultyTx) Commit() error {
	drawn := noFault
	if tx.faults.draw != nil {
		drawn = tx.faults.draw()
	}

	if drawn == failedCommit {
		return errors.Join(errLost, tx.Rollback())
	}
	err := tx.Tx.Commit()
	if err == nil && (drawn == lostResponse || tx.faults.losing.Swap(false)) {
		return errLost
	}
	return err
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

		db.wantState(t, "3")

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
		db.wantState(t, "5")
		db.wantNumber(t, sumOffsets, 5)
	})
}

// A total is what a partition has counted since its assignment. It is added to
// the state on revocation.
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

// sums returns callbacks that keep a total for each of the member's partitions.
func sums(m *sqlstate.Member) *callbacks.PartitionState[*total] {
	var codec sqlstate.Codec[int64]
	return &callbacks.PartitionState[*total]{
		Load: func(_ context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (*total, error) {
			claim, owned := m.Claim(p)
			if !owned {
				return nil, sqlstate.ErrFenced
			}
			return &total{first: claim.Next, next: claim.Next}, nil
		},
		Save: func(ctx context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, s *total) error {
			if s.next < 0 {
				return nil
			}

			counted := sqlstate.Span{Partition: p, First: s.first, Next: s.next}
			return codec.Do(ctx, m, counted, func(_ *sql.Tx, stored *int64) error {
				*stored += s.N
				return nil
			})
		},
	}
}

func revocation(parts ...strategy.TopicPartition) *callbacks.Revocation {
	return &callbacks.Revocation{Event: callbacks.Event{Group: "test"}, Removed: strategy.ByTopic(parts)}
}
