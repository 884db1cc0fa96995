package lifecycle

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// As members join and leave, no record is lost or handled twice.
func TestCooperativeGroupRevokesOnlyPartitionsThatMove(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{10}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(6)

		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(3)
		a.WaitOwned(3)

		c := start(t, "c", config(cluster.Addrs(), "g", "orders"), nil)
		for _, m := range []*member{a, b, c} {
			m.WaitOwned(2)
		}

		a.Closes()
		b.WaitOwned(3)
		c.WaitOwned(3)

		for p := range int32(6) {
			embeddedtest.Produce(t, cluster, "orders", p, 10)
		}
		apitest.OnceEach(t, 120, a, b, c)
		if got := a.Noted(); len(got) != 4 {
			t.Errorf("a's callbacks = %q, want one assignment and three revocations", got)
		}
	})
}

func TestEagerGroupRevokesAllPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		join := func(name string) *member {
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
			return start(t, name, cfg, nil)
		}
		a := join("a")
		a.WaitOwned(4)

		join("b").WaitOwned(2)
		a.WaitOwned(2)

		want := []string{"assign orders-0 orders-1 orders-2 orders-3", "revoke orders-0 orders-1 orders-2 orders-3"}
		if got := a.Noted(); len(got) < 3 || !slices.Equal(got[:2], want) {
			t.Errorf("callbacks = %q, want %q and then an assignment", got, want)
		}
	})
}

func TestDrainMovesAllPartitionsToOtherMembers(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(4)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(2)

		if err := a.Drain(t.Context()); err != nil {
			t.Fatalf("Drain = %v, want nil", err)
		}
		if got := a.Owned(); got != nil {
			t.Errorf("Owned after Drain = %v, want nil", got)
		}
		b.WaitOwned(4)

		a.Closes()
		if err := a.Drain(t.Context()); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Drain after Run = %v, want ErrNotRunning", err)
		}
	})
}

// The wire format of Kafka's sticky assignor has no room for labels or a
// capacity. A drain sets the capacity to 0.
func TestStickyAssignorRefusesLabelsCapacityAndDrain(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{sticky.Assignor{}}
		withLabels, withCapacity := cfg, cfg
		withLabels.Labels = map[string]string{"tier": "gold"}
		withCapacity.Capacity = 2

		if _, err := consumer.New(withLabels); !errors.Is(err, consumer.ErrSticky) {
			t.Errorf("New with labels = %v, want ErrSticky", err)
		}
		if _, err := consumer.New(withCapacity); !errors.Is(err, consumer.ErrSticky) {
			t.Errorf("New with a capacity = %v, want ErrSticky", err)
		}

		withLabels.Assignors = nil
		if _, err := consumer.New(withLabels); err != nil {
			t.Errorf("New with labels and the default assignor = %v, want nil", err)
		}

		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		ctx, cancel := context.WithTimeout(t.Context(), embeddedtest.Patience)
		defer cancel()
		if err := a.Drain(ctx); !errors.Is(err, consumer.ErrSticky) {
			t.Errorf("Drain = %v, want ErrSticky", err)
		}
		expectReady(a)
	})
}
