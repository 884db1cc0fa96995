package databases

import (
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
)

func TestSchemaVersionIsCheckedAndUpgraded(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := storeOf(t, db.DB, db.dialect, sqlstate.Config{})
		wantSchemaError := func(have int, advice string) {
			t.Helper()
			err := store.Check(t.Context())
			e, ok := errors.AsType[*sqlstate.SchemaError](err)
			if !ok || e.Have != have || !strings.Contains(err.Error(), advice) {
				t.Errorf("Check = %v, want a SchemaError with Have %d that says %q", err, have, advice)
			}
		}

		// There are no tables at first. Creating them twice does no harm.
		wantSchemaError(-1, "Store.Create")
		for range 2 {
			if err := store.Create(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Check(t.Context()); err != nil {
			t.Errorf("Check after Create = %v, want no error", err)
		}
		assign(t, store.Member(), orders(0))

		// Create upgrades an older version.
		db.exec(t, "UPDATE assignkit_offsets_version SET version = 0")
		wantSchemaError(0, "Store.Create")
		restarted := storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member()
		if err := restarted.Assigned(t.Context(), assignment(orders(0))); err == nil {
			t.Error("Assigned on an older version = nil, want an error")
		}
		if err := store.Create(t.Context()); err != nil {
			t.Errorf("Create on an older version = %v, want no error", err)
		}

		db.exec(t, "UPDATE assignkit_offsets_version SET version = 99")
		wantSchemaError(99, "update the program")
		err := store.Create(t.Context())
		if _, ok := errors.AsType[*sqlstate.SchemaError](err); !ok {
			t.Errorf("Create on a newer version = %v, want a SchemaError", err)
		}

		db.exec(t, "DROP TABLE assignkit_offsets_version")
		wantSchemaError(-1, "Store.Schema")
		db.wantNumber(t, "SELECT count(*) FROM assignkit_offsets", 1)
	})
}

// A migration tool runs the statements of Schema instead of calling Create.
func TestSchemaStatementsCreateUsableTables(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := storeOf(t, db.DB, db.dialect, sqlstate.Config{})

		for range 2 {
			for _, text := range store.Schema() {
				db.exec(t, text)
			}
		}

		assign(t, store.Member(), orders(0))
	})
}

func TestConcurrentCreatesAllSucceed(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		results := make(chan error, 8)
		for range cap(results) {
			store := storeOf(t, db.connect(t), db.dialect, sqlstate.Config{})
			go func() { results <- store.Create(t.Context()) }()
		}

		for range cap(results) {
			if err := <-results; err != nil {
				t.Errorf("Create = %v, want no error", err)
			}
		}
		db.wantNumber(t, "SELECT count(*) FROM assignkit_offsets_version", 1)
	})
}

func TestTableAndSchemaNamesAreQuoted(t *testing.T) {
	tables := []string{
		`a"b; DROP TABLE results; --`, "group", "with space", "with.dot", "Upper", strings.Repeat("é", 27),
		"%s", "$1", "?1", "#1",
	}
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)

		for _, table := range tables {
			m := db.store(t, sqlstate.Config{Table: table}).Member()
			if start := assign(t, m, orders(0))[orders(0)]; start.Offset != 0 {
				t.Errorf("table %q: orders-0 starts at %+v, want no offset from another table", table, start)
			}
			if err := m.Do(t.Context(), span(0, 0, 5), nothing); err != nil {
				t.Errorf("table %q: Do = %v, want no error", table, err)
			}
			if err := m.Do(t.Context(), span(0, 0, 5), nothing); err == nil {
				t.Errorf("table %q: Do with the same records = nil, want an error", table)
			}
		}

		schema := "main"
		if db.dialect == sqlstate.PostgreSQL {
			schema = `my "own"`
			db.exec(t, `CREATE SCHEMA "my ""own"""`)
		}
		m := db.store(t, sqlstate.Config{Schema: schema}).Member()
		assign(t, m, orders(0))
		db.number(t, countResults) // fails if a name has dropped the table

		if err := storeOf(t, db.DB, db.dialect, sqlstate.Config{Schema: "none"}).Check(t.Context()); err == nil {
			t.Error("Check in a missing schema = nil, want an error")
		}
	})
}
