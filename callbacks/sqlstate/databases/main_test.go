package databases

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	"go.uber.org/goleak"
	_ "modernc.org/sqlite"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/callbacks/sqlstate/databases/server"
	"github.com/assignkit/assignkit/strategy"
)

// postgres is the server that all tests share, each with a database of its own.
var postgres struct {
	once   sync.Once
	server *server.Server
	err    error
	number atomic.Int64
}

func TestMain(m *testing.M) {
	if os.Getenv(worker) != "" {
		os.Exit(work())
	}

	code := m.Run()
	if postgres.server != nil {
		if err := postgres.server.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}

	// Sarama's metrics library starts one goroutine per process, which never
	// exits.
	metricsTicker := goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick")
	if err := goleak.Find(metricsTicker); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// A database is private to one test.
type database struct {
	dialect sqlstate.Dialect
	driver  string
	dsn     string
	*sql.DB
}

// eachDatabase runs a test on every kind of database.
func eachDatabase(t *testing.T, f func(t *testing.T, db *database)) {
	t.Run("sqlite", func(t *testing.T) { f(t, openSQLite(t)) })
	t.Run("postgresql", func(t *testing.T) { f(t, openPostgreSQL(t)) })
}

func openSQLite(t *testing.T) *database {
	t.Helper()
	file := (&url.URL{Path: filepath.Join(t.TempDir(), "test.db")}).EscapedPath() // test names may contain #
	const options = "?_txlock=immediate&_pragma=busy_timeout(20000)&_pragma=journal_mode(WAL)&_pragma=synchronous(OFF)"
	db := &database{dialect: sqlstate.SQLite, driver: "sqlite", dsn: "file:" + file + options}
	db.DB = db.connect(t)
	return db
}

func openPostgreSQL(t *testing.T) *database {
	t.Helper()
	postgres.once.Do(func() {
		settings := []string{"fsync=off", "deadlock_timeout=50ms", "shared_buffers=32MB"}
		postgres.server, postgres.err = server.Start(context.Background(), settings...)
	})
	if postgres.err != nil {
		t.Fatal(postgres.err)
	}

	admin, err := sql.Open("pgx", postgres.server.DSN("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	name := fmt.Sprintf("test%d", postgres.number.Add(1))
	if _, err := admin.Exec("CREATE DATABASE " + name); err != nil {
		t.Fatal(err)
	}

	db := &database{dialect: sqlstate.PostgreSQL, driver: "pgx", dsn: postgres.server.DSN(name)}
	db.DB = db.connect(t)
	return db
}

// connect opens another pool of connections, as another process does.
func (db *database) connect(t testing.TB) *sql.DB {
	t.Helper()
	pool, err := sql.Open(db.driver, db.dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pool.Close() })
	return pool
}

// store returns a store whose tables exist.
func (db *database) store(t testing.TB, cfg sqlstate.Config) *sqlstate.Store {
	t.Helper()
	s := storeOf(t, db.DB, db.dialect, cfg)
	if err := s.Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func storeOf(t testing.TB, pool *sql.DB, d sqlstate.Dialect, cfg sqlstate.Config) *sqlstate.Store {
	t.Helper()
	cfg.Dialect = d
	s, err := sqlstate.New(pool, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// createResults creates the results table, which should get exactly one row per
// record.
func (db *database) createResults(t *testing.T) {
	t.Helper()
	db.exec(t, "CREATE TABLE results (place TEXT NOT NULL, at BIGINT NOT NULL)")
}

func (db *database) exec(t *testing.T, text string) {
	t.Helper()
	if _, err := db.ExecContext(t.Context(), text); err != nil {
		t.Fatalf("Exec(%q) = %v, want no error", text, err)
	}
}

// number runs a query that returns one integer.
func (db *database) number(t *testing.T, text string) (n int64) {
	t.Helper()
	if err := db.QueryRowContext(t.Context(), text).Scan(&n); err != nil {
		t.Fatalf("QueryRow(%q) = %v, want a number", text, err)
	}
	return n
}

// Queries that many tests use.
const (
	countResults = "SELECT count(*) FROM results"
	sumOffsets   = "SELECT coalesce(sum(next_offset), 0) FROM assignkit_offsets"
)

// wantNumber checks the result of a query that returns one integer.
func (db *database) wantNumber(t *testing.T, query string, want int64) {
	t.Helper()
	if got := db.number(t, query); got != want {
		t.Errorf("%s = %d, want %d", query, got, want)
	}
}

// wantState checks the stored state of orders-0.
func (db *database) wantState(t *testing.T, want string) {
	t.Helper()
	var got []byte
	err := db.QueryRow("SELECT state FROM assignkit_offsets WHERE kafka_partition = 0").Scan(&got)
	if err != nil || string(got) != want {
		t.Errorf("the stored state = %q, %v, want %q", got, err, want)
	}
}

func orders(n int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: "orders", Partition: n}
}

// span returns an offset range of topic orders.
func span(n int32, first, next int64) sqlstate.Span {
	return sqlstate.Span{Partition: orders(n), First: first, Next: next}
}

// assignment returns an Assignment that adds parts.
func assignment(parts ...strategy.TopicPartition) *callbacks.Assignment {
	list := strategy.ByTopic(parts)
	return &callbacks.Assignment{
		Event: callbacks.Event{Group: "test", Member: "m", Generation: 1, Current: list}, Added: list,
		Committed: map[strategy.TopicPartition]callbacks.Offset{},
	}
}

// startMap holds the start positions that OnAssign has set.
type startMap = map[strategy.TopicPartition]callbacks.Start

// wantStart checks where a partition of orders starts.
func wantStart(t *testing.T, starts startMap, partition int32, want callbacks.Start) {
	t.Helper()
	if got := starts[orders(partition)]; got != want {
		t.Errorf("orders-%d starts at %+v, want %+v", partition, got, want)
	}
}

// assign assigns partitions to a member, and returns their start positions.
func assign(t *testing.T, m *sqlstate.Member, parts ...strategy.TopicPartition) startMap {
	t.Helper()
	a := assignment(parts...)
	if err := m.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	return a.End()
}

func loss(reason callbacks.LossReason, parts ...strategy.TopicPartition) *callbacks.Loss {
	return &callbacks.Loss{Event: callbacks.Event{Group: "test"}, Removed: strategy.ByTopic(parts), Reason: reason}
}

var earliest = callbacks.Start{From: callbacks.FromEarliest}

func fromOffset(n int64) callbacks.Start {
	return callbacks.Start{From: callbacks.FromOffset, Offset: n}
}

// begin begins a transaction, which is rolled back when the test ends.
func begin(t *testing.T, pool *sql.DB) *sql.Tx {
	t.Helper()
	tx, err := pool.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tx.Rollback() })
	return tx
}

// insert writes a result.
func insert(tx *sql.Tx, place string, at int64) error {
	_, err := tx.Exec(fmt.Sprintf("INSERT INTO results (place, at) VALUES ('%s', %d)", place, at))
	return err
}
