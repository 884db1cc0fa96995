package databases

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategy"
)

// nothing is an empty transaction body.
func nothing(*sql.Tx) error { return nil }

// keep returns a function for DoState that sets the state to the given text.
func keep(text string) func(*sql.Tx, []byte) ([]byte, error) {
	return func(*sql.Tx, []byte) ([]byte, error) { return []byte(text), nil }
}

func TestFormerOwnerCannotWrite(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		old, owner := store.Member(), store.Member()
		assign(t, old, orders(0))
		assign(t, owner, orders(0))

		tx := begin(t, db.DB, nil)
		if err := insert(tx, "orders-0", 0); err != nil {
			t.Fatal(err)
		}
		err := old.Tx(t.Context(), tx, span(0, 0, 5))
		wantFenced(t, err, sqlstate.FencedError{Partition: orders(0), Epoch: 1, Current: 2})
		wantRolledBack(t, tx)

		for method, err := range map[string]error{
			"Do":      old.Do(t.Context(), span(0, 0, 5), func(tx *sql.Tx) error { return insert(tx, "orders-0", 1) }),
			"DoState": old.DoState(t.Context(), span(0, 0, 5), keep("old")),
			"TxState": txState(t, db, old),
			"Rewind":  old.Rewind(t.Context(), orders(0), 0),
		} {
			if !errors.Is(err, sqlstate.ErrFenced) {
				t.Errorf("the old owner's %s = %v, want ErrFenced", method, err)
			}
		}
		db.wantNumber(t, countResults, 0)

		// The owner can write until its partition is revoked.
		if err := owner.DoState(t.Context(), span(0, 0, 5), keep("new")); err != nil {
			t.Errorf("the owner's DoState = %v, want no error", err)
		}
		revoked := &callbacks.Revocation{Removed: strategy.ByTopic([]strategy.TopicPartition{orders(0)})}
		if err := owner.Revoked(t.Context(), revoked); err != nil {
			t.Fatal(err)
		}
		err = owner.Do(t.Context(), span(0, 5, 6), nothing)
		if e, ok := errors.AsType[*sqlstate.FencedError](err); !ok || e.Epoch != 0 {
			t.Errorf("Do after Revoked = %v, want a FencedError with epoch 0", err)
		}

		db.exec(t, "DELETE FROM assignkit_offsets")
		if err := old.Do(t.Context(), span(0, 5, 6), nothing); !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("the old owner's Do without a row = %v, want ErrFenced", err)
		}
	})
}

func wantFenced(t *testing.T, err error, want sqlstate.FencedError) {
	t.Helper()
	got, ok := errors.AsType[*sqlstate.FencedError](err)
	if !ok || *got != want || !errors.Is(err, sqlstate.ErrFenced) {
		t.Errorf("the write returned %v, want ErrFenced as %+v", err, want)
	}
}

func wantStored(t *testing.T, err error, want sqlstate.StoredError) {
	t.Helper()
	if got, ok := errors.AsType[*sqlstate.StoredError](err); !ok || *got != want {
		t.Errorf("the write returned %v, want the StoredError %+v", err, want)
	}
}

func txState(t *testing.T, db *database, m *sqlstate.Member) error {
	t.Helper()
	tx := begin(t, db.DB, nil)
	defer tx.Rollback()
	return m.TxState(t.Context(), tx, span(0, 0, 5), []byte("old"))
}

// A claim waits for the old owner's open transaction, and sees its result.
func TestClaimWaitsForAnOpenTransaction(t *testing.T) {
	tests := map[string]struct {
		finish func(*sql.Tx) error
		want   callbacks.Start
	}{
		"committed":   {finish: (*sql.Tx).Commit, want: fromOffset(5)},
		"rolled back": {finish: (*sql.Tx).Rollback, want: earliest},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			eachDatabase(t, func(t *testing.T, db *database) {
				store := db.store(t, sqlstate.Config{})
				old := store.Member()
				assign(t, old, orders(0))
				tx := begin(t, db.DB, nil)
				if err := old.Tx(t.Context(), tx, span(0, 0, 5)); err != nil {
					t.Fatal(err)
				}

				owner := store.Member()
				a := assignment(orders(0))
				claimed := make(chan error, 1)
				go func() { claimed <- owner.Assigned(t.Context(), a) }()
				db.awaitLock(t)
				if err := test.finish(tx); err != nil {
					t.Fatal(err)
				}
				if err := <-claimed; err != nil {
					t.Fatal(err)
				}

				wantStart(t, a.End(), 0, test.want)
				if err := old.Do(t.Context(), span(0, 5, 6), nothing); !errors.Is(err, sqlstate.ErrFenced) {
					t.Errorf("the old owner's next Do = %v, want ErrFenced", err)
				}
			})
		})
	}
}

