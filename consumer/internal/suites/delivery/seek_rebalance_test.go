package delivery

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestSeekInOnAssignOverridesSetStartAndCommit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		commitExistingRecords(t, cluster, 10)
		var a *member
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, assignment *callbacks.Assignment) error {
			err := errors.Join(
				assignment.SetStart(at(0), apitest.FromOffset(1)),
				a.Commit(ctx, offsetToCommit(10)),
				a.Seek(at(0), apitest.FromOffset(4)),
			)
			wantPosition(a, 4)
			return errors.Join(err, a.Pause(at(0)))
		}}
		a = newMember(t, "a", cfg)

		a.StartHandler(nil)
		a.WaitOwned(1)

		a.Polls("the commit of offset 4", func() bool {
			partitions := a.Stats().Partitions
			return len(partitions) == 1 && partitions[0].Committed == 4
		})
		a.Closes()
		apitest.ExpectResumption(t, cluster, 1, "orders-0@4")
	})
}

// OnAssign seeks, pauses and then fails. Its retry succeeds without those
// calls.
func TestSeekInAFailedOnAssignHasNoEffect(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		var a *member
		var failed atomic.Bool
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RetryAssign = true
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			if failed.CompareAndSwap(false, true) {
				return errors.Join(a.Seek(at(0), apitest.FromOffset(4)), a.Pause(at(0)), errors.New("not yet"))
			}
			return nil
		}}
		a = newMember(t, "a", cfg)

		a.StartHandler(nil)
		a.WaitRecords(10)

		if got := a.Handled()[0]; got != "orders-0@0" {
			t.Errorf("first record = %s, want orders-0@0", got)
		}
	})
}

func TestRevocationDiscardsAnUncommittedSeek(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := eagerConfig(cluster)
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		commit := func(offset int64) {
			t.Helper()
			if err := a.Commit(t.Context(), offsetToCommit(offset)); err != nil {
				t.Fatal(err)
			}
		}
		a.WaitRecords(10)
		commit(10)

		pauseAndSeek(a, apitest.FromOffset(3))
		reassign(a)

		// The partition resumes at the committed offset.
		a.Polls("a known position", func() bool {
			position, _ := a.Position(at(0))
			return position >= 0
		})
		wantPosition(a, 10)

		// The seek no longer permits a lower commit.
		commit(11)
		commit(5)
		a.Closes()
		if got := a.Handled(); len(got) != 10 {
			t.Errorf("handled %q, want each of the 10 records once", got)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 2)
		apitest.ExpectResumption(t, cluster, 1, "orders-0@11")
	})
}

// During a revocation, the offset for the last commit may already have been
// chosen.
func TestSeekIsRefusedDuringARevocation(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		entered := make(chan struct{})
		stopping := make(chan struct{})
		release := make(chan struct{})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartHandler(func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				close(entered)
				<-stopping
				a.Polls("the revocation", func() bool { return a.Seek(at(0), apitest.FromOffset(0)) != nil })
				wantNotOwned(t, "Seek", a.Seek(at(0), apitest.FromOffset(0)))
				<-release
			}
			return nil
		})
		<-entered

		a.Stop()
		a.Polls("the start of shutdown", func() bool { return a.Ready() != nil })
		close(stopping)
		close(release)

		if err := a.Result(); err != nil {
			t.Errorf("Run() = %v, want nil", err)
		}
	})
}
