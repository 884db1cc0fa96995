package rebalances

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A failed commit is reported, and is retried even if no further record
// arrives.
func TestCommitFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		var tries atomic.Int32
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1,
			When: func(r kmsg.Request) bool {
				return r.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].Offset == 5 && tries.Add(1) == 1
			},
		})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.Sees("the failure", func(e consumer.Event) bool {
			c, ok := e.(consumer.CommitFailed)
			if !ok {
				return false
			}
			var failed *callbacks.CommitError
			return errors.As(c.Err, &failed) && failed.Failed[strategy.TopicPartition{Topic: "orders"}] != nil
		})
		a.Polls("the commit", func() bool { s := a.Stats().Partitions; return len(s) == 1 && s[0].Committed == 5 })
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
	})
}

// A member starts at the end of an idle partition and commits that offset, so
// that the next owner does not start later.
func TestStartIsCommitted(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start.From = callbacks.FromLatest
		a := start(t, "a", cfg, nil)
		a.Polls("the end", func() bool { s := a.Stats().Partitions; return len(s) == 1 && s[0].End == 5 })
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
		if offset, _ := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0); offset != 5 {
			t.Errorf("committed is %d, want 5", offset)
		}
	})
}

// TestCommitOfOwnMessages commits messages that did not come from a consumer.
func TestCommitOfOwnMessages(t *testing.T) {
	for name, m := range map[string]*consumer.Message{"made of Sarama's": consumer.MessageOf(&sarama.ConsumerMessage{Topic: "orders"}), "made by hand": {Offset: 3}} {
		if err := m.Commit(t.Context()); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The consumer has no broker, so its event loop never accepts the commit.
// Commit must still return at shutdown, even without a deadline.
func TestCommitAnsweredAtTheEnd(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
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
	})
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
		if err := a.CloseResult(); err != nil {
			t.Error(err)
		}
		waiting.Wait()
	}
}