// awaitLock waits until a PostgreSQL session blocks on a lock. With SQLite it
// returns at once, because SQLite does not expose lock waits.
func (db *database) awaitLock(t *testing.T) {
	t.Helper()
	if db.dialect == sqlstate.PostgreSQL {
		await(t, func() bool {
			return db.number(t, "SELECT count(*) FROM pg_locks WHERE NOT granted") > 0
		})
	}
}

func await(t *testing.T, condition func() bool) {
	t.Helper()
	if !poll.Within(time.Minute, 5*time.Millisecond, condition) {
		t.Fatal("the condition is still false after a minute, want it true")
	}
}

// The old owner's transaction takes its database snapshot before the new owner
// claims the partition.
func TestFencingHoldsAtEveryIsolationLevel(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		levels := []sql.IsolationLevel{sql.LevelDefault}
		pool := db.DB
		if db.dialect == sqlstate.PostgreSQL {
			levels = append(levels, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable)
		} else {
			// Transactions then begin without a write lock.
			lazy := *db
			lazy.dsn = strings.ReplaceAll(db.dsn, "_txlock=immediate&", "")
			pool = lazy.connect(t)
		}
		store := db.store(t, sqlstate.Config{})

		for _, level := range levels {
			old, owner := store.Member(), store.Member()
			assign(t, old, orders(0))
			tx := begin(t, pool, &sql.TxOptions{Isolation: level})
			var n int64
			if err := tx.QueryRow("SELECT count(*) FROM assignkit_offsets").Scan(&n); err != nil {
				t.Fatal(err)
			}

			assign(t, owner, orders(0))
			err := old.Tx(t.Context(), tx, span(0, 0, 5))
			t.Logf("%v: %v", level, err)

			if err == nil || tx.Commit() == nil {
				t.Errorf("%v: the old owner's Tx = %v, want an error and a rollback", level, err)
			}
			if c, _ := owner.Claim(orders(0)); c.Next != -1 {
				t.Errorf("%v: the owner's Claim = %+v, want Next -1", level, c)
			}
		}
	})
}

// The old owner locks two partitions' rows in reverse order while the new owner
// is claiming them.
func TestClaimSurvivesADeadlock(t *testing.T) {
	db := openPostgreSQL(t)
	store := db.store(t, sqlstate.Config{})
	old := store.Member()
	assign(t, old, orders(0), orders(1))
	tx := begin(t, db.DB, nil)
	if err := old.Tx(t.Context(), tx, span(1, 0, 5)); err != nil {
		t.Fatal(err)
	}

	owner := store.Member()
	a := assignment(orders(0), orders(1))
	result := make(chan error, 1)
	go func() { result <- owner.Assigned(t.Context(), a) }()
	db.awaitLock(t)
	err := old.Tx(t.Context(), tx, span(0, 0, 5)) // this write and the new owner's claim wait for each other
	if err == nil {
		err = tx.Commit()
	}
	t.Logf("the old owner: %v", err)

	if failed := <-result; failed != nil {
		t.Fatalf("the new owner's Assigned = %v, want no error", failed)
	}

	// PostgreSQL aborts either transaction, and the starts must agree with it.
	want := earliest
	if err == nil {
		want = fromOffset(5)
	}
	starts := a.End()
	wantStart(t, starts, 0, want)
	wantStart(t, starts, 1, want)
}

func TestTxStoresUnsortedRecordsAllOrNone(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		m, other := store.Member(), store.Member()
		assign(t, m, orders(0), orders(1))

		tx := begin(t, db.DB, nil)
		if err := m.Tx(t.Context(), tx, span(1, 5, 9), span(0, 0, 3), span(1, 0, 5)); err != nil {
			t.Fatal(err)
		}
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}

		assign(t, other, orders(1))
		tx = begin(t, db.DB, nil)
		if err := m.Tx(t.Context(), tx, span(1, 9, 10), span(0, 3, 4)); !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("Tx with another member's partition = %v, want ErrFenced", err)
		}
		wantRolledBack(t, tx)

		starts := assign(t, store.Member(), orders(0), orders(1))
		wantStart(t, starts, 0, fromOffset(3))
		wantStart(t, starts, 1, fromOffset(9))
	})
}

