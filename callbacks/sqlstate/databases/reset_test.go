package databases

import (
	"database/sql"
	"errors"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
)

// assignWithReset assigns orders-0 to a member, and returns the function that
// the consumer calls after a log truncation.
func assignWithReset(t *testing.T, m *sqlstate.Member) callbacks.ResetFunc {
	t.Helper()
	a := assignment(orders(0))
	if err := m.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}

	a.End()
	reset := a.Resets()
	if reset == nil {
		t.Fatal("Resets() = nil, want the member's function")
	}
	return reset
}

func divergedAt(next int64) callbacks.Reset {
	return callbacks.Reset{Partition: orders(0), Next: next, Diverged: true}
}

func TestResetToEarliestAppliesNothingTwice(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		reset := assignWithReset(t, m)
		err := errors.Join(
			m.Do(t.Context(), span(0, 0, 10), nothing),
			reset(t.Context(), callbacks.Reset{Partition: orders(0)}),
		)
		if err != nil {
			t.Fatal(err)
		}

		err = m.Do(t.Context(), span(0, 0, 8), nothing)

		if _, ok := errors.AsType[*sqlstate.StoredError](err); !ok {
			t.Errorf("Do after the reset = %v, want a StoredError", err)
		}
	})
}

func TestResetLowersStoredOffset(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		m := store.Member()
		reset := assignWithReset(t, m)
		if err := m.Do(t.Context(), span(0, 0, 10), nothing); err != nil {
			t.Fatal(err)
		}

		if err := reset(t.Context(), divergedAt(4)); err != nil {
			t.Fatal(err)
		}
		if err := m.Do(t.Context(), span(0, 4, 6), func(tx *sql.Tx) error { return insert(tx, "new", 4) }); err != nil {
			t.Fatalf("Do with new records at stored offsets = %v, want no error", err)
		}

		db.wantNumber(t, countResults, 1)
		wantStart(t, assign(t, store.Member(), orders(0)), 0, fromOffset(6))
	})
}

func TestResetSetsStartOfNextOwner(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		m := store.Member()
		reset := assignWithReset(t, m)
		if err := m.Do(t.Context(), span(0, 0, 10), nothing); err != nil {
			t.Fatal(err)
		}

		for _, next := range []int64{4, 7} { // a reset never raises the stored offset
			if err := reset(t.Context(), divergedAt(next)); err != nil {
				t.Fatal(err)
			}
		}

		wantStart(t, assign(t, store.Member(), orders(0)), 0, fromOffset(4))
	})
}

func TestResetOfFencedMemberFails(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		reset := assignWithReset(t, store.Member())
		owner := store.Member()
		assign(t, owner, orders(0))
		if err := owner.Do(t.Context(), span(0, 0, 10), nothing); err != nil {
			t.Fatal(err)
		}

		for _, next := range []int64{4, 12} {
			if err := reset(t.Context(), divergedAt(next)); !errors.Is(err, sqlstate.ErrFenced) {
				t.Errorf("reset to %d = %v, want ErrFenced", next, err)
			}
		}

		wantStart(t, assign(t, store.Member(), orders(0)), 0, fromOffset(10))
	})
}
