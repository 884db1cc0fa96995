package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// cluster starts a cluster. Each topic has two partitions of 100 records.
func cluster(t *testing.T, topics ...string) *embedded.Cluster {
	t.Helper()
	c, err := embedded.Start(t.Context(), embedded.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)

	for _, topic := range topics {
		if err := c.Create(t.Context(), embedded.Topic{Name: topic, Partitions: 2, Records: []int{100}}); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// produceToBoth appends n records to each of a topic's two partitions.
func produceToBoth(t *testing.T, c *embedded.Cluster, topic string, n int) {
	t.Helper()
	for p := range int32(2) {
		if err := c.Produce(t.Context(), topic, p, n); err != nil {
			t.Fatal(err)
		}
	}
}

func config(t *testing.T, c *embedded.Cluster, m *sqlstate.Member, topics ...string) consumer.Config {
	return consumer.Config{
		Brokers:           c.Addrs(),
		Group:             "test",
		Topics:            topics,
		GroupProtocol:     consumer.GroupProtocol(embeddedtest.Protocol(t)),
		Callbacks:         m,
		RetryAssign:       true,
		Failure:           consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond},
		HeartbeatInterval: 50 * time.Millisecond,
		CommitInterval:    20 * time.Millisecond,
		Logger:            slog.New(slog.DiscardHandler),
	}
}

func newConsumer(t *testing.T, cfg consumer.Config) *consumer.Consumer {
	t.Helper()
	c, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// patient returns a context that ends a consumer which should have ended itself.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), embeddedtest.Patience)
	t.Cleanup(cancel)
	return ctx
}

func TestConsumerProtocol(t *testing.T) {
	embeddedtest.Rerun(t, TestStoredOffsetsWinOverKafkas, TestPartitionsMoveBetweenConsumersOfOneProcess,
		TestTopicRecreatedWhileStopped)
}

// inserting is a handler that writes a result for each record.
func inserting(m *sqlstate.Member) consumer.BatchHandler {
	return func(ctx context.Context, b *consumer.Batch) error {
		return m.Do(ctx, b, func(tx *sql.Tx) error {
			for i := range b.Messages {
				if err := insert(tx, fmt.Sprintf("%s-%d", b.Topic, b.Partition), b.Messages[i].Offset); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// run runs a consumer until the results table has the given number of rows, and
// then stops the consumer.
func run(t *testing.T, db *database, cfg consumer.Config, h consumer.BatchHandler, results int64) {
	t.Helper()
	if err := runUntil(t, db, cfg, h, results); err != nil {
		t.Errorf("RunBatches = %v, want no error", err)
	}
}

// runUntil is like run, but returns the consumer's error.
func runUntil(t *testing.T, db *database, cfg consumer.Config, h consumer.BatchHandler, results int64) (err error) {
	t.Helper()
	c := newConsumer(t, cfg)

	ended := make(chan error, 1)
	go func() { ended <- c.RunBatches(t.Context(), h) }()
	defer func() {
		c.Stop()
		err = <-ended
	}()

	await(t, func() bool { return db.number(t, countResults) >= results })
	return nil
}

// wantEachOnce checks that every record has exactly one result.
func (db *database) wantEachOnce(t *testing.T, records int64) {
	t.Helper()
	rows := db.number(t, countResults)
	distinct := db.number(t, "SELECT count(*) FROM (SELECT DISTINCT place, at FROM results) AS d")
	if rows != records || distinct != records {
		t.Errorf("got %d results of %d different records, want %d of each", rows, distinct, records)
	}
}

func admin(t *testing.T, c *embedded.Cluster) sarama.ClusterAdmin {
	t.Helper()
	a, err := sarama.NewClusterAdmin(c.Addrs(), c.Config("test"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	return a
}

// committed returns the group's committed offset, or -1.
func committed(t *testing.T, a sarama.ClusterAdmin, topic string, partition int32) int64 {
	t.Helper()
	resp, err := a.ListConsumerGroupOffsets("test", map[string][]int32{topic: {partition}})
	if err != nil {
		t.Fatal(err)
	}
	return resp.GetBlock(topic, partition).Offset
}

// A deleted group restarts at generation 1, which must not affect fencing.
func TestEpochsKeepRisingAfterTheGroupIsDeleted(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")

		for i := range int64(3) {
			m := store.Member()
			cfg := config(t, c, m, "orders")
			cfg.Commits = consumer.CommitManual
			run(t, db, cfg, inserting(m), 200*(i+1))

			if n := db.number(t, "SELECT max(generation) FROM assignkit_offsets"); i > 0 && n != 1 {
				t.Errorf("member %d has generation %d, want 1 in a new group", i+1, n)
			}
			if n := db.number(t, "SELECT min(epoch) FROM assignkit_offsets"); n < i+1 {
				t.Errorf("the lowest epoch after %d members = %d, want at least as many", i+1, n)
			}

			if err := admin(t, c).DeleteConsumerGroup("test"); err != nil {
				t.Fatal(err)
			}
			produceToBoth(t, c, "orders", 100)
		}

		db.wantEachOnce(t, 600)
	})
}

// Offsets are committed to Kafka too, but nothing depends on those commits.
func TestStoredOffsetsWinOverKafkas(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")

		m := store.Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 200)
		a := admin(t, c)
		for p := range int32(2) {
			if at := committed(t, a, "orders", p); at != 100 {
				t.Errorf("committed offset of orders-%d = %d, want 100", p, at)
			}
		}

		// Add records, delete the group's offset, and make all later commits
		// fail.
		produceToBoth(t, c, "orders", 50)
		if err := a.DeleteConsumerGroupOffset("test", "orders", 0); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Inject(t, c.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1,
		})
		var failures atomic.Int64
		m = store.Member()
		cfg := config(t, c, m, "orders")
		cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
			if _, ok := e.(consumer.CommitFailed); ok {
				failures.Add(1)
			}
		})

		if err := runUntil(t, db, cfg, inserting(m), 300); !errors.Is(err, sarama.ErrOffsetMetadataTooLarge) {
			t.Errorf("RunBatches = %v, want the refusal of its last commit", err)
		}

		db.wantEachOnce(t, 300)
		if failures.Load() == 0 {
			t.Error("got no CommitFailed event, want at least one")
		}
	})
}