// The offsets of so many partitions need several statements. If one partition
// is rejected, no offset is stored.
func TestTxStoresManyPartitionsAllOrNone(t *testing.T) {
	const many = 250
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		m := store.Member()
		var parts []strategy.TopicPartition
		for n := range int32(many) {
			parts = append(parts, orders(n))
		}
		assign(t, m, parts...)

		// all returns the same offset range for every partition. The last
		// argument overrides one partition's range.
		all := func(first, next int64, but sqlstate.Span) (list []sqlstate.Records) {
			for n := range int32(many) {
				if n == but.Partition.Partition {
					list = append(list, but)
				} else {
					list = append(list, span(n, first, next))
				}
			}
			return list
		}

		tx := begin(t, db.DB, nil)
		if err := m.Tx(t.Context(), tx, all(0, 5, span(249, 0, 6))...); err != nil {
			t.Fatal(err)
		}
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		db.wantNumber(t, sumOffsets, 5*many+1)

		// The first, a middle or the last partition repeats stored records.
		for _, partition := range []int32{0, 120, 249} {
			for _, next := range []int64{5, 9} { // the batch ends at or after the stored offset
				stored := db.number(t,
					fmt.Sprint("SELECT next_offset FROM assignkit_offsets WHERE kafka_partition = ", partition))
				repeated := span(partition, 4, max(next, stored))
				tx := begin(t, db.DB, nil)

				err := m.Tx(t.Context(), tx, all(6, 9, repeated)...)

				wantStored(t, err, sqlstate.StoredError{
					Partition: orders(partition), First: 4, Next: repeated.Next, Stored: stored,
				})
				wantRolledBack(t, tx)
			}
		}

		// Another member has claimed one partition.
		assign(t, store.Member(), orders(220))
		tx = begin(t, db.DB, nil)
		err := m.Tx(t.Context(), tx, all(6, 9, span(0, 6, 9))...)
		wantFenced(t, err, sqlstate.FencedError{Partition: orders(220), Epoch: 1, Current: 2})
		wantRolledBack(t, tx)

		db.wantNumber(t, sumOffsets, 5*many+1)
	})
}

// A member stores three partitions while another transaction locks the second,
// with or without changing its owner.
func TestTxLocksRowsInPartitionOrder(t *testing.T) {
	db := openPostgreSQL(t)
	store := db.store(t, sqlstate.Config{})
	for _, taken := range []bool{true, false} {
		old := store.Member()
		assign(t, old, orders(0), orders(1), orders(2))
		other := begin(t, db.DB, nil)
		text := "UPDATE assignkit_offsets SET member = 'x' WHERE kafka_partition = 1"
		if taken {
			text = "UPDATE assignkit_offsets SET epoch = epoch + 1 WHERE kafka_partition = 1"
		}
		if _, err := other.Exec(text); err != nil {
			t.Fatal(err)
		}

		// Claims lock rows in partition order. So must Tx, or they would
		// deadlock.
		tx := begin(t, db.DB, nil)
		result := make(chan error, 1)
		go func() { result <- old.Tx(t.Context(), tx, span(0, 10, 15), span(1, 10, 15), span(2, 10, 15)) }()
		db.awaitLock(t)
		const lastIsFree = "SELECT count(*) FROM" +
			" (SELECT 1 FROM assignkit_offsets WHERE kafka_partition = 2 FOR UPDATE SKIP LOCKED) AS free"
		db.wantNumber(t, lastIsFree, 1)

		if err := other.Commit(); err != nil {
			t.Fatal(err)
		}
		err := <-result
		if err == nil {
			err = tx.Commit()
		}
		if taken && !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("Tx after the epoch changed = %v, want ErrFenced", err)
		}
		if !taken && err != nil {
			t.Errorf("Tx and Commit in the same epoch = %v, want no error", err)
		}
	}

	db.wantNumber(t, sumOffsets, 3*15)
}

