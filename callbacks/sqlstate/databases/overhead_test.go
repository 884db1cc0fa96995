package databases

import (
	"database/sql"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/callbacks/sqlstate/databases/server"
	"github.com/assignkit/assignkit/strategy"
)

// A batchShape describes one transaction.
type batchShape struct {
	rows      int
	perInsert int // rows in one statement
}

var batchShapes = []batchShape{
	{rows: 100, perInsert: 1},
	{rows: 100, perInsert: 100},
	{rows: 500, perInsert: 1},
	{rows: 500, perInsert: 500},
}

// BenchmarkOffsets measures the cost of storing offsets in a batch's
// transaction. Unlike in the tests, a commit waits for the disk.
//
//	go test -run '^$' -bench Offsets -benchtime 400x
func BenchmarkOffsets(b *testing.B) {
	b.Run("SQLite", func(b *testing.B) {
		const options = "?_txlock=immediate&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)"
		dsn := "file:" + filepath.Join(b.TempDir(), "bench.db") + options
		benchmarkOffsets(b, &database{dialect: sqlstate.SQLite, driver: "sqlite", dsn: dsn}, "SELECT sqlite_version()")
	})

	b.Run("PostgreSQL", func(b *testing.B) {
		pg, err := server.Start(b.Context())
		noError(b, err)
		b.Cleanup(func() { noError(b, pg.Stop()) })
		db := &database{dialect: sqlstate.PostgreSQL, driver: "pgx", dsn: pg.DSN("postgres")}
		benchmarkOffsets(b, db, "SHOW server_version")
	})
}

func benchmarkOffsets(b *testing.B, db *database, versionQuery string) {
	db.DB = db.connect(b)
	db.SetMaxOpenConns(1) // both kinds of transaction use the same connection
	var version string
	noError(b, db.QueryRow(versionQuery).Scan(&version))
	fmt.Printf("database-version: %s\n", version)

	b.Run("select-1", func(b *testing.B) { // the minimum cost of any statement
		tx, err := db.Begin()
		noError(b, err)
		defer tx.Rollback()
		for b.Loop() {
			_, err := tx.ExecContext(b.Context(), "SELECT 1")
			noError(b, err)
		}
	})

	w := newBatchWriter(b, db)
	for _, shape := range batchShapes {
		name := fmt.Sprintf("rows=%d/per-insert=%d", shape.rows, shape.perInsert)
		b.Run(name, func(b *testing.B) { w.compare(b, shape) })
	}
}

// A batchWriter inserts batches of rows as the owner of orders-0.
type batchWriter struct {
	db     *database
	member *sqlstate.Member
	next   int64
}

func newBatchWriter(b *testing.B, db *database) *batchWriter {
	_, err := db.Exec("CREATE TABLE results (id BIGINT PRIMARY KEY, customer TEXT NOT NULL, amount BIGINT NOT NULL)")
	noError(b, err)

	w := &batchWriter{db: db, member: db.store(b, sqlstate.Config{}).Member()}
	list := strategy.ByTopic([]strategy.TopicPartition{orders(0)})
	noError(b, w.member.Assigned(b.Context(), &callbacks.Assignment{
		Event: callbacks.Event{Group: "measure", Member: "m", Generation: 1, Current: list},
		Added: list, Committed: map[strategy.TopicPartition]callbacks.Offset{},
	}))
	return w
}

// compare times transactions with and without offsets. It alternates their
// order, so that other load on the machine affects both equally.
func (w *batchWriter) compare(b *testing.B, shape batchShape) {
	insert := w.prepare(b, shape.perInsert)
	defer insert.Close()

	const warmUp = 20
	for range warmUp {
		w.transact(b, shape, insert, false)
		w.transact(b, shape, insert, true)
	}

	var plain, stored, more []float64
	for round := 0; b.Loop(); round++ {
		var ms [2]float64
		for turn := range 2 {
			kind := (round + turn) % 2
			began := time.Now()
			w.transact(b, shape, insert, kind == 1)
			ms[kind] = time.Since(began).Seconds() * 1000
		}
		plain = append(plain, ms[0])
		stored = append(stored, ms[1])
		more = append(more, ms[1]-ms[0])
	}

	typical := median(plain).middle
	overhead := median(more)
	b.ReportMetric(0, "ns/op") // hides the time of a pair
	b.ReportMetric(typical, "plain-ms")
	b.ReportMetric(median(stored).middle, "stored-ms")
	b.ReportMetric(100*overhead.middle/typical, "more-%")
	b.ReportMetric(100*overhead.low/typical, "more-low-%")
	b.ReportMetric(100*overhead.high/typical, "more-high-%")
}

// prepare prepares a statement that inserts the given number of rows.
func (w *batchWriter) prepare(b *testing.B, rows int) *sql.Stmt {
	values := make([]string, rows)
	for i := range values {
		values[i] = fmt.Sprintf("($%d, $%d, $%d)", 3*i+1, 3*i+2, 3*i+3)
	}
	text := "INSERT INTO results (id, customer, amount) VALUES " + strings.Join(values, ", ")
	if w.db.dialect == sqlstate.SQLite {
		text = strings.ReplaceAll(text, "$", "?")
	}
	insert, err := w.db.Prepare(text)
	noError(b, err)
	return insert
}

func (w *batchWriter) transact(b *testing.B, shape batchShape, insert *sql.Stmt, withOffsets bool) {
	ctx := b.Context()
	first := w.next
	w.next += int64(shape.rows)
	work := func(tx *sql.Tx) error {
		statement := tx.StmtContext(ctx, insert)
		var args []any
		for i := range int64(shape.rows) {
			args = append(args, first+i, "customer "+strconv.FormatInt(i%50, 10), i)
			if len(args) < 3*shape.perInsert {
				continue
			}
			if _, err := statement.ExecContext(ctx, args...); err != nil {
				return err
			}
			args = args[:0]
		}
		return nil
	}

	if withOffsets {
		noError(b, w.member.Do(ctx, span(0, first, w.next), work))
		return
	}

	tx, err := w.db.BeginTx(ctx, nil)
	noError(b, err)
	noError(b, work(tx))
	noError(b, tx.Commit())
}

func noError(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}

// An estimate is a median with its 95% confidence interval.
type estimate struct{ middle, low, high float64 }

// median returns the median, with an approximate binomial confidence interval.
func median(list []float64) estimate {
	list = slices.Sorted(slices.Values(list))
	n := len(list)
	aside := int(math.Ceil(0.98 * math.Sqrt(float64(n))))
	return estimate{middle: list[n/2], low: list[max(0, n/2-aside)], high: list[min(n-1, n/2+aside)]}
}

func TestMedian(t *testing.T) {
	var shuffled []float64 // 0 to 100
	for i := range 101 {
		shuffled = append(shuffled, float64(i*37%101))
	}

	if got, want := median(shuffled), (estimate{middle: 50, low: 40, high: 60}); got != want {
		t.Errorf("median(0 to 100) = %+v, want %+v", got, want)
	}
	if got, want := median([]float64{3}), (estimate{middle: 3, low: 3, high: 3}); got != want {
		t.Errorf("median(3) = %+v, want %+v", got, want)
	}
}
