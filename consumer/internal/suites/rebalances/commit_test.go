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
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// The commit is retried even though no further record arrives.
func TestFailedCommitIsReportedAndRetried(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		var attempts atomic.Int32
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1,
			When: func(r kmsg.Request) bool {
				return r.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].Offset == 5 && attempts.Add(1) == 1
			},
		})

		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)

		a.Sees("the failed commit", func(e consumer.Event) bool {
			c, ok := e.(consumer.CommitFailed)
			var failure *callbacks.CommitError
			return ok && errors.As(c.Err, &failure) && failure.Failed[at(0)] != nil
		})
		a.Polls("the commit of offset 5", func() bool {
			partitions := a.Stats().Partitions
			return len(partitions) == 1 && partitions[0].Committed == 5
		})
		a.Closes()
	})
}

func TestReadyNamesAPendingCommit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.RequestTimedOut, Count: -1,
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StalledAfter = time.Second
		cfg.CloseTimeout = time.Second

		a := start(t, "a", cfg, nil)

		a.Polls("a pending commit", func() bool { return errors.Is(a.Ready(), commit.ErrPending) })
	})
}

// A member starts at the end of an idle partition and commits that offset, so
// that the next owner does not start later.
func TestStartOffsetIsCommitted(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start.From = callbacks.FromLatest

		a := start(t, "a", cfg, nil)
		a.Polls("the end offset", func() bool {
			partitions := a.Stats().Partitions
			return len(partitions) == 1 && partitions[0].End == 5
		})
		a.Closes()

		if offset, _ := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0); offset != 5 {
			t.Errorf("committed offset = %d, want 5", offset)
		}
	})
}

func TestLowerCommitDoesNotRewindTheGroup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)

		var commits sync.WaitGroup
		for _, offset := range []int64{4, 8, 6, 5} {
			commits.Add(1)
			a.CommitAsync(apitest.OffsetAt(offset), func(err error) {
				if err != nil {
					t.Errorf("CommitAsync(%d) = %v, want nil", offset, err)
				}
				commits.Done()
			})
		}
		commits.Wait()
		a.Closes()

		apitest.ExpectResumption(t, cluster, 2, "orders-0@8")
	})
}

// Brokers accept a commit for another member's partition, so the consumer must
// not send such a commit.
func TestCommitForAnotherMembersPartitionIsNotSent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)

		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		b.BecomesReady()
		sent := observe(t, cluster, kmsg.OffsetCommit)
		moved := map[strategy.TopicPartition]callbacks.Offset{at(b.Owned()[0].Partitions[0]): {Offset: 7}}

		async := make(chan error, 1)
		a.CommitAsync(moved, func(err error) { async <- err })
		if err := a.Commit(t.Context(), moved); !errors.Is(err, consumer.ErrNotOwned) {
			t.Errorf("the old owner's Commit = %v, want ErrNotOwned", err)
		}
		if err := <-async; !errors.Is(err, consumer.ErrNotOwned) {
			t.Errorf("the old owner's CommitAsync = %v, want ErrNotOwned", err)
		}

		if err := b.Commit(t.Context(), moved); err != nil {
			t.Errorf("the new owner's Commit = %v, want nil", err)
		}
		if n := sent.Hits(); n != 1 {
			t.Errorf("OffsetCommit requests = %d, want only the new owner's", n)
		}
	})
}

// A commit's response shows that the member is no longer in the group. The
// member must not keep consuming until its next heartbeat.
func TestCommitThatRevealsRemovalLosesThePartitions(t *testing.T) {
	reasons := map[string]*kerr.Error{"expired": kerr.UnknownMemberID, "outrun": kerr.IllegalGeneration}

	for reason, code := range reasons {
		if apitest.BrokerAssigns(t) && reason == "outrun" {
			continue // only the classic protocol has ILLEGAL_GENERATION
		}
		embeddedtest.RunVirtual(t, reason, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.HeartbeatInterval = time.Minute
			cfg.SessionTimeout = 4 * time.Minute
			cfg.Commits = consumer.CommitManual
			a := start(t, "a", cfg, nil)
			a.WaitRecords(5)

			embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: code})
			err := a.Commit(t.Context(), apitest.OffsetAt(3))

			if !errors.Is(err, consumer.ErrNotOwned) {
				t.Errorf("Commit = %v, want ErrNotOwned", err)
			}
			waitCallback(a, "lost("+reason+") orders-0")
		})
	}
}

