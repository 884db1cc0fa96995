package delivery

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
)

// Concurrent calls of the consumer's methods must not race, hang or leak
// goroutines.
func TestConsumerIsSafeForConcurrentUse(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{200}})
	for round := range uint64(4) {
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 2 * time.Second
		cfg.StuckAfter = 5 * time.Millisecond
		cfg.RevokeTimeout = 20 * time.Millisecond
		c, err := consumer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}

		stop := make(chan struct{})
		var callers sync.WaitGroup
		for caller := range uint64(6) {
			callers.Go(func() {
				rng := rand.New(rand.NewPCG(round, caller))
				for {
					select {
					case <-stop:
						return
					default:
						callAtRandom(c, rng)
					}
				}
			})
		}
		time.Sleep(200 * time.Millisecond)

		// The calls continue during and after shutdown.
		if round%2 == 0 {
			c.Stop()
		}
		_ = c.Close() // records may still be held

		_, err = c.Poll(t.Context(), 1)
		if !errors.Is(err, consumer.ErrNotRunning) && !errors.Is(err, consumer.ErrPolling) {
			t.Errorf("Poll() after Close = %v, want ErrNotRunning or ErrPolling", err)
		}
		close(stop)
		callers.Wait()
	}
}

// callAtRandom calls random methods of a consumer, and ignores their results.
func callAtRandom(c *consumer.Consumer, rng *rand.Rand) {
	p := at(int32(rng.IntN(5))) // partition 4 does not exist
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()

	switch rng.IntN(10) {
	case 0, 1, 2:
		batches, _ := c.Poll(ctx, 1+rng.IntN(50))
		for _, b := range batches {
			_ = b.Commit(ctx)
		}
	case 3:
		c.Processed()
	case 4:
		c.GiveBack()
	case 5:
		_ = c.Pause(p)
	case 6:
		_ = c.Resume(p)
	case 7:
		_ = c.Seek(p, apitest.FromOffset(int64(rng.IntN(200))))
	case 8:
		_, _ = c.Position(p)
		_, _ = c.Lag(p)
		_ = c.Stats()
		_ = c.Ready()
	case 9:
		c.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{p: {Offset: int64(rng.IntN(200))}}, nil)
		_ = c.Rejoin("at random")
	}
}

// The test calls Progress, CaughtUp and Commit while a reader starts, runs and
// stops. There must be no data race, and each commit must return even without a
// deadline.
func TestReaderIsSafeForConcurrentUse(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{200}})
	offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 3}, at(9): {Offset: 1}}
	for range 20 {
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: now})
		cfg.Group = "r"
		r := apitest.NewReading(t, cfg)

		stop := make(chan struct{})
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				for {
					_ = r.Progress()
					_ = r.CaughtUp()
					_ = r.Commit(context.Background(), offsets)
					select {
					case <-stop:
						return
					default:
					}
				}
			})
		}

		if err := r.Run(t.Context(), acceptAll); err != nil {
			t.Errorf("Run() = %v, want nil", err)
		}
		if !r.CaughtUp() {
			t.Error("CaughtUp() after Run = false, want true")
		}
		close(stop)
		callers.Wait()
	}
}