// The offsets of orders are in the database, and those of clicks in Kafka.
func TestOtherTopicsKeepTheirOffsetsInKafka(t *testing.T) {
	db := openSQLite(t)
	db.createResults(t)
	store := db.store(t, sqlstate.Config{Topics: []string{"orders"}})
	c := cluster(t, "orders", "clicks")

	for i := range int64(2) {
		m := store.Member()
		var mu sync.Mutex
		clicks := map[strategy.TopicPartition]int{}
		handle := inserting(m)
		cfg := config(t, c, m, "orders", "clicks")
		cfg.Commits = consumer.CommitManual

		// The run ends with the last order, so orders wait for all clicks.
		clicked, release := context.WithTimeout(t.Context(), embeddedtest.Patience)
		t.Cleanup(release)
		var total atomic.Int64
		run(t, db, cfg, func(ctx context.Context, b *consumer.Batch) error {
			if b.Topic == "orders" {
				<-clicked.Done()
				return handle(ctx, b)
			}

			mu.Lock()
			clicks[b.At()] += len(b.Messages)
			mu.Unlock()
			err := b.Commit(ctx)
			if total.Add(int64(len(b.Messages))) >= 200 {
				release()
			}
			return err
		}, 200*(i+1))

		// The second round resumes clicks at Kafka's offsets.
		if n := total.Load(); n != 200 {
			t.Errorf("%d clicks in round %d, want 200", n, i)
		}
		mu.Lock()
		for p, n := range clicks {
			if n > 100 {
				t.Errorf("%d records of %v in round %d, want at most 100", n, p, i)
			}
		}
		mu.Unlock()

		produceToBoth(t, c, "orders", 100)
		produceToBoth(t, c, "clicks", 100)
	}

	db.wantEachOnce(t, 400)
	if at := committed(t, admin(t, c), "orders", 0); at != -1 {
		t.Errorf("Kafka's offset of orders-0 = %d, want none", at)
	}
	db.wantNumber(t, "SELECT count(*) FROM assignkit_offsets WHERE topic <> 'orders'", 0)
}

func TestConsumerSurvivesDatabaseOutages(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		member := newConsumer(t, config(t, c, m, "orders"))
		awaitRetries := func() {
			t.Helper()
			before := faults.refused.Load()
			await(t, func() bool { return faults.refused.Load() > before+1 })
		}

		// The database is down during the assignment.
		faults.unavailable.Store(true)
		ended := make(chan error, 1)
		go func() { ended <- member.RunBatches(t.Context(), inserting(m)) }()
		awaitRetries()
		faults.unavailable.Store(false)
		await(t, func() bool { return db.number(t, countResults) == 200 })

		// It is down while records are handled, and during the revocation.
		faults.unavailable.Store(true)
		produceToBoth(t, c, "orders", 100)
		awaitRetries()
		member.Stop()
		if err := <-ended; err != nil {
			t.Errorf("RunBatches = %v, want no error", err)
		}

		faults.unavailable.Store(false)
		m = storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 400)
		db.wantEachOnce(t, 400)
	})
}

