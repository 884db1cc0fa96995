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

// cluster starts a cluster with topics of two partitions and 100 records in each.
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

func config(t *testing.T, c *embedded.Cluster, m *sqlstate.Member, topics ...string) consumer.Config {
	return consumer.Config{
		Brokers: c.Addrs(), Group: "test", Topics: topics, Callbacks: m, RetryAssign: true, Failure: consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond},
		HeartbeatInterval: 50 * time.Millisecond, CommitInterval: 20 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
		GroupProtocol: consumer.GroupProtocol(embeddedtest.Protocol(t)),
	}
}

func TestConsumerProtocol(t *testing.T) {
	embeddedtest.Rerun(t, TestDual, TestMovesInProcess, TestTopicRecreatedWhileStopped, TestSeededSeeks,
		TestReplayInAPollLoop, TestSeekIntoATransactionOfMessages)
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
		t.Error(err)
	}
}

// runUntil is like run, but returns the consumer's error.
func runUntil(t *testing.T, db *database, cfg consumer.Config, h consumer.BatchHandler, results int64) (err error) {
	t.Helper()
	c, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- c.RunBatches(t.Context(), h) }()
	defer func() {
		c.Stop()
		err = <-ended
	}()
	await(t, func() bool { return db.number(t, "SELECT count(*) FROM results") >= results })
	return nil
}

// once checks that every record has exactly one result.
func (db *database) once(t *testing.T, records int64) {
	t.Helper()
	n, different := db.number(t, "SELECT count(*) FROM results"), db.number(t, "SELECT count(*) FROM (SELECT DISTINCT place, at FROM results) AS d")
	if n != records || different != records {
		t.Errorf("%d results of %d records, of %d that there are", n, different, records)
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
func TestGroupDeleted(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		for i := range int64(3) {
			m := store.Member()
			cfg := config(t, c, m, "orders")
			cfg.Commits = consumer.CommitManual
			run(t, db, cfg, inserting(m), 200*(i+1))
			if n := db.number(t, "SELECT max(generation) FROM assignkit_offsets"); i > 0 && n != 1 {
				t.Errorf("the group has gone on at generation %d, though it was deleted", n)
			}
			if n := db.number(t, "SELECT min(epoch) FROM assignkit_offsets"); n < i+1 {
				t.Errorf("the lowest epoch is %d after %d members", n, i+1)
			}
			if err := admin(t, c).DeleteConsumerGroup("test"); err != nil {
				t.Fatal(err)
			}
			for p := range int32(2) {
				if err := c.Produce(t.Context(), "orders", p, 100); err != nil {
					t.Fatal(err)
				}
			}
		}
		db.once(t, 600)
	})
}

// The store's offsets win over Kafka's, even if commits to Kafka fail.
func TestDual(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		m := store.Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 200)
		a := admin(t, c)
		for p := range int32(2) {
			if at := committed(t, a, "orders", p); at != 100 {
				t.Errorf("orders-%d is committed at %d", p, at)
			}
			if err := c.Produce(t.Context(), "orders", p, 50); err != nil {
				t.Fatal(err)
			}
		}
		// Delete the group's offset, and make all later commits fail.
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
			t.Errorf("Run returned %v, and not the refusal of its last commit", err)
		}
		db.once(t, 300)
		if failures.Load() == 0 {
			t.Error("no commit has failed, or nobody was told")
		}
	})
}

// TestMixed keeps one topic's offsets in the database and another topic's
// offsets in Kafka.
func TestMixed(t *testing.T) {
	db := openSQLite(t)
	db.results(t)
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
		if n := total.Load(); n != 200 {
			t.Errorf("%d clicks in round %d, want 200", n, i)
		}
		mu.Lock()
		for p, n := range clicks {
			if n > 100 {
				t.Errorf("%d records of %v in round %d", n, p, i)
			}
		}
		mu.Unlock()
		for _, topic := range []string{"orders", "clicks"} {
			for p := range int32(2) {
				if err := c.Produce(t.Context(), topic, p, 100); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	db.once(t, 400)
	if at := committed(t, admin(t, c), "orders", 0); at != -1 {
		t.Errorf("orders is committed to Kafka, at %d", at)
	}
	if n := db.number(t, "SELECT count(*) FROM assignkit_offsets WHERE topic <> 'orders'"); n != 0 {
		t.Errorf("the store has %d rows of clicks", n)
	}
}

// TestConsumerAway takes the database down during assignment, handling and
// revocation.
func TestConsumerAway(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		pool, faults := db.faulty(t)
		m := storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		member, err := consumer.New(config(t, c, m, "orders"))
		if err != nil {
			t.Fatal(err)
		}
		noticed := func() {
			t.Helper()
			before := faults.refused.Load()
			await(t, func() bool { return faults.refused.Load() > before+1 })
		}
		faults.away.Store(true)
		ended := make(chan error, 1)
		go func() { ended <- member.RunBatches(t.Context(), inserting(m)) }()
		noticed()
		faults.away.Store(false)
		await(t, func() bool { return db.number(t, "SELECT count(*) FROM results") == 200 })
		faults.away.Store(true)
		for p := range int32(2) {
			if err := c.Produce(t.Context(), "orders", p, 100); err != nil {
				t.Fatal(err)
			}
		}
		noticed()
		member.Stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		faults.away.Store(false)
		m = storeOf(t, pool, db.dialect, sqlstate.Config{}).Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 400)
		db.once(t, 400)
	})
}

