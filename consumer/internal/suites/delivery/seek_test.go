package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// seekableDeliveries starts a member in each way that supports Seek.
var seekableDeliveries = map[string]func(*member){
	"Run": func(m *member) { m.StartHandler(nil) },
	"RunBatches": func(m *member) {
		m.Go(func(ctx context.Context) error {
			return m.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
				m.NoteBatches([]*consumer.Batch{b})
				return nil
			})
		})
		m.T.Cleanup(func() { _ = m.Close() })
	},
	"Poll": func(m *member) { m.PollLoop(3) },
}

func TestSeekContinuesAtEachKindOfPosition(t *testing.T) {
	steps := []struct {
		name        string
		to          callbacks.Start
		produce     int // records that are appended after the seek
		wantFirst   int64
		wantRecords int
	}{
		{name: "an offset", to: apitest.FromOffset(7), wantFirst: 7, wantRecords: 3},
		{name: "earliest", to: earliest, wantRecords: 10},
		{name: "a time before all records", to: apitest.FromTime(time.Unix(1, 0)), wantRecords: 10},
		{name: "latest", to: latest, produce: 5, wantFirst: 10, wantRecords: 5},
		{name: "offset 0", to: apitest.FromOffset(0), wantRecords: 15},
	}

	for name, startDelivery := range seekableDeliveries {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
			startDelivery(a)
			handled := 10
			a.WaitRecords(handled)

			for _, step := range steps {
				if err := a.Seek(at(0), step.to); err != nil {
					t.Fatal(err)
				}
				if step.produce > 0 {
					waitPosition(a, step.wantFirst)
					embeddedtest.Produce(t, cluster, "orders", 0, step.produce)
				}
				a.WaitRecords(handled + step.wantRecords)

				got := a.Handled()[handled:]
				if want := fmt.Sprintf("orders-0@%d", step.wantFirst); got[0] != want {
					t.Errorf("first record after Seek(%s) = %s, want %s", step.name, got[0], want)
				}
				apitest.InOrder(t, got)
				handled += step.wantRecords
			}

			wantPosition(a, 15)
			if err := a.Close(); err != nil {
				t.Errorf("Close() = %v, want nil", err)
			}
			wantAllCommitted(t, cluster)
		})
	}
}

func TestSeekRefusesInvalidCalls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))

		// The member does not run yet.
		if err := a.Seek(at(0), apitest.FromOffset(0)); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Seek() before Run = %v, want ErrNotRunning", err)
		}
		if lag, known := a.Lag(at(0)); lag != 0 || known {
			t.Errorf("Lag() before Run = %d, %t, want 0, false", lag, known)
		}

		// It does not own partition 1.
		a.StartHandler(nil)
		a.WaitOwned(1)
		wantNotOwned(t, "Seek", a.Seek(at(1), apitest.FromOffset(0)))
		_, err := a.Position(at(1))
		wantNotOwned(t, "Position", err)
		wantNotOwned(t, "Resume", a.Resume(at(1)))
		if lag, known := a.Lag(at(1)); lag != 0 || known {
			t.Errorf("Lag(orders-1) = %d, %t, want 0, false", lag, known)
		}

		invalid := map[string]callbacks.Start{
			"the zero value":          {},
			"a negative offset":       apitest.FromOffset(-1),
			"earliest with an offset": {From: callbacks.FromEarliest, Offset: 1},
			"an unknown kind":         {From: 77},
		}
		for name, to := range invalid {
			if err := a.Seek(at(0), to); err == nil {
				t.Errorf("Seek(%s) succeeded, want an error", name)
			}
		}
	})
}

// A handler seeks back once. The record in flight is finished, and prefetched
// records are discarded.
func TestSeekInAHandlerAppliesAfterItsRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))

		var repositioned atomic.Bool
		a.StartHandler(func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 5 && repositioned.CompareAndSwap(false, true) {
				wantPosition(a, 6)
				if err := a.Seek(at(0), apitest.FromOffset(2)); err != nil {
					t.Errorf("Seek() = %v, want nil", err)
				}
				wantPosition(a, 2)
			}
			return nil
		})
		a.WaitRecords(6 + 8) // offsets 0 to 5, and 2 to 9

		if got := a.Handled(); got[5] != "orders-0@5" || got[6] != "orders-0@2" {
			t.Errorf("handled %q, want offset 2 right after the first offset 5", got)
		}
		a.Closes()
		wantAllCommitted(t, cluster)
	})
}

func TestSeekPastAFailingRecordEndsItsRetries(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Hour, MaxBackoff: time.Hour}
		a := start(t, "a", cfg, failAt(3))
		waitEvent[consumer.HandlerFailed](a)

		if err := a.Seek(at(0), apitest.FromOffset(4)); err != nil {
			t.Fatal(err)
		}

		a.WaitRecords(9)
		a.Closes()
		wantAllCommitted(t, cluster)
	})
}

// A Poll right after a Seek returns no record from the old position, even if a
// pause ends at the same time.
func TestSeekAppliesToTheNextPoll(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{100}})
		m := newPrefetchedMember(t, config(cluster.Addrs(), "g", "orders"), 100)

		for i := range int64(50) {
			target := 10 + i%7
			err := m.Seek(at(0), apitest.FromOffset(target))
			if i%2 == 1 {
				err = errors.Join(err, m.Pause(at(0)), m.Resume(at(0)))
			}
			if err != nil {
				t.Fatal(err)
			}

			if got := m.PollOnce(2)[0].Messages[0].Offset; got != target {
				t.Fatalf("Poll() after seek %d returned offset %d, want %d", i, got, target)
			}
			if i%3 == 0 {
				m.GiveBack()
			}
		}

		m.Processed()
		m.ClosePolled()
	})
}

func TestGiveBackDoesNotUndoASeek(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{20}})
		m := newPrefetchedMember(t, config(cluster.Addrs(), "g", "orders"), 20)
		m.PollOnce(5)

		if err := m.Seek(at(0), apitest.FromOffset(15)); err != nil {
			t.Fatal(err)
		}
		m.GiveBack()

		var got []int64
		for len(got) < 5 {
			got = append(got, offsetsOf(m.PollOnce(3)[0])...)
		}
		if want := []int64{15, 16, 17, 18, 19}; !slices.Equal(got, want) {
			t.Errorf("offsets after Seek and GiveBack = %v, want %v", got, want)
		}

		m.Processed()
		m.ClosePolled()
	})
}