func TestCommitReturnsWhenItsContextIsCancelled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		entered, release := apitest.Hold(cluster.Fake(), kmsg.OffsetCommit)
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)

		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() { result <- a.Commit(ctx, apitest.OffsetAt(3)) }()
		<-entered
		cancel()

		if err := <-result; !errors.Is(err, context.Canceled) {
			t.Errorf("Commit = %v, want context.Canceled", err)
		}
		close(release)
		a.Closes()
	})
}

// Commits and heartbeats share the coordinator lookup. If a commit could cancel
// it, heartbeats would stop forever.
func TestCancelledCommitDoesNotCancelTheCoordinatorLookup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)

		fake := cluster.Fake()
		lookingUp, release := apitest.Hold(fake, kmsg.FindCoordinator)
		embeddedtest.Inject(t, fake, kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.NotCoordinator})
		<-lookingUp

		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() { result <- a.Commit(ctx, apitest.OffsetAt(3)) }()
		a.Sees("the loss of the coordinator", apitest.IsEvent[consumer.CoordinatorLost])
		cancel()
		if err := <-result; !errors.Is(err, context.Canceled) {
			t.Errorf("Commit during the lookup = %v, want context.Canceled", err)
		}

		close(release)
		a.Sees("the coordinator", apitest.IsEvent[consumer.CoordinatorFound])
		heartbeats := embeddedtest.Inject(t, fake, kfake.Fault{
			Keys: apitest.Heartbeats, Observe: true, TopLevel: true, Count: -1,
		})
		a.Polls("heartbeats", func() bool { return heartbeats.Hits() > 3 })
		if err := a.Commit(t.Context(), apitest.OffsetAt(5)); err != nil {
			t.Errorf("Commit after the lookup = %v, want nil", err)
		}
		expectCallbacks(a, 1)
	})
}

func TestCommitOfAMessageWithoutAConsumerFails(t *testing.T) {
	messages := map[string]*consumer.Message{
		"converted from Sarama's": consumer.MessageOf(&sarama.ConsumerMessage{Topic: "orders"}),
		"struct literal":          {Offset: 3},
	}

	for name, m := range messages {
		if err := m.Commit(t.Context()); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("%s: Commit = %v, want ErrNotRunning", name, err)
		}
	}
}

// The consumer has no broker, so its event loop never accepts a commit. Commit
// must still return at shutdown, even without a deadline.
func TestCommitsFailUnlessTheConsumerRuns(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, err := consumer.New(config([]string{embeddedtest.Silent(t)}, "g", "orders"))
		if err != nil {
			t.Fatal(err)
		}
		offsets := apitest.OffsetAt(1)
		expectImmediateFailure := func(when string) {
			t.Helper()
			var got []error
			c.CommitAsync(offsets, func(err error) { got = append(got, err) })
			if len(got) != 1 || !errors.Is(got[0], consumer.ErrNotRunning) {
				t.Errorf("CommitAsync %s passed %v to done before it returned, want one ErrNotRunning", when, got)
			}
			c.CommitAsync(offsets, nil) // must not panic
		}

		expectImmediateFailure("before Run")

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		runResult := make(chan error, 1)
		go func() {
			runResult <- c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
		}()
		embeddedtest.Eventually(t, "the consumer runs", func() bool { return c.Rejoin("test") == nil })

		commitResults := make(chan error, 2)
		c.CommitAsync(offsets, func(err error) { commitResults <- err })
		go func() { commitResults <- c.Commit(context.Background(), offsets) }()
		time.Sleep(10 * time.Millisecond) // Commit starts to wait
		cancel()

		if err := <-runResult; err != nil {
			t.Errorf("Run = %v, want nil", err)
		}
		for range 2 {
			select {
			case err := <-commitResults:
				if !errors.Is(err, consumer.ErrNotRunning) {
					t.Errorf("a commit that waited at shutdown = %v, want ErrNotRunning", err)
				}
			case <-time.After(embeddedtest.Patience):
				t.Fatal("a commit still waits after shutdown, want ErrNotRunning")
			}
		}

		expectImmediateFailure("after Run")
	})
}

func TestEachCommitDuringShutdownGetsOneResult(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
	offsets := apitest.OffsetAt(1)

	for range 10 {
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(1)

		// Each goroutine commits until the consumer has stopped.
		var committers sync.WaitGroup
		for range 50 {
			committers.Go(func() {
				for !errors.Is(a.Commit(context.Background(), offsets), consumer.ErrNotRunning) {
				}
			})
			committers.Go(func() {
				for running := true; running; {
					results := make(chan error, 2)
					a.CommitAsync(offsets, func(err error) { results <- err })
					running = !errors.Is(<-results, consumer.ErrNotRunning)
					if len(results) > 0 {
						t.Error("CommitAsync called done twice, want once")
					}
				}
			})
		}

		a.Closes()
		committers.Wait()
	}
}
