package assignors

import (
	"context"
	"errors"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A member raises its capacity, drains, and returns to an equal share. No
// record is lost or repeated.
func TestSetCapacity(t *testing.T) {
	steps := []struct {
		name         string
		capacity     int32 // of member a; b keeps the default of 1
		wantA, wantB int
	}{
		{name: "equal", capacity: 1, wantA: 3, wantB: 3},
		{name: "double", capacity: 2, wantA: 4, wantB: 2},
		{name: "fivefold", capacity: 5, wantA: 5, wantB: 1},
		{name: "drained", capacity: 0, wantB: 6},
		{name: "equal again", capacity: 1, wantA: 3, wantB: 3},
	}

	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)
		b := start(t, "b", cfg, nil)

		for _, step := range steps {
			if err := a.SetCapacity(step.capacity); err != nil {
				t.Fatalf("%s: SetCapacity(%d) = %v, want nil", step.name, step.capacity, err)
			}
			a.WaitOwned(step.wantA)
			b.WaitOwned(step.wantB)
		}

		for _, invalid := range []int32{-1, strategy.MaxCapacity + 1} {
			if err := a.SetCapacity(invalid); !mentions(err, "must be from 1 to") {
				t.Errorf("SetCapacity(%d) = %v, want an error with the valid range", invalid, err)
			}
		}
		apitest.OnceEach(t, 30, a, b)

		a.Closes()
		b.Closes()
		if err := a.SetCapacity(1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("SetCapacity(1) after Close = %v, want ErrNotRunning", err)
		}
	})
}

func TestSetCapacityEndsDrain(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		blocked, release := make(chan struct{}), make(chan struct{})
		a := start(t, "a", cfg, func(context.Context, *consumer.Message) error {
			close(blocked)
			<-release
			return nil
		})
		<-blocked

		// The member has a record in flight, and no peer for its partitions.
		drained := make(chan error, 1)
		go func() { drained <- a.Drain(t.Context()) }()
		a.Sees("the start of the drain", func(e consumer.Event) bool {
			began, ok := e.(consumer.RebalanceBegan)
			return ok && began.Cause == "drain"
		})

		if err := a.SetCapacity(1); err != nil {
			t.Errorf("SetCapacity(1) = %v, want nil", err)
		}
		if err := <-drained; !errors.Is(err, consumer.ErrUndrained) {
			t.Errorf("Drain() = %v, want ErrUndrained", err)
		}

		// The member gets its share again, and can drain to a peer.
		close(release)
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		if err := a.Drain(t.Context()); err != nil {
			t.Errorf("Drain() with a peer = %v, want nil", err)
		}
		b.WaitOwned(2)
		a.Closes()
	})
}

// Drain would deadlock if it waited in a handler or a callback.
func TestDrainIsRefusedInHandlersAndCallbacks(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var a *member
		results := make(chan error, 3)
		drain := func() error {
			results <- a.Drain(context.Background())
			return nil
		}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{
			OnAssign: func(context.Context, *callbacks.Assignment) error { return drain() },
			OnRevoke: func(context.Context, *callbacks.Revocation) error { return drain() },
		}
		a = newMember(t, "a", cfg)

		a.StartHandler(func(context.Context, *consumer.Message) error { return drain() })
		a.WaitRecords(1)
		a.WaitOwned(1)
		a.Closes()

		for _, caller := range []string{"OnAssign", "the handler", "OnRevoke"} {
			if err := <-results; !mentions(err, "SetCapacity(0)") {
				t.Errorf("Drain() in %s = %v, want an error that suggests SetCapacity(0)", caller, err)
			}
		}
	})
}
