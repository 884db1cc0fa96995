package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
)

// A writer stores one result for each record of a batch.
type writer func(ctx context.Context, pool *sql.DB, m *sqlstate.Member, b *consumer.Batch) error

var writers = map[string]writer{
	"Do": func(ctx context.Context, _ *sql.DB, m *sqlstate.Member, b *consumer.Batch) error {
		return inserting(m)(ctx, b)
	},
	"Tx": func(ctx context.Context, pool *sql.DB, m *sqlstate.Member, b *consumer.Batch) error {
		tx, err := pool.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()

		for i := range b.Messages {
			if err := insert(tx, fmt.Sprintf("%s-%d", b.Topic, b.Partition), b.Messages[i].Offset); err != nil {
				return err
			}
		}
		if err := m.Tx(ctx, tx, b); err != nil {
			return err
		}
		return tx.Commit()
	},
}

// A loop passes a consumer's records to a handler until the consumer stops.
type loop func(ctx context.Context, c *consumer.Consumer, h consumer.BatchHandler) error

var loops = map[string]loop{
	"Run": func(ctx context.Context, c *consumer.Consumer, h consumer.BatchHandler) error {
		return c.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
			return h(ctx, &consumer.Batch{Topic: m.Topic, Partition: m.Partition, Messages: []consumer.Message{*m}})
		})
	},
	"RunBatches": func(ctx context.Context, c *consumer.Consumer, h consumer.BatchHandler) error {
		return c.RunBatches(ctx, h)
	},
	"Poll": func(ctx context.Context, c *consumer.Consumer, h consumer.BatchHandler) error {
		for i := 0; ; i++ {
			batches, err := c.Poll(ctx, []int{7, 3, 11}[i%3]) // vary the batch boundaries between polls
			if err != nil {
				return c.Close()
			}
			if h(ctx, batches[0]) != nil {
				c.GiveBack()
			}
		}
	},
}

// A pipeline copies the one partition of topic orders to the results table.
type pipeline struct {
	*database
	t       *testing.T
	cluster *embedded.Cluster
	faults  *faulty
	start   func(retries int)
}

// eachPipeline runs a test with every database, writer and loop.
func eachPipeline(t *testing.T, test func(p *pipeline)) {
	for writerName, write := range writers {
		for loopName, loop := range loops {
			t.Run(writerName+"/"+loopName, func(t *testing.T) {
				eachDatabase(t, func(t *testing.T, db *database) { test(newPipeline(t, db, write, loop)) })
			})
		}
	}
}

func newPipeline(t *testing.T, db *database, write writer, loop loop) *pipeline {
	db.createResults(t)
	db.store(t, sqlstate.Config{})
	pool, faults := db.faulty(t)
	p := &pipeline{database: db, t: t, cluster: cluster(t), faults: faults}
	if err := p.cluster.Create(t.Context(), embedded.Topic{Name: "orders", Partitions: 1}); err != nil {
		t.Fatal(err)
	}

	p.start = func(retries int) {
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		cfg := config(t, p.cluster, m, "orders")
		cfg.Failure.Retries = retries
		c := newConsumer(t, cfg)

		ended := make(chan error, 1)
		go func() {
			ended <- loop(context.WithoutCancel(t.Context()), c, func(ctx context.Context, b *consumer.Batch) error {
				return write(ctx, pool, m, b)
			})
		}()
		t.Cleanup(func() {
			c.Stop()
			if err := <-ended; err != nil {
				t.Errorf("the consumer ended with %v, want no error", err)
			}
		})
	}
	return p
}

// produce appends records, and waits until the stored offset is next.
func (p *pipeline) produce(records int, next int64) {
	p.t.Helper()
	if err := p.cluster.Produce(p.t.Context(), "orders", 0, records); err != nil {
		p.t.Fatal(err)
	}
	await(p.t, func() bool {
		return p.number(p.t, "SELECT coalesce(max(next_offset), 0) FROM assignkit_offsets") == next
	})
}

