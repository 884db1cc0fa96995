package databases

import (
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
)

func TestSchema(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		store := storeOf(t, db.DB, db.dialect, sqlstate.Config{})
		faulty := func(have int, advice string) {
			t.Helper()
			err := store.Check(t.Context())
			if e, ok := errors.AsType[*sqlstate.SchemaError](err); !ok || e.Have != have || !strings.Contains(err.Error(), advice) {
				t.Errorf("the schema is of version %d: %v; want to be told to %s", have, err, advice)
			}
		}
		faulty(-1, "Store.Create")
		for range 2 {
			if err := store.Create(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Check(t.Context()); err != nil {
			t.Error(err)
		}
		assign(t, store.Member(), orders(0))
		db.exec(t, "UPDATE assignkit_offsets_version SET version = 0")
		faulty(0, "Store.Create")
		if err := storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member().Assigned(t.Context(), assignment(orders(0))); err == nil {
			t.Error("partitions were claimed in tables of an older version")
		}
		if err := store.Create(t.Context()); err != nil {
			t.Error(err)
		}
		db.exec(t, "UPDATE assignkit_offsets_version SET version = 99")
		faulty(99, "update the program")
		if _, ok := errors.AsType[*sqlstate.SchemaError](store.Create(t.Context())); !ok {
			t.Error("tables of a newer version were taken for good")
		}
		db.exec(t, "DROP TABLE assignkit_offsets_version")
		faulty(-1, "Store.Schema")
		if n := db.number(t, "SELECT count(*) FROM assignkit_offsets"); n != 1 {
			t.Errorf("there are %d rows left, want 1", n)
		}
	})
}

// TestGivenSchema creates the tables as a migration tool would.
func TestGivenSchema(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		store := storeOf(t, db.DB, db.dialect, sqlstate.Config{})
		for range 2 {
			for _, text := range store.Schema() {
				db.exec(t, text)
			}
		}
		assign(t, store.Member(), orders(0))
	})
}

func TestCreateAtOnce(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		results := make(chan error, 8)
		for range cap(results) {
			store := storeOf(t, db.again(t), db.dialect, sqlstate.Config{})
			go func() { results <- store.Create(t.Context()) }()
		}
		for range cap(results) {
			if err := <-results; err != nil {
				t.Error(err)
			}
		}
		if n := db.number(t, "SELECT count(*) FROM assignkit_offsets_version"); n != 1 {
			t.Errorf("%d versions are noted", n)
		}
	})
}

func TestNames(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		for _, table := range []string{`a"b; DROP TABLE results; --`, "group", "with space", "with.dot", "Upper", strings.Repeat("é", 27), "%s", "$1", "?1", "#1"} {
			m := db.store(t, sqlstate.Config{Table: table}).Member()
			if starts := assign(t, m, orders(0)); starts[orders(0)].Offset != 0 {
				t.Errorf("table %q is not its own", table)
			}
			if err := m.Do(t.Context(), span(0, 0, 5), nothing); err != nil {
				t.Errorf("table %q: %v", table, err)
			}
			if err := m.Do(t.Context(), span(0, 0, 5), nothing); err == nil {
				t.Errorf("table %q: stored twice", table)
			}
		}
		schema := "main"
		if db.dialect == sqlstate.PostgreSQL {
			schema = `my "own"`
			db.exec(t, `CREATE SCHEMA "my ""own"""`)
		}
		m := db.store(t, sqlstate.Config{Schema: schema}).Member()
		assign(t, m, orders(0))
		db.number(t, "SELECT count(*) FROM results")
		if err := storeOf(t, db.DB, db.dialect, sqlstate.Config{Schema: "none"}).Check(t.Context()); err == nil {
			t.Error("a schema that does not exist was found")
		}
	})
}
