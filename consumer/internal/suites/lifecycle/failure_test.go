package lifecycle

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

var errDatabaseDown = errors.New("the database is down")

// failingTopic has records in its second partition only.
var failingTopic = embedded.Topic{Name: "orders", Partitions: 2, Records: []int{0, 3}}

// showsFailure checks that stats has the handler's error until it recovers.
func showsFailure(t *testing.T, stats func() consumer.Stats, recovered *atomic.Bool) {
	t.Helper()
	time.Sleep(5 * time.Second)
	list := stats().Partitions
	if len(list) != 2 || list[0].Err != nil {
		t.Fatalf("Partitions = %v, want two, the first without an error", list)
	}
	failure, ok := errors.AsType[*consumer.HandlerError](list[1].Err)
	if !ok || failure.Offset != 0 || !errors.Is(failure, errDatabaseDown) {
		t.Errorf("Err = %v, want a HandlerError at offset 0 with %q", list[1].Err, errDatabaseDown)
	}
	recovered.Store(true)
	time.Sleep(time.Minute)
	err := stats().Partitions[1].Err
	if err != nil {
		t.Errorf("Err after the recovery = %v, want nil", err)
	}
}

func failUntil(recovered *atomic.Bool) apitest.ClaimFunc {
	return func(context.Context) error {
		if recovered.Load() {
			return nil
		}
		return errDatabaseDown
	}
}

func TestStatsShowAFailingHandler(t *testing.T) {
	tune.Slow(t)
	for _, d := range handlerDeliveries {
		embeddedtest.RunVirtual(t, d.name, func(t *testing.T) {
			cfg := config(startCluster(t, failingTopic).Addrs(), "g", "orders")
			cfg.Workers, cfg.Failure.Retries = d.workers, -1
			var recovered atomic.Bool
			m := newMember(t, "a", cfg)
			m.Start(func(ctx context.Context) error { return d.run(ctx, m.Consumer, failUntil(&recovered)) })
			m.WaitOwned(2)
			showsFailure(t, m.Stats, &recovered)
		})
	}
}

func TestReaderStatsShowAFailingHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config(startCluster(t, failingTopic).Addrs(), "")
		r, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: cfg.Brokers, Sarama: cfg.Sarama, Logger: cfg.Logger,
			Ranges: []consumer.Range{{Topic: "orders"}}, Failure: consumer.FailurePolicy{Retries: -1},
		})
		if err != nil {
			t.Fatal(err)
		}
		var recovered atomic.Bool
		handle := failUntil(&recovered)
		membertest.New(t, "reader").Start(func(ctx context.Context) error {
			return r.Run(ctx, func(ctx context.Context, _ *consumer.Message) error { return handle(ctx) })
		})
		showsFailure(t, r.Stats, &recovered)
	})
}