func TestStoredRecordsAreRefusedUntilARewind(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		work := func(tx *sql.Tx) error { return insert(tx, "orders-0", 0) }
		if err := m.Do(t.Context(), span(0, 0, 5), work); err != nil {
			t.Fatal(err)
		}

		for _, repeated := range []sqlstate.Span{span(0, 0, 5), span(0, 4, 6), span(0, 0, 1)} {
			err := m.Do(t.Context(), repeated, work)
			want := sqlstate.StoredError{Partition: orders(0), First: repeated.First, Next: repeated.Next, Stored: 5}
			wantStored(t, err, want)
		}

		if err := m.Do(t.Context(), span(0, 8, 9), work); err != nil { // Kafka's offsets may have gaps
			t.Errorf("Do after a gap = %v, want no error", err)
		}

		if err := m.Rewind(t.Context(), orders(0), 2); err != nil {
			t.Fatal(err)
		}
		if err := m.Do(t.Context(), span(0, 2, 3), work); err != nil {
			t.Errorf("Do after Rewind = %v, want no error", err)
		}

		db.wantNumber(t, countResults, 3)
	})
}

func TestFailedTxNamesItsFirstPartition(t *testing.T) {
	db := openPostgreSQL(t)
	m := db.store(t, sqlstate.Config{}).Member()
	assign(t, m, orders(0), orders(1))
	tx := begin(t, db.DB, &sql.TxOptions{ReadOnly: true})

	err := m.Tx(t.Context(), tx, span(1, 0, 5), span(0, 0, 5))

	const want = "2 partitions, starting with orders-0"
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "rolling back") {
		t.Errorf("Tx = %v, want an error with %q and no failed rollback", err, want)
	}
}

func TestFailedTransactionStoresNothing(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		wrong := errors.New("wrong")
		counter := sqlstate.Codec[map[string]int]{}
		err := counter.Do(t.Context(), m, span(0, 0, 5), func(tx *sql.Tx, s *map[string]int) error {
			*s = map[string]int{"a": 1}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}

		// The function returns an error.
		err = counter.Do(t.Context(), m, span(0, 5, 6), func(tx *sql.Tx, s *map[string]int) error {
			(*s)["a"]++
			return errors.Join(insert(tx, "orders-0", 0), wrong)
		})
		if !errors.Is(err, wrong) {
			t.Errorf("Do = %v, want the function's error", err)
		}

		// The function panics.
		func() {
			defer func() {
				if recover() == nil {
					t.Error("Do returned, want it to pass on the panic")
				}
			}()
			m.Do(t.Context(), span(0, 5, 6), func(tx *sql.Tx) error {
				insert(tx, "orders-0", 0)
				panic("wrong")
			})
		}()

		db.wantNumber(t, countResults, 0)
		if s, err := counter.Load(m, orders(0)); err != nil || s["a"] != 1 {
			t.Errorf("Load = %v, %v, want the first state, map[a:1]", s, err)
		}

		// The state cannot be decoded.
		if err := m.DoState(t.Context(), span(0, 5, 6), keep("{")); err != nil {
			t.Fatal(err)
		}
		err = counter.Do(t.Context(), m, span(0, 6, 7), func(*sql.Tx, *map[string]int) error { return nil })
		if err == nil || !strings.Contains(err.Error(), "orders-0") {
			t.Errorf("Do with a broken state = %v, want an error that names orders-0", err)
		}

		// A nil state removes it for good.
		removeState := func(*sql.Tx, []byte) ([]byte, error) { return nil, nil }
		if err := m.DoState(t.Context(), span(0, 6, 7), removeState); err != nil {
			t.Fatal(err)
		}
		if err := m.Do(t.Context(), span(0, 7, 8), nothing); err != nil {
			t.Fatal(err)
		}
		m.Lost(t.Context(), loss(callbacks.LossExpired, orders(0)))
		assign(t, m, orders(0))
		if c, _ := m.Claim(orders(0)); c.State != nil || c.Next != 8 {
			t.Errorf("Claim = %+v, want Next 8 and no state", c)
		}
	})
}

// The database aborts a stalled process's transaction, which frees its row.
func TestClaimProceedsAfterAnIdleTransactionTimesOut(t *testing.T) {
	db := openPostgreSQL(t)
	store := db.store(t, sqlstate.Config{})
	pool := db.connect(t)
	old := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
	assign(t, old, orders(0))
	tx := begin(t, pool, nil)
	if err := old.Tx(t.Context(), tx, span(0, 0, 5)); err != nil {
		t.Fatal(err)
	}
	// Set the timeout last, so that it cannot abort the steps above.
	if _, err := tx.ExecContext(t.Context(), "SET LOCAL idle_in_transaction_session_timeout = '100ms'"); err != nil {
		t.Fatal(err)
	}

	starts := assign(t, store.Member(), orders(0))

	wantStart(t, starts, 0, earliest)
	wantRolledBack(t, tx)
}
