package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestSlowPollerLosesARevokedPartition(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		cfg.RebalanceTimeout = 10 * time.Second
		a := newPrefetchedMember(t, cfg, 10)
		held := a.PollOnce(4)[0]

		// The new owner gets all records, including the four that a holds.
		go func() { _ = a.Drain(context.WithoutCancel(t.Context())) }()
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitRecords(10)

		a.Sees("PollerSlow for orders-0", func(e consumer.Event) bool {
			slow, ok := e.(consumer.PollerSlow)
			return ok && slow.Partition == at(0) && slow.Offset == 0 &&
				slow.After >= cfg.RevokeTimeout && slow.Held >= slow.After
		})
		a.Wait("the loss", func() bool { return slices.Contains(a.Log, "lost(undrained) orders-0") })
		if err := held.Commit(t.Context()); !errors.Is(err, consumer.ErrNotOwned) {
			t.Errorf("Commit() of a lost partition = %v, want ErrNotOwned", err)
		}
		if err, want := a.Ready(), "orders-0 wait for the next Poll"; !errorContains(err, want) {
			t.Errorf("Ready() = %v, want an error with %q", err, want)
		}

		// The next Poll makes the member ready again.
		if _, err := a.Poll(apitest.Cancelled(), 10); !errors.Is(err, context.Canceled) {
			t.Errorf("Poll() after the loss = %v, want context.Canceled", err)
		}
		waitEvent[consumer.HandlerReturned](a)
		a.BecomesReady()
		a.ClosePolled()
	})
}

func TestMemberThatIsNotPolledReportsStuckPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 100 * time.Millisecond
		m := newPrefetchedMember(t, cfg, 20)
		wantBothStuckAt := func(offset int64) {
			t.Helper()
			m.Wait(fmt.Sprint("two HandlerStuck events at offset ", offset), func() bool {
				reports := 0
				for _, e := range m.Events {
					stuck, ok := e.(consumer.HandlerStuck)
					if ok && !stuck.Lost && stuck.Err.Offset == offset && stuck.Err.For >= cfg.StuckAfter &&
						strings.Contains(stuck.Err.Error(), "Poll") {
						reports++
					}
				}
				return reports >= 2
			})
			if err, want := m.Ready(), "wait for the next Poll"; !errorContains(err, want) {
				t.Errorf("Ready() = %v, want an error with %q", err, want)
			}
		}

		// The application does not poll while records wait.
		wantBothStuckAt(0)

		// It stops again while it holds the second record of each partition.
		m.PollOnce(2)
		m.PollOnce(2)
		wantBothStuckAt(1)

		// When no records wait, the member is ready without a Poll.
		m.PollOnce(100)
		m.Processed()
		m.BecomesReady()
		m.ClosePolled()
	})
}

func TestLeaveWhenStuckStopsAMemberThatIsNotPolled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 50 * time.Millisecond
		cfg.RevokeTimeout = 50 * time.Millisecond
		cfg.LeaveWhenStuck = true
		m := newPrefetchedMember(t, cfg, 10)

		m.PollOnce(2)
		m.Polls("shutdown", func() bool { return errors.Is(m.Ready(), consumer.ErrNotRunning) })

		var stuck *consumer.StuckError
		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) || !errors.As(err, &stuck) {
			t.Errorf("Poll() = %v, want ErrNotRunning with a StuckError", err)
		}
		apitest.ExpectResumption(t, cluster, 1, "orders-0@0")
	})
}

// The application never releases its records. Close still returns without
// leaks, and the next owner gets the records.
func TestCloseWithHeldRecordsIsUnclean(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 4 * time.Second // the application gets half of this time to release its records
		m := newPrefetchedMember(t, cfg, 10)
		m.PollOnce(4)

		err := m.Close()

		if !errors.Is(err, consumer.ErrUnclean) || !errorContains(err, "GiveBack") {
			t.Errorf("Close() = %v, want ErrUnclean with a hint at GiveBack", err)
		}
		waitEvent[consumer.PollerSlow](m)

		// It is too late to mark the records as processed.
		m.Processed()
		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Poll() after Close = %v, want ErrNotRunning", err)
		}
		apitest.ExpectResumption(t, cluster, 1, "orders-0@0")
	})
}