// If the database is down at revocation, saving fails with an error and Kafka's
// offsets stay unchanged. The next member processes the records again.
func TestStateAway(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		pool, faults := db.faulty(t)
		store := storeOf(t, pool, db.dialect, sqlstate.Config{})
		for round, away := range []bool{true, false} {
			m := store.Member()
			state := sums(m)
			cfg := config(t, c, m, "orders")
			cfg.Callbacks, cfg.Commits = callbacks.Chain(m, state), consumer.CommitManual
			var failed atomic.Pointer[error]
			cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
				if r, ok := e.(consumer.CallbackReturned); ok && r.Err != nil {
					failed.Store(&r.Err)
				}
			})
			member, err := consumer.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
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
			faults.away.Store(away)
			member.Stop()
			if err := <-ended; err != nil {
				t.Logf("Run returns %v", err)
			}
			faults.away.Store(false)
			if err := failed.Load(); away != (err != nil && errors.Is(*err, errAway)) {
				t.Errorf("round %d: the database was away: %v; it is reported that %v", round, away, err)
			}
			want := map[bool]int64{true: 0, false: 200}[away]
			if n := db.number(t, "SELECT coalesce(sum(next_offset), 0) FROM assignkit_offsets"); n != want {
				t.Errorf("round %d: the offsets sum up to %d, want %d", round, n, want)
			}
			if at := committed(t, admin(t, c), "orders", 0); at != -1 {
				t.Errorf("round %d: Kafka has offset %d", round, at)
			}
		}
	})
}

// A consumer waits until missing or outdated tables have been migrated.
func TestSchemaComes(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		c := cluster(t, "orders")
		for round, spoil := range []func(){
			func() {},
			func() { db.exec(t, "UPDATE assignkit_offsets_version SET version = 0") },
		} {
			store := storeOf(t, db.DB, db.dialect, sqlstate.Config{})
			spoil()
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
			mended := make(chan error, 1)
			go func() {
				for end := time.Now().Add(time.Minute); refused.Load() < 2 && time.Now().Before(end); {
					time.Sleep(5 * time.Millisecond)
				}
				mended <- store.Create(context.WithoutCancel(t.Context()))
			}()
			run(t, db, cfg, inserting(m), int64(200*(round+1)))
			if err := <-mended; err != nil {
				t.Error(err)
			}
			if refused.Load() < 2 {
				t.Errorf("round %d: it was refused %d times", round, refused.Load())
			}
			for p := range int32(2) {
				if err := c.Produce(t.Context(), "orders", p, 100); err != nil {
					t.Fatal(err)
				}
			}
		}
		db.once(t, 400)
	})
}

// Without RetryAssign, a failed OnAssign stops the consumer, which returns the
// cause.
func TestAssignFails(t *testing.T) {
	db := openSQLite(t)
	c := cluster(t, "orders")
	m := storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member()
	cfg := config(t, c, m, "orders")
	cfg.RetryAssign = false
	member, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	err = member.RunBatches(t.Context(), inserting(m))
	if _, ok := errors.AsType[*sqlstate.SchemaError](err); !ok || !strings.Contains(err.Error(), "call Store.Create") {
		t.Errorf("without tables, Run returns %v", err)
	}
}

// TestMovesInProcess moves partitions between several consumers in one process.
// Each consumer has its own Member.
func TestMovesInProcess(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.results(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		var ends []func()
		for i := range 3 {
			m := store.Member()
			member, err := consumer.New(config(t, c, m, "orders"))
			if err != nil {
				t.Fatal(err)
			}
			ended := make(chan error, 1)
			go func() { ended <- member.RunBatches(t.Context(), inserting(m)) }()
			ends = append(ends, func() {
				member.Stop()
				if err := <-ended; err != nil {
					t.Error(err)
				}
			})
			for p := range int32(2) {
				if err := c.Produce(t.Context(), "orders", p, 50); err != nil {
					t.Fatal(err)
				}
			}
			await(t, func() bool { return db.number(t, "SELECT count(*) FROM results") >= int64(200+100*(i+1)) })
			if i > 0 {
				ends[i-1]()
			}
		}
		ends[2]()
		db.once(t, 500)
	})
}

// A member that freezes in OnAssign can claim a partition after its next owner. That
// owner must end, and a restart must go on without a loss or a repeat.
func TestLateClaim(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, db *database) {
		t.Parallel()
		db.results(t)
		store := db.store(t, sqlstate.Config{})
		c := cluster(t, "orders")
		m := store.Member()
		cfg := config(t, c, m, "orders")
		cfg.Failure.MaxBackoff = time.Second
		owner, err := consumer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer owner.Close()
		ended := make(chan error, 1)
		go func() { ended <- owner.RunBatches(t.Context(), inserting(m)) }()
		await(t, func() bool { return db.number(t, "SELECT count(*) FROM results") == 200 })
		assign(t, store.Member(), orders(0))
		if err := c.Produce(t.Context(), "orders", 0, 100); err != nil {
			t.Fatal(err)
		}
		await(t, func() bool { return len(ended) > 0 })
		if err := <-ended; !errors.Is(err, sqlstate.ErrFenced) {
			t.Errorf("Run = %v, want ErrFenced", err)
		}
		m = store.Member()
		run(t, db, config(t, c, m, "orders"), inserting(m), 300)
		db.once(t, 300)
	})
}
