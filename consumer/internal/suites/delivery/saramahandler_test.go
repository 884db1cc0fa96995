package delivery

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

type (
	session = sarama.ConsumerGroupSession
	claim   = sarama.ConsumerGroupClaim
)

// runSarama runs a member with another handler than its own, and returns a
// channel for the result. The test must end the member.
func runSarama(m *apitest.SaramaApp, h sarama.ConsumerGroupHandler) <-chan error {
	result := make(chan error, 1)
	go func() { result <- consumer.SaramaHandler(h).Run(context.WithoutCancel(m.T.Context()), m.Consumer) }()
	return result
}

func TestSaramaHandlerConsumesAllRecordsInOneSession(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{1000, 500, 0}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		var highWatermark atomic.Int64
		a.Accept = func(s session, c claim, r *sarama.ConsumerMessage) error {
			if c.Partition() == 0 {
				highWatermark.Store(c.HighWaterMarkOffset())
			}
			if want := fmt.Sprintf("orders-%d-%d", r.Partition, r.Offset); string(r.Key) != want {
				t.Errorf("key = %q, want %q", r.Key, want)
			}
			if s.MemberID() == "" || s.GenerationID() < 1 {
				t.Errorf("MemberID(), GenerationID() = %q, %d, want both set", s.MemberID(), s.GenerationID())
			}
			s.MarkMessage(r, "")
			return nil
		}

		a.StartSarama()
		a.WaitRecords(1500)
		apitest.InOrder(t, a.Handled())
		a.Wait("the claim of the empty partition", func() bool {
			return slices.Contains(a.Log, "claim orders-2 from -2")
		})
		if got := highWatermark.Load(); got != 1000 {
			t.Errorf("HighWaterMarkOffset() = %d, want 1000", got)
		}

		a.Closes()
		calls := a.Noted()
		slices.Sort(calls[2:5]) // the claims start in any order
		want := []string{
			"assign orders-0 orders-1 orders-2",
			"setup 3",
			"claim orders-0 from -2", // sarama.OffsetOldest
			"claim orders-1 from -2",
			"claim orders-2 from -2",
			"cleanup 3",
			"revoke orders-0 orders-1 orders-2",
		}
		if !slices.Equal(calls, want) {
			t.Errorf("calls = %q, want %q", calls, want)
		}
		wantCommitted(t, cluster, 0, 1000)
	})
}

// The claims of partitions that do not move keep running.
func TestSaramaHandlerKeepsItsSessionInACooperativeGroup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{50}})
		produceToEach := func(records int) {
			for p := range int32(4) {
				embeddedtest.Produce(t, cluster, "orders", p, records)
			}
		}
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartSarama()
		a.WaitRecords(200)

		// Two partitions move to b.
		b := apitest.NewSarama(t, "b", config(cluster.Addrs(), "g", "orders"))
		b.StartSarama()
		b.WaitOwned(2)
		b.Wait("two claims", func() bool { return b.Claims.Load() == 2 })
		a.Wait("two claims", func() bool { return a.Claims.Load() == 2 })
		produceToEach(50)
		b.WaitRecords(100)
		a.WaitRecords(300)

		// They move back.
		b.Closes()
		a.WaitOwned(4)
		produceToEach(1)
		a.WaitRecords(304)
		a.Closes()

		if got := len(a.Handled()) + len(b.Handled()); got != 404 {
			t.Errorf("%d records were handled, want 404", got)
		}
		for m, claims := range map[*apitest.SaramaApp]int{a: 4 + 2, b: 2} {
			for call, want := range map[string]int{"setup": 1, "cleanup": 1, "claim": claims} {
				if got := countPrefix(m.Noted(), call); got != want {
					t.Errorf("%s: %d %s calls in %q, want %d", m.Name, got, call, m.Noted(), want)
				}
			}
		}
	})
}

func TestSaramaHandlerGetsASessionForEachEagerGeneration(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		cfg := eagerConfig(cluster)
		a := apitest.NewSarama(t, "a", cfg)
		a.StartSarama()
		a.WaitRecords(20)

		b := apitest.NewSarama(t, "b", cfg)
		b.StartSarama()
		b.WaitOwned(2)
		a.WaitOwned(2)

		a.Wait("a second session", func() bool {
			return slices.Contains(a.Log, "cleanup 4") && slices.Contains(a.Log, "setup 2")
		})
		if got := b.Handled(); len(got) != 0 {
			t.Errorf("b handled %q, want no repeated record", got)
		}
	})
}

// If a handler blocks after one record, the rest stay undelivered and
// uncommitted.
func TestSaramaHandlerChannelIsUnbuffered(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{100}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		capacity := make(chan int, 1)
		a.Accept = func(s session, c claim, r *sarama.ConsumerMessage) error {
			s.MarkMessage(r, "")
			if r.Offset == 3 {
				capacity <- cap(c.Messages())
				<-s.Context().Done()
				if late, ok := <-c.Messages(); ok {
					t.Errorf("Messages() gave offset %d after the session ended, want a closed channel", late.Offset)
				}
			}
			return nil
		}

		a.StartSarama()

		if got := <-capacity; got != 0 {
			t.Errorf("cap(Messages()) = %d, want 0", got)
		}
		a.Closes()
		wantCommitted(t, cluster, 0, 4)
	})
}

func TestSaramaHandlerStopsOnCancelOrItsOwnClose(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartSarama()
		a.WaitRecords(10)

		// Cancelling Run's context ends the claims and commits the marked
		// offsets.
		a.Cancel()
		if err := a.Result(); err != nil {
			t.Errorf("Run() = %v, want nil", err)
		}
		wantCommitted(t, cluster, 0, 10)

		// ConsumeClaim can call Close without a deadlock.
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		b := apitest.NewSarama(t, "b", config(cluster.Addrs(), "g", "orders"))
		b.Accept = func(session, claim, *sarama.ConsumerMessage) error { return b.Close() }
		b.StartSarama()
		if err := b.Result(); err != nil {
			t.Errorf("Run() = %v, want nil", err)
		}
		apitest.ExpectRecords(t, b, "orders-0@10")
	})
}

func TestSaramaHandlerRefusesThenSkipAndNilArguments(t *testing.T) {
	cfg := config([]string{"localhost:1"}, "g", "orders")
	cfg.Failure.Then = consumer.ThenSkip
	c, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}

	if err := consumer.SaramaHandler(&apitest.SaramaApp{}).Run(t.Context(), c); !errorContains(err, "Skip") {
		t.Errorf("Run() with ThenSkip = %v, want an error that names Skip", err)
	}
	if err := consumer.SaramaHandler(nil).Run(t.Context(), c); err == nil {
		t.Error("Run() with a nil handler succeeded, want an error")
	}
	if err := consumer.SaramaHandler(&apitest.SaramaApp{}).Run(t.Context(), nil); err == nil {
		t.Error("Run() with a nil consumer succeeded, want an error")
	}
}
