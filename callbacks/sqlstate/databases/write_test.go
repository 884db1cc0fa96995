package databases

import (
	"database/sql"
	"errors"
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

		err := old.Do(t.Context(), span(0, 0, 5), func(tx *sql.Tx) error { return insert(tx, "orders-0", 1) })
		wantFenced(t, err, sqlstate.FencedError{Partition: orders(0), Epoch: 1, Current: 2})

		for method, err := range map[string]error{
			"DoState": old.DoState(t.Context(), span(0, 0, 5), keep("old")),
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

// A claim waits for the old owner's commit, and sees its result.
func TestClaimWaitsForAnOpenTransaction(t *testing.T) {
	tests := map[string]struct {
		commit fault
		want   callbacks.Start
	}{
		"committed":   {commit: noFault, want: fromOffset(5)},
		"rolled back": {commit: failedCommit, want: earliest},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			eachDatabase(t, func(t *testing.T, db *database) {
				owner := db.store(t, sqlstate.Config{}).Member()
				pool, faults := db.faulty(t)
				old := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
				assign(t, old, orders(0))

				a := assignment(orders(0))
				claimed := make(chan error, 1)
				faults.draw = func() fault {
					faults.draw = nil
					go func() { claimed <- owner.Assigned(t.Context(), a) }()
					db.awaitLock(t)
					return test.commit
				}
				t.Log(old.Do(t.Context(), span(0, 0, 5), nothing))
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
		// In SQLite, transactions then begin without a write lock.
		lazy := *db
		lazy.dsn = strings.ReplaceAll(db.dsn, "_txlock=immediate&", "")
		beginnings := []string{"SELECT 1"}
		if db.dialect == sqlstate.PostgreSQL {
			const set = "SET TRANSACTION ISOLATION LEVEL "
			beginnings = []string{set + "READ COMMITTED", set + "REPEATABLE READ", set + "SERIALIZABLE"}
		}
		store := db.store(t, sqlstate.Config{})

		for _, beginning := range beginnings {
			old := storeOf(t, lazy.connect(t), db.dialect, sqlstate.Config{}).Member()
			assign(t, old, orders(0))

			err := old.Do(t.Context(), span(0, 0, 5), func(tx *sql.Tx) error {
				if _, err := tx.Exec(beginning + "; SELECT count(*) FROM assignkit_offsets"); err != nil {
					t.Fatal(err)
				}
				assign(t, store.Member(), orders(0))
				return nil
			})

			if err == nil {
				t.Errorf("%s: the old owner's Do = nil, want an error", beginning)
			}
			db.wantNumber(t, sumOffsets, 0)
		}
	})
}

// Another transaction locks two partitions' rows in reverse order while the new
// owner is claiming them.
func TestClaimSurvivesADeadlock(t *testing.T) {
	db := openPostgreSQL(t)
	store := db.store(t, sqlstate.Config{})
	assign(t, store.Member(), orders(0), orders(1))
	const update = "UPDATE assignkit_offsets SET next_offset = 5 WHERE kafka_partition = $1"
	tx := begin(t, db.DB)
	if _, err := tx.Exec(update, 1); err != nil {
		t.Fatal(err)
	}

	owner := store.Member()
	a := assignment(orders(0), orders(1))
	result := make(chan error, 1)
	go func() { result <- owner.Assigned(t.Context(), a) }()
	db.awaitLock(t)
	_, err := tx.Exec(update, 0) // this write and the new owner's claim wait for each other
	err = errors.Join(err, tx.Commit())
	t.Logf("the other transaction: %v", err)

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
		db.wantState(t, `{"a":1}`)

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
		db.wantNumber(t, "SELECT next_offset FROM assignkit_offsets WHERE state IS NULL", 8)
	})
}