// The database loses its latest transactions, as after a restore or a failover.
func TestRecordsThatTheDatabaseLostAreReadAgain(t *testing.T) {
	tests := map[string]struct {
		kept      int // the number of results that survive
		statement string
	}{
		"lower offset": {kept: 70, statement: "UPDATE assignkit_offsets SET next_offset = 70"},
		"no offset":    {statement: "UPDATE assignkit_offsets SET next_offset = NULL"},
		"older claim":  {kept: 70, statement: "UPDATE assignkit_offsets SET next_offset = 70, epoch = epoch - 1"},
		"no row":       {statement: "DELETE FROM assignkit_offsets"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			eachPipeline(t, func(p *pipeline) {
				p.start(0) // rereading lost records must work without any retries
				p.produce(70, 70)
				p.produce(30, 100)

				p.exec(p.t, fmt.Sprintf("DELETE FROM results WHERE at >= %d", test.kept))
				p.exec(p.t, test.statement)
				p.produce(20, 120)

				p.wantEachOnce(p.t, 120)
			})
		})
	}
}

func TestLostCommitResponsesRepeatNoRecord(t *testing.T) {
	eachPipeline(t, func(p *pipeline) {
		p.start(-1)
		p.produce(1, 1)

		for i := range int64(4) {
			p.faults.losing.Store(true)
			p.produce(20, 21+20*i)
		}

		p.produce(1, 82)
		p.wantEachOnce(p.t, 82)
	})
}

// counting adds the number of records to the state, and stores a result.
func counting(t *testing.T, m *sqlstate.Member, s sqlstate.Span) error {
	return sqlstate.Codec[int64]{}.Do(t.Context(), m, s, func(tx *sql.Tx, n *int64) error {
		*n += s.Next - s.First
		return insert(tx, "orders-0", s.First)
	})
}

func wantCount(t *testing.T, m *sqlstate.Member, want int64) {
	t.Helper()
	if got, err := (sqlstate.Codec[int64]{}).Load(m, orders(0)); err != nil || got != want {
		t.Errorf("Load = %d, %v, want %d", got, err, want)
	}
}

func TestLostCommitResponseThenOtherRecords(t *testing.T) {
	for name, next := range map[string][]sqlstate.Span{
		"halves":  {span(0, 0, 5), span(0, 5, 10), span(0, 10, 12)},
		"skipped": {span(0, 10, 12)},
	} {
		t.Run(name, func(t *testing.T) {
			eachDatabase(t, func(t *testing.T, db *database) {
				db.createResults(t)
				db.store(t, sqlstate.Config{})
				pool, faults := db.faulty(t)
				m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
				assign(t, m, orders(0))
				faults.losing.Store(true)
				if err := counting(t, m, span(0, 0, 10)); !errors.Is(err, errLost) {
					t.Fatalf("Do = %v, want errLost", err)
				}

				for _, s := range next {
					if err := counting(t, m, s); err != nil {
						t.Fatal(err)
					}
				}

				wantCount(t, m, 12)
				db.wantEachOnce(t, 2)
			})
		})
	}
}

func TestRecoveredRecordsAreRefusedAfterALaterWrite(t *testing.T) {
	db := openSQLite(t)
	db.createResults(t)
	db.store(t, sqlstate.Config{})
	pool, faults := db.faulty(t)
	m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
	assign(t, m, orders(0))
	faults.losing.Store(true)
	if err := counting(t, m, span(0, 0, 10)); !errors.Is(err, errLost) {
		t.Fatalf("Do = %v, want errLost", err)
	}

	if err := counting(t, m, span(0, 0, 5)); err != nil {
		t.Fatal(err)
	}
	if err := db.transact(t.Context(), m, []sqlstate.Records{span(0, 10, 12)}, 1); err != nil {
		t.Fatal(err)
	}

	err := counting(t, m, span(0, 0, 5))
	if _, ok := errors.AsType[*sqlstate.StoredError](err); !ok {
		t.Errorf("Do after a later write = %v, want a StoredError", err)
	}
}

// assignWithSeek assigns orders-0 to a member, and counts its seeks.
func assignWithSeek(t *testing.T, m *sqlstate.Member) *atomic.Int64 {
	t.Helper()
	seeks := new(atomic.Int64)
	a := assignment(orders(0))
	a.SeekFunc = func(strategy.TopicPartition, callbacks.Start) error {
		seeks.Add(1)
		return nil
	}

	if err := m.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	return seeks
}