// If the database is down at revocation, saving fails with an error and Kafka's
// offsets stay unchanged. The next member processes the records again.
func TestStateThatCannotBeSavedIsRebuilt(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		pool, faults := db.faulty(t)
		store := storeOf(t, pool, db.dialect, sqlstate.Config{})

		for round, down := range []bool{true, false} {
			m := store.Member()
			state := sums(m)
			cfg := config(t, c, m, "orders")
			cfg.Callbacks = callbacks.Chain(m, state)
			cfg.Commits = consumer.CommitManual
			var failed atomic.Pointer[error]
			cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
				if r, ok := e.(consumer.CallbackReturned); ok && r.Err != nil {
					failed.Store(&r.Err)
				}
			})
			member := newConsumer(t, cfg)

			var handled atomic.Int64
			ended := make(chan error, 1)
			go func() {
				ended <- member.RunBatches(t.Context(), func(_ context.Context, b *consumer.Batch) error {
					sum, ok := state.Get(b.At())
					if !ok {
						return fmt.Errorf("no state of %v", b.At())
					}
					sum.add(b.Offsets())
					handled.Add(int64(len(b.Messages)))
					return nil
				})
			}()
			await(t, func() bool { return handled.Load() == 200 })

			faults.unavailable.Store(down)
			member.Stop()
			if err := <-ended; err != nil {
				t.Logf("Run returns %v", err)
			}
			faults.unavailable.Store(false)

			var reported error
			if err := failed.Load(); err != nil {
				reported = *err
			}
			if errors.Is(reported, errUnavailable) != down {
				t.Errorf("round %d: a callback returned %v, want errUnavailable only in the outage", round, reported)
			}
			wantOffsets := int64(200)
			if down {
				wantOffsets = 0
			}
			db.wantNumber(t, sumOffsets, wantOffsets)
			if at := committed(t, admin(t, c), "orders", 0); at != -1 {
				t.Errorf("round %d: Kafka's offset of orders-0 = %d, want none", round, at)
			}
		}
	})
}

func TestConsumerWaitsForMissingOrOutdatedTables(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		c := cluster(t, "orders")

		// Round 0 finds no tables, and round 1 an older version.
		for round := range 2 {
			store := storeOf(t, db.DB, db.dialect, sqlstate.Config{})
			if round == 1 {
				db.exec(t, "UPDATE assignkit_offsets_version SET version = 0")
			}
			m := store.Member()
			cfg := config(t, c, m, "orders")
			var refused atomic.Int64
			cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
				if r, ok := e.(consumer.CallbackReturned); ok {
					if _, ok := errors.AsType[*sqlstate.SchemaError](r.Err); ok {
						refused.Add(1)
					}
				}
			})

			// The migration runs once OnAssign has failed twice.
			migrated := make(chan error, 1)
			go func() {
				for end := time.Now().Add(time.Minute); refused.Load() < 2 && time.Now().Before(end); {
					time.Sleep(5 * time.Millisecond)
				}
				migrated <- store.Create(context.WithoutCancel(t.Context()))
			}()
			run(t, db, cfg, inserting(m), int64(200*(round+1)))

			if err := <-migrated; err != nil {
				t.Errorf("round %d: Create = %v, want no error", round, err)
			}
			if refused.Load() < 2 {
				t.Errorf("round %d: got %d SchemaErrors, want at least 2", round, refused.Load())
			}

			produceToBoth(t, c, "orders", 100)
		}

		db.wantEachOnce(t, 400)
	})
}

func TestMissingTablesStopAConsumerWithoutRetryAssign(t *testing.T) {
	db := openSQLite(t)
	c := cluster(t, "orders")
	m := storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member()
	cfg := config(t, c, m, "orders")
	cfg.RetryAssign = false
	member := newConsumer(t, cfg)

	err := member.RunBatches(t.Context(), inserting(m))

	if _, ok := errors.AsType[*sqlstate.SchemaError](err); !ok || !strings.Contains(err.Error(), "call Store.Create") {
		t.Errorf("RunBatches = %v, want a SchemaError that says to call Store.Create", err)
	}
}

// Each consumer has its own Member. It joins, and then its predecessor leaves.
func TestPartitionsMoveBetweenConsumersOfOneProcess(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")

		var stops []func()
		for i := range 3 {
			m := store.Member()
			member := newConsumer(t, config(t, c, m, "orders"))
			ended := make(chan error, 1)
			go func() { ended <- member.RunBatches(t.Context(), inserting(m)) }()
			stops = append(stops, func() {
				member.Stop()
				if err := <-ended; err != nil {
					t.Errorf("consumer %d: RunBatches = %v, want no error", i, err)
				}
			})

			produceToBoth(t, c, "orders", 50)
			await(t, func() bool { return db.number(t, countResults) >= int64(200+100*(i+1)) })
			if i > 0 {
				stops[i-1]()
			}
		}

		stops[2]()
		db.wantEachOnce(t, 500)
	})
}
