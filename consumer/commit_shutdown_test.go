package consumer_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// The consumer has no broker, so its event loop never accepts the commit.
// Commit must still return at shutdown, even without a deadline.
func TestCommitAnsweredAtTheEnd(t *testing.T) { embeddedtest.Virtual(t, testCommitAnsweredAtTheEnd) }

func testCommitAnsweredAtTheEnd(t *testing.T) {
	c, err := consumer.New(config([]string{embeddedtest.Silent(t)}, "g", "orders"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		result <- c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	}()
	embeddedtest.Eventually(t, "it runs", func() bool { return c.Rejoin("test") == nil })
	offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 1}}
	answers := make(chan error, 2)
	c.CommitAsync(offsets, func(err error) { answers <- err })
	go func() { answers <- c.Commit(context.Background(), offsets) }()
	time.Sleep(10 * time.Millisecond) // usually enough for Commit to start waiting
	cancel()
	if err := <-result; err != nil {
		t.Errorf("Run returned %v", err)
	}
	for range 2 {
		select {
		case err := <-answers:
			if !errors.Is(err, consumer.ErrNotRunning) {
				t.Errorf("got %v, want %v", err, consumer.ErrNotRunning)
			}
		case <-time.After(embeddedtest.Patience):
			t.Fatal("a commit is not answered")
		}
	}
}

// Many goroutines commit during shutdown. Each gets exactly one result.
func TestCommitsBesideTheEnd(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
	offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 1}}
	for range 10 {
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(1)
		var waiting sync.WaitGroup
		for range 50 {
			waiting.Go(func() {
				for !errors.Is(a.Commit(context.Background(), offsets), consumer.ErrNotRunning) {
				}
			})
			waiting.Go(func() {
				for more := true; more; {
					answer := make(chan error, 2)
					a.CommitAsync(offsets, func(err error) { answer <- err })
					more = !errors.Is(<-answer, consumer.ErrNotRunning)
					if len(answer) > 0 {
						t.Error("a commit is answered twice")
					}
				}
			})
		}
		if err := a.close(); err != nil {
			t.Error(err)
		}
		waiting.Wait()
	}
}