func TestLaterRecordsWaitForLostOnes(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		m := db.store(t, sqlstate.Config{}).Member()
		seeks := assignWithSeek(t, m)
		if err := counting(t, m, span(0, 0, 7)); err != nil {
			t.Fatal(err)
		}

		// The database loses records 7 to 9.
		db.exec(t, "CREATE TABLE backup AS SELECT * FROM assignkit_offsets")
		if err := counting(t, m, span(0, 7, 10)); err != nil {
			t.Fatal(err)
		}
		db.exec(t, "DELETE FROM assignkit_offsets; INSERT INTO assignkit_offsets SELECT * FROM backup")

		for range 2 {
			err := counting(t, m, span(0, 10, 12))
			if e, ok := errors.AsType[*sqlstate.BehindError](err); !ok || e.Stored != 7 || e.Expected != 10 {
				t.Fatalf("Do = %v, want a BehindError with Stored 7 and Expected 10", err)
			}
		}
		if got := seeks.Load(); got != 0 {
			t.Errorf("got %d seeks, want none, as a Span's state may be in the application's memory", got)
		}

		if err := errors.Join(counting(t, m, span(0, 7, 10)), counting(t, m, span(0, 10, 12))); err != nil {
			t.Fatal(err)
		}
		wantCount(t, m, 12)
	})
}

func TestSeekForSpanPointerWithState(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		seeks := assignWithSeek(t, m)
		if err := m.Do(t.Context(), span(0, 0, 10), nothing); err != nil {
			t.Fatal(err)
		}
		db.exec(t, "UPDATE assignkit_offsets SET next_offset = 7")

		err := m.TxState(t.Context(), begin(t, db.DB, nil), new(span(0, 10, 12)), []byte("12"))
		if !errors.Is(err, callbacks.ErrRepositioned) || seeks.Load() != 1 {
			t.Errorf("TxState = %v after %d seeks, want ErrRepositioned after 1", err, seeks.Load())
		}
	})
}

func TestLostRecordsThatNeverComeAgain(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		seeks := assignWithSeek(t, m)
		if err := m.Do(t.Context(), span(0, 0, 10), nothing); err != nil {
			t.Fatal(err)
		}
		db.exec(t, "UPDATE assignkit_offsets SET next_offset = 7")

		// The member seeks back once. If the records are still missing, it
		// fails.
		for _, repositioned := range []bool{true, false} {
			err := m.Do(t.Context(), span(0, 10, 12), nothing)
			if err == nil || errors.Is(err, callbacks.ErrRepositioned) != repositioned || seeks.Load() != 1 {
				t.Fatalf("Do = %v after %d seeks, want an error after 1 (ErrRepositioned: %t)",
					err, seeks.Load(), repositioned)
			}
		}

		// Rewind accepts the gap.
		err := errors.Join(m.Rewind(t.Context(), orders(0), 10), m.Do(t.Context(), span(0, 10, 12), nothing))
		if err != nil {
			t.Errorf("Rewind and Do = %v, want no error", err)
		}
	})
}

func TestLostClaimIsNotTakenFromLaterOwner(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		assign(t, store.Member(), orders(0))
		old := store.Member()
		assignWithSeek(t, old)
		db.exec(t, "UPDATE assignkit_offsets SET epoch = 1, member = 'later', claimed_at = '2999-01-01 00:00:00'")

		if err := old.Do(t.Context(), span(0, 0, 1), nothing); !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("Do = %v, want ErrFenced", err)
		}
	})
}

func TestRolledBackRecordsAreReadAgainOnce(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		seeks := assignWithSeek(t, m)

		// After a second rollback, the member takes the gap as intended.
		for _, refused := range []bool{true, false} {
			tx := begin(t, db.DB, nil)
			err := errors.Join(
				m.Tx(t.Context(), tx, span(0, 0, 2)),
				m.Tx(t.Context(), tx, span(0, 2, 5)),
				tx.Rollback(),
			)
			if err != nil {
				t.Fatal(err)
			}

			err = m.Tx(t.Context(), begin(t, db.DB, nil), span(0, 5, 6))

			var want error
			if refused {
				want = callbacks.ErrRepositioned
			}
			if !errors.Is(err, want) || seeks.Load() != 1 {
				t.Fatalf("Tx = %v after %d seeks, want %v after 1", err, seeks.Load(), want)
			}
		}
	})
}

