package delivery

import (
	"context"
	"errors"
	"testing"
	"time"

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

// offsetToCommit returns the argument of Commit for an offset of orders-0.
func offsetToCommit(offset int64) map[strategy.TopicPartition]callbacks.Offset {
	return map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: offset}}
}

// pauseAndSeek repositions orders-0, and keeps its records from being
// delivered.
func pauseAndSeek(m *member, to callbacks.Start) {
	m.T.Helper()
	if err := errors.Join(m.Pause(at(0)), m.Seek(at(0), to)); err != nil {
		m.T.Fatal(err)
	}
}

// The member seeks back and delivers nothing more. The next owner resumes at
// the seek's target, although a higher offset had been committed.
func TestSeekBackIsCommitted(t *testing.T) {
	for name, startDelivery := range seekableDeliveries {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
			startDelivery(a)
			a.WaitRecords(10)
			waitCommitted(a, 10)

			// A periodic commit stores the first seek.
			pauseAndSeek(a, apitest.FromOffset(3))
			waitCommitted(a, 3)

			// Close stores the second.
			if err := a.Seek(at(0), apitest.FromOffset(2)); err != nil {
				t.Fatal(err)
			}
			if err := a.Close(); err != nil {
				t.Errorf("Close() = %v, want nil", err)
			}
			apitest.ExpectResumption(t, cluster, 1, "orders-0@2")
		})
	}
}

// The member must look up the offset, and commit it although it delivers no
// record.
func TestSeekToEarliestIsCommittedWhilePaused(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		commitExistingRecords(t, cluster, 10)
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(1)
		embeddedtest.Produce(t, cluster, "orders", 0, 5)
		a.WaitRecords(5)

		pauseAndSeek(a, earliest)

		waitCommitted(a, 0)
		a.Closes()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@0")
	})
}

func TestFailedCommitOfASeekIsRetried(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(10)
		waitCommitted(a, 10)
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: 1,
		})

		pauseAndSeek(a, apitest.FromOffset(3))

		waitEvent[consumer.CommitFailed](a)
		waitCommitted(a, 3)
		a.Closes()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@3")
	})
}

func TestSeekSupersedesPendingCommits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		committing, release := apitest.Hold(cluster.Fake(), kmsg.OffsetCommit)
		m := newPrefetchedMember(t, config(cluster.Addrs(), "g", "orders"), 10)

		// The commit of offset 5 is in flight, and higher ones are queued.
		m.PollOnce(5)
		m.Processed()
		<-committing
		m.PollOnce(5)
		m.Processed()
		result := make(chan error, 1)
		m.CommitAsync(offsetToCommit(9), func(err error) { result <- err })

		pauseAndSeek(m, apitest.FromOffset(3))
		close(release)

		// The commit of offset 9 is either stored before the seek's position is
		// committed, or rejected.
		if err := <-result; err != nil && !errorContains(err, consumer.ErrSought.Error()) {
			t.Errorf("result of CommitAsync = %v, want nil or ErrSought", err)
		}
		waitCommitted(m, 3)
		m.ClosePolled()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@3")
	})
}

func TestSeekRejectsCommitsOfEarlierMessages(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		m := newPrefetchedMember(t, cfg, 10)
		before := m.PollOnce(10)[0]
		if err := before.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}

		if err := m.Seek(at(0), apitest.FromOffset(3)); err != nil {
			t.Fatal(err)
		}

		err := before.Commit(t.Context())
		failed, ok := errors.AsType[*callbacks.CommitError](err)
		if !ok || !errors.Is(failed.Failed[at(0)], consumer.ErrSought) {
			t.Errorf("Commit() of a batch from before the seek = %v, want a CommitError with ErrSought", err)
		}

		// A batch from after the seek lowers the committed offset.
		after := m.PollOnce(2)[0]
		if got := after.Messages[0].Offset; got != 3 {
			t.Errorf("first offset after Seek = %d, want 3", got)
		}
		if err := after.Commit(t.Context()); err != nil {
			t.Errorf("Batch.Commit() = %v, want nil", err)
		}
		if got := m.Stats().Partitions[0].Committed; got != 5 {
			t.Errorf("Committed = %d, want 5", got)
		}

		// This commit has no effect. Only the first commit after a seek may
		// lower the offset.
		if err := after.Messages[0].Commit(t.Context()); err != nil {
			t.Errorf("Message.Commit() = %v, want nil", err)
		}
		m.GiveBack()
		m.ClosePolled()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@5")
	})
}

func TestCloseCommitsAPendingSeek(t *testing.T) {
	tests := map[string]struct {
		to   callbacks.Start
		want int64
	}{
		"earliest": {to: earliest, want: 0},
		"latest":   {to: latest, want: 15},
		"time":     {to: apitest.FromTime(time.UnixMilli(1)), want: 0},
		"offset":   {to: apitest.FromOffset(3), want: 3},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			m := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
			m.WaitRecords(10)

			err := errors.Join(m.Pause(at(0)), cluster.Produce(t.Context(), "orders", 0, 5), m.Seek(at(0), test.to))
			if err != nil {
				t.Fatal(err)
			}
			m.Closes()

			wantCommitted(t, cluster, 0, test.want)
		})

		embeddedtest.RunVirtual(t, name+" in OnAssign", func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{15}})
			var m *member
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
				return errors.Join(m.Pause(at(0)), m.Seek(at(0), test.to), m.Close())
			}}
			m = newMember(t, "a", cfg)

			m.StartHandler(nil)

			if err := m.Result(); err != nil {
				t.Errorf("Run() = %v, want nil", err)
			}
			wantCommitted(t, cluster, 0, test.want)
		})
	}
}

func TestCloseReportsASeekThatItCannotCommit(t *testing.T) {
	faults := map[kmsg.Key]*kerr.Error{
		kmsg.ListOffsets:  kerr.LeaderNotAvailable,
		kmsg.OffsetCommit: kerr.TopicAuthorizationFailed,
	}

	for request, code := range faults {
		embeddedtest.RunVirtual(t, request.Name(), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.CloseTimeout = 2 * time.Second
			m := start(t, "a", cfg, nil)
			m.WaitRecords(10)
			embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{request}, Err: code, Count: -1})

			if err := m.Seek(at(0), earliest); err != nil {
				t.Fatal(err)
			}
			err := m.CloseResult()

			if !errorContains(err, "orders-0") || !errorContains(err, "Seek") {
				t.Errorf("Close() = %v, want an error that names orders-0 and Seek", err)
			}
		})
	}
}
