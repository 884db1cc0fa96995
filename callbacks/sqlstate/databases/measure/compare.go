package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/strategy"
)

// A batch describes one transaction: its rows, its partitions, and whether one
// statement inserts all rows.
type batch struct {
	rows       int
	atOnce     bool
	partitions int
}

var batches = []batch{{100, false, 1}, {100, true, 1}, {500, false, 1}, {500, true, 1}, {500, true, 10}}

// A row holds the measurements for one kind of batch.
type row struct {
	batch
	database      string
	plain, stored time.Duration // median durations without and with storing offsets
	more          estimate      // overhead of storing offsets, in percent
}

// An estimate is a median with its 95% confidence interval.
type estimate struct{ middle, low, high float64 }

// each measures the overhead of storing offsets for every kind of batch.
func each(ctx context.Context, db *sql.DB, d sqlstate.Dialect, rounds int, add func(row)) error {
	store, err := sqlstate.New(db, sqlstate.Config{Dialect: d})
	if err != nil {
		return err
	}
	if err := store.Create(ctx); err != nil {
		return err
	}
	if _, err := db.ExecContext(ctx, "CREATE TABLE results (id BIGINT PRIMARY KEY, customer TEXT NOT NULL, amount BIGINT NOT NULL)"); err != nil {
		return err
	}
	w := &worker{db: db, member: store.Member(), mark: map[sqlstate.Dialect]string{sqlstate.SQLite: "?", sqlstate.PostgreSQL: "$"}[d]}
	for n := range int32(10) {
		w.partitions = append(w.partitions, strategy.TopicPartition{Topic: "orders", Partition: n})
	}
	list := strategy.ByTopic(w.partitions)
	a := &callbacks.Assignment{Event: callbacks.Event{Group: "measure", Member: "m", Generation: 1, Current: list}, Added: list, Committed: map[strategy.TopicPartition]callbacks.Offset{}}
	if err := w.member.Assigned(ctx, a); err != nil {
		return err
	}
	for _, b := range batches {
		r, err := w.compare(ctx, b, rounds)
		if err != nil {
			return err
		}
		add(r)
	}
	return nil
}

// statement times SELECT 1, which shows the minimum cost of any statement.
func statement(ctx context.Context, db *sql.DB, rounds int) (time.Duration, error) {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return 0, err
	}
	var took []float64
	for range rounds {
		began := time.Now()
		if _, err := tx.ExecContext(ctx, "SELECT 1"); err != nil {
			return 0, errors.Join(err, tx.Rollback())
		}
		took = append(took, float64(time.Since(began)))
	}
	return time.Duration(median(took).middle), tx.Rollback()
}

// A worker inserts rows.
type worker struct {
	db         *sql.DB
	member     *sqlstate.Member
	partitions []strategy.TopicPartition
	mark       string
	next       int64
}

// compare times transactions with and without offsets, in alternating order.
func (w *worker) compare(ctx context.Context, b batch, rounds int) (row, error) {
	insert, err := w.prepare(ctx, b)
	if err != nil {
		return row{}, err
	}
	defer func() { _ = insert.Close() }() // the connection ends soon
	const warm = 20
	var plain, stored, more []float64
	for i := range rounds + warm {
		var took [2]time.Duration
		for turn := range 2 {
			with := (i + turn) % 2
			began := time.Now()
			if err := w.transact(ctx, b, insert, with == 1); err != nil {
				return row{}, err
			}
			took[with] = time.Since(began)
		}
		if i >= warm {
			plain, stored, more = append(plain, float64(took[0])), append(stored, float64(took[1])), append(more, float64(took[1]-took[0]))
		}
	}
	typical := median(plain).middle
	m := median(more)
	percent := func(v float64) float64 { return 100 * v / typical }
	return row{
		batch: b, plain: time.Duration(typical), stored: time.Duration(median(stored).middle),
		more: estimate{percent(m.middle), percent(m.low), percent(m.high)},
	}, nil
}

func (w *worker) transact(ctx context.Context, b batch, insert *sql.Stmt, with bool) error {
	first := w.next
	w.next += int64(b.rows)
	work := func(tx *sql.Tx) error { return w.insert(ctx, tx, b, insert, first) }
	if with && b.partitions == 1 {
		return w.member.Do(ctx, sqlstate.Span{Partition: w.partitions[0], First: first, Next: w.next}, work)
	}
	tx, err := w.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	err = work(tx)
	if with && err == nil {
		var done []sqlstate.Records
		for _, p := range w.partitions[:b.partitions] {
			done = append(done, sqlstate.Span{Partition: p, First: first, Next: w.next})
		}
		err = w.member.Tx(ctx, tx, done...)
	}
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// prepare prepares the statement that inserts one row, or the whole batch if
// b.atOnce is set.
func (w *worker) prepare(ctx context.Context, b batch) (*sql.Stmt, error) {
	each := 1
	if b.atOnce {
		each = b.rows
	}
	var text strings.Builder
	text.WriteString("INSERT INTO results (id, customer, amount) VALUES ")
	for i := range each {
		if i > 0 {
			text.WriteString(", ")
		}
		fmt.Fprintf(&text, "(%s%d, %s%d, %s%d)", w.mark, 3*i+1, w.mark, 3*i+2, w.mark, 3*i+3)
	}
	return w.db.PrepareContext(ctx, text.String())
}

func (w *worker) insert(ctx context.Context, tx *sql.Tx, b batch, insert *sql.Stmt, first int64) error {
	own := tx.StmtContext(ctx, insert)
	var args []any
	for i := range int64(b.rows) {
		args = append(args, first+i, "customer "+strconv.FormatInt(i%50, 10), i)
		if b.atOnce && len(args) < 3*b.rows {
			continue
		}
		if _, err := own.ExecContext(ctx, args...); err != nil {
			return err
		}
		args = args[:0]
	}
	return nil
}

// median returns the median, with an approximate binomial confidence interval.
func median(list []float64) estimate {
	list = slices.SortedFunc(slices.Values(list), cmp.Compare)
	n := len(list)
	aside := int(math.Ceil(0.98 * math.Sqrt(float64(n))))
	return estimate{middle: list[n/2], low: list[max(0, n/2-aside)], high: list[min(n-1, n/2+aside)]}
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