func TestTopicRecreatedWhileStopped(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		m := store.Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 200)

		db.exec(t, "DELETE FROM results")
		if err := admin(t, c).DeleteTopic("orders"); err != nil {
			t.Fatal(err)
		}
		recreated := embedded.Topic{Name: "orders", Partitions: 2, Records: []int{150}}
		if err := c.Create(t.Context(), recreated); err != nil {
			t.Fatal(err)
		}

		m = store.Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 300)
		db.wantEachOnce(t, 300)
	})
}

// The row has no topic id at first. Midway, an older member, which stores no
// topic ids, claims it.
func TestTopicIDsBesideOlderMembers(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		db.exec(t, "INSERT INTO assignkit_offsets"+
			" VALUES ('test', 'orders', 0, 3, 50, NULL, 'm', 1, CURRENT_TIMESTAMP, NULL)")
		claim := func(id byte, want int64) {
			t.Helper()
			a := assignment(orders(0))
			a.TopicIDs = map[string][16]byte{"orders": {id}}
			if err := store.Member().Assigned(t.Context(), a); err != nil {
				t.Fatal(err)
			}
			if got := a.End()[orders(0)]; got != fromOffset(want) {
				t.Errorf("topic id %d starts at %+v, want offset %d", id, got, want)
			}
		}

		claim(1, 50)
		claim(1, 50)

		// The older member sees the topic recreated, and stores 20 records.
		db.exec(t, "UPDATE assignkit_offsets SET epoch = epoch + 1, member = 'older', next_offset = 20")
		claim(2, 20)
		claim(0, 20) // an unknown id changes nothing
		claim(3, 0)

		// Older members would refuse a later version.
		db.wantNumber(t, "SELECT version FROM assignkit_offsets_version", 1)
	})
}

func TestCreateNeedsNoPrivilegeIfTheTablesExist(t *testing.T) {
	db := openPostgreSQL(t)
	role := fmt.Sprint("app", postgres.number.Add(1))
	db.exec(t, "REVOKE CREATE ON SCHEMA public FROM PUBLIC; CREATE ROLE "+role+" LOGIN")
	limited := *db
	limited.dsn += " user=" + role
	store := storeOf(t, limited.connect(t), db.dialect, sqlstate.Config{})

	if err := store.Create(t.Context()); err == nil {
		t.Fatal("Create without the privilege = nil, want an error")
	}

	// An administrator creates the tables.
	db.store(t, sqlstate.Config{})
	db.exec(t, "GRANT SELECT, INSERT, UPDATE ON assignkit_offsets TO "+role)
	db.exec(t, "GRANT SELECT ON assignkit_offsets_version TO "+role)
	if err := store.Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	m := store.Member()
	assign(t, m, orders(0))
	if err := m.Do(t.Context(), span(0, 0, 1), nothing); err != nil {
		t.Errorf("Do = %v, want no error", err)
	}

	db.exec(t, "UPDATE assignkit_offsets_version SET version = 99")
	err := store.Create(t.Context())
	if _, ok := errors.AsType[*sqlstate.SchemaError](err); !ok {
		t.Errorf("Create on a newer version = %v, want a SchemaError", err)
	}
}

func TestCreateOnReadOnlyConnection(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.store(t, sqlstate.Config{})
		reader := *db
		reader.dsn += map[sqlstate.Dialect]string{
			sqlstate.PostgreSQL: " default_transaction_read_only=on", sqlstate.SQLite: "&mode=ro",
		}[db.dialect]

		if err := storeOf(t, reader.connect(t), db.dialect, sqlstate.Config{}).Create(t.Context()); err != nil {
			t.Errorf("Create = %v, want no error as the tables exist", err)
		}
	})
}
