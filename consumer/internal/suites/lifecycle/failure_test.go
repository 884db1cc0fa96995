package lifecycle

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var errDatabaseDown = errors.New("the database is down")

// failAt returns a handler that fails for one offset.
func failAt(offset int64) consumer.Handler {
	return func(_ context.Context, m *consumer.Message) error {
		if m.Offset == offset {
			return errDatabaseDown
		}
		return nil
	}
}

func TestHandlerFailureFollowsThePolicy(t *testing.T) {
	tenRecords := embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}}

	embeddedtest.RunVirtual(t, "stop", func(t *testing.T) {
		cluster := startCluster(t, tenRecords)

		err := start(t, "a", config(cluster.Addrs(), "g", "orders"), failAt(3)).Result()

		failure, ok := errors.AsType[*consumer.HandlerError](err)
		if !ok || failure.Offset != 3 || failure.Partition.Topic != "orders" || !errors.Is(err, errDatabaseDown) {
			t.Errorf("Run = %v, want a HandlerError at offset 3 of orders with %q", err, errDatabaseDown)
		}
		apitest.ExpectResumption(t, cluster, 7, "orders-0@3")
	})

	embeddedtest.RunVirtual(t, "panic", func(t *testing.T) {
		cluster := startCluster(t, tenRecords)
		handle := func(context.Context, *consumer.Message) error { panic(errDatabaseDown) }

		err := start(t, "a", config(cluster.Addrs(), "g", "orders"), handle).Result()

		failure, ok := errors.AsType[*strategy.PanicError](err)
		if !ok || !errors.Is(err, errDatabaseDown) || len(failure.Stack) == 0 {
			t.Errorf("Run = %v, want a PanicError with a stack and %q", err, errDatabaseDown)
		}
	})

	embeddedtest.RunVirtual(t, "skip", func(t *testing.T) {
		cluster := startCluster(t, tenRecords)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: 1, Backoff: time.Millisecond, Then: consumer.ThenSkip}

		a := start(t, "a", cfg, failAt(3))

		a.WaitRecords(9)
		a.Sees("the skip after the second attempt", func(e consumer.Event) bool {
			f, ok := e.(consumer.HandlerFailed)
			return ok && f.Attempt == 2 && f.Next == "skip"
		})
	})

	embeddedtest.RunVirtual(t, "dead letter", func(t *testing.T) {
		cluster := startCluster(t, tenRecords)
		cfg := config(cluster.Addrs(), "g", "orders")
		deadLetters := make(chan int64, 10)
		cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, err error) error {
			if !errors.Is(err, errDatabaseDown) {
				t.Errorf("DeadLetter got the error %v, want %v", err, errDatabaseDown)
			}
			deadLetters <- m.Offset
			return nil
		}

		a := start(t, "a", cfg, failAt(3))

		a.WaitRecords(9)
		if got := <-deadLetters; got != 3 {
			t.Errorf("DeadLetter got offset %d, want 3", got)
		}
	})

	embeddedtest.RunVirtual(t, "retry", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: time.Millisecond}
		var attempts atomic.Int64
		var recovered atomic.Bool

		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Partition == 0 && m.Offset == 3 && !recovered.Load() {
				attempts.Add(1)
				return errDatabaseDown
			}
			return nil
		})
		a.WaitRecords(3 + 10) // the other partition continues
		a.Wait("retries", func() bool { return attempts.Load() > 3 })

		recovered.Store(true)
		a.WaitRecords(20)
		apitest.InOrder(t, a.Handled())
	})
}

// failingTopic has records in its second partition only.
var failingTopic = embedded.Topic{Name: "orders", Partitions: 2, Records: []int{0, 3}}

func failUntil(recovered *atomic.Bool) apitest.ClaimFunc {
	return func(context.Context) error {
		if recovered.Load() {
			return nil
		}
		return errDatabaseDown
	}
}

// expectFailureInStats checks that stats has the handler's error, then lets the
// handler recover, and checks that the error is gone.
func expectFailureInStats(t *testing.T, stats func() consumer.Stats, recovered *atomic.Bool) {
	t.Helper()
	time.Sleep(5 * time.Second)
	partitions := stats().Partitions
	if len(partitions) != 2 || partitions[0].Err != nil {
		t.Fatalf("Partitions = %v, want two, the first without an error", partitions)
	}
	failure, ok := errors.AsType[*consumer.HandlerError](partitions[1].Err)
	if !ok || failure.Offset != 0 || !errors.Is(failure, errDatabaseDown) {
		t.Errorf("Err = %v, want a HandlerError at offset 0 with %q", partitions[1].Err, errDatabaseDown)
	}

	recovered.Store(true)
	time.Sleep(time.Minute)
	if err := stats().Partitions[1].Err; err != nil {
		t.Errorf("Err after the recovery = %v, want nil", err)
	}
}

func TestStatsShowAFailingHandler(t *testing.T) {
	tune.Slow(t)
	for _, api := range handlerAPIs {
		embeddedtest.RunVirtual(t, api.name, func(t *testing.T) {
			cfg := config(startCluster(t, failingTopic).Addrs(), "g", "orders")
			cfg.Workers = api.workers
			cfg.Failure.Retries = -1
			m := newMember(t, "a", cfg)

			var recovered atomic.Bool
			m.Start(func(ctx context.Context) error { return api.run(ctx, m.Consumer, failUntil(&recovered)) })
			m.WaitOwned(2)

			expectFailureInStats(t, m.Stats, &recovered)
		})
	}
}

func TestReaderStatsShowAFailingHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config(startCluster(t, failingTopic).Addrs(), "")
		reader, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: cfg.Brokers, Sarama: cfg.Sarama, Logger: cfg.Logger,
			Ranges: []consumer.Range{{Topic: "orders"}}, Failure: consumer.FailurePolicy{Retries: -1},
		})
		if err != nil {
			t.Fatal(err)
		}

		var recovered atomic.Bool
		handle := failUntil(&recovered)
		membertest.New(t, "reader").Start(func(ctx context.Context) error {
			return reader.Run(ctx, func(ctx context.Context, _ *consumer.Message) error { return handle(ctx) })
		})

		expectFailureInStats(t, reader.Stats, &recovered)
	})
}

func TestOnAssignFailureEndsRunUnlessRetried(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		cfg := config(cluster.Addrs(), "g", "orders")
		var calls atomic.Int64
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			if calls.Add(1) < 3 {
				return errDatabaseDown
			}
			return nil
		}}

		a := start(t, "a", cfg, nil)
		expectResult(a, errDatabaseDown)
		if got := a.Handled(); len(got) > 0 {
			t.Errorf("handled %q, want nothing", got)
		}

		// With RetryAssign, OnRevoke undoes each failed attempt.
		calls.Store(0)
		cfg.RetryAssign = true
		b := start(t, "b", cfg, nil)
		b.WaitRecords(1)
		want := []string{"assign orders-0", "revoke orders-0", "assign orders-0", "revoke orders-0", "assign orders-0"}
		if got := b.Noted(); !slices.Equal(got, want) {
			t.Errorf("callbacks = %q, want %q", got, want)
		}
	})
}

// OnAssign twice blocks until its context ends. Each retry gets a new context.
func TestOnAssignIsRetriedAfterItsDeadline(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RetryAssign = true
		cfg.RebalanceTimeout = time.Second
		var calls atomic.Int64
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
			if calls.Add(1) > 2 {
				return nil
			}
			<-ctx.Done()
			return context.Cause(ctx)
		}}

		a := start(t, "a", cfg, nil)

		a.WaitRecords(1)
	})
}
