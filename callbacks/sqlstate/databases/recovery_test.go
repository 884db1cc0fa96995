package databases

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
)

// batch returns a batch of orders-0.
func batch(first, next int64) *consumer.Batch {
	return &consumer.Batch{Topic: "orders", Messages: []consumer.Message{{Offset: first}, {Offset: next - 1}}}
}

// The member seeks back once. If Kafka has deleted the lost records, it fails.
func TestLostRecordsThatNeverComeAgain(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		seeks := 0
		a := assignment(orders(0))
		a.SeekFunc = func(strategy.TopicPartition, callbacks.Start) error {
			seeks++
			return nil
		}
		if err := errors.Join(m.Assigned(t.Context(), a), m.Do(t.Context(), batch(0, 10), nothing)); err != nil {
			t.Fatal(err)
		}
		db.exec(t, "UPDATE assignkit_offsets SET next_offset = 7")

		for _, want := range []error{callbacks.ErrRepositioned, callbacks.ErrNotOwned} {
			err := m.Do(t.Context(), batch(10, 12), nothing)
			behind, _ := errors.AsType[*sqlstate.BehindError](err)
			if !errors.Is(err, want) || behind == nil || behind.Stored != 7 || behind.Expected != 10 || seeks != 1 {
				t.Fatalf("Do = %v after %d seeks, want %v and a BehindError from 10 to 7 after 1", err, seeks, want)
			}
		}
	})
}

// A new row would copy Kafka's offset, which is past the lost results.
func TestLostRowIsRestoredAtItsFirstOffset(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		claim := func(committed int64) (*sqlstate.Member, startMap) {
			m := store.Member()
			a := assignment(orders(0))
			a.Committed[orders(0)] = callbacks.Offset{Offset: committed}
			if err := m.Assigned(t.Context(), a); err != nil {
				t.Fatal(err)
			}
			return m, a.End()
		}
		first, _ := claim(3)
		if err := first.Do(t.Context(), span(0, 3, 10), nothing); err != nil {
			t.Fatal(err)
		}

		db.exec(t, "DELETE FROM assignkit_offsets")
		err := first.Do(t.Context(), span(0, 10, 12), nothing)

		wantFenced(t, err, sqlstate.FencedError{Partition: orders(0), Epoch: 1})
		_, starts := claim(10)
		wantStart(t, starts, 0, fromOffset(3))
	})
}

// A second function's results must not be dropped as if they were stored.
func TestSecondCallForTheSameRecordsEndsRun(t *testing.T) {
	db := openSQLite(t)
	m := db.store(t, sqlstate.Config{}).Member()
	c := newConsumer(t, config(t, cluster(t, "orders"), m, "orders"))

	err := c.RunBatches(patient(t), func(ctx context.Context, b *consumer.Batch) error {
		return errors.Join(m.Do(ctx, b, nothing), m.Do(ctx, b, nothing))
	})

	if _, ok := errors.AsType[*sqlstate.StoredError](err); !ok || !strings.Contains(err.Error(), "call Do once") {
		t.Errorf("RunBatches = %v, want a StoredError that says to call Do once", err)
	}
}

// A log that is shorter than the stored offset may have other records.
func TestShorterLogEndsRun(t *testing.T) {
	db := openSQLite(t)
	store := db.store(t, sqlstate.Config{})
	assign(t, store.Member(), orders(0))
	db.exec(t, "UPDATE assignkit_offsets SET next_offset = 150")
	m := store.Member()
	c := newConsumer(t, config(t, cluster(t, "orders"), m, "orders"))

	err := c.RunBatches(patient(t), func(ctx context.Context, b *consumer.Batch) error { return m.Do(ctx, b, nothing) })

	if stored, ok := errors.AsType[*sqlstate.StoredError](err); !ok || stored.Stored != 150 {
		t.Errorf("RunBatches = %v, want a StoredError with the offset 150", err)
	}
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

// A retried batch, or a Sarama mark, may begin among the lost records.
func TestSpanAmongLostRecordsIsRefused(t *testing.T) {
	for first, wantNext := range map[int64]int64{5: 6, 10: 5} {
		db := openSQLite(t)
		m := db.store(t, sqlstate.Config{}).Member()
		assign(t, m, orders(0))
		if err := m.Do(t.Context(), span(0, 0, 15), nothing); err != nil {
			t.Fatal(err)
		}
		db.exec(t, "UPDATE assignkit_offsets SET next_offset = 5")
		if err := m.Do(t.Context(), span(0, 15, 16), nothing); err == nil {
			t.Fatal("Do after lost commits = nil, want a BehindError")
		}

		err := m.Do(t.Context(), span(0, first, first+1), nothing)

		if (err == nil) != (first == 5) {
			t.Errorf("Do from offset %d = %v, want an error unless that is the stored offset", first, err)
		}
		db.wantNumber(t, sumOffsets, wantNext)
	}
}

// Only Kafka's commit shows that the row has existed.
func TestRowLostAfterItsOwnerEndsRun(t *testing.T) {
	db := openSQLite(t)
	db.createResults(t)
	store := db.store(t, sqlstate.Config{})
	c := cluster(t, "orders")
	m := store.Member()
	run(t, db, config(t, c, m, "orders"), inserting(m), 200)
	db.exec(t, "DELETE FROM results; DELETE FROM assignkit_offsets")
	produceToBoth(t, c, "orders", 1)

	for range 2 { // a restart changes nothing
		m = store.Member()
		cfg := config(t, c, m, "orders")
		cfg.Callbacks = callbacks.Chain(callbacks.Timeout(m, time.Minute))
		client := newConsumer(t, cfg)
		err := client.RunBatches(patient(t), func(context.Context, *consumer.Batch) error {
			client.Stop()
			return nil
		})
		if !errors.Is(err, callbacks.ErrMisconfigured) || !strings.Contains(err.Error(), "has no row") {
			t.Fatalf("RunBatches = %v, want ErrMisconfigured for the lost row", err)
		}
	}

	offsets := map[string]map[int32]sarama.OffsetAndMetadata{"orders": {0: {LeaderEpoch: -1}, 1: {LeaderEpoch: -1}}}
	if _, err := admin(t, c).AlterConsumerGroupOffsets("test", offsets, nil); err != nil {
		t.Fatal(err)
	}
	m = store.Member()
	run(t, db, config(t, c, m, "orders"), inserting(m), 202)
	db.wantEachOnce(t, 202)
}
