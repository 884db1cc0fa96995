package assignors

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A member raises its capacity, drains, and returns to an equal share. No
// record is lost or repeated.
func TestSetCapacity(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)
		b := start(t, "b", cfg, nil)
		for _, step := range []struct {
			capacity     int32
			aHas, others int
		}{{1, 3, 3}, {2, 4, 2}, {5, 5, 1}, {0, 0, 6}, {1, 3, 3}} {
			if err := a.SetCapacity(step.capacity); err != nil {
				t.Fatal(err)
			}
			a.WaitOwned(step.aHas)
			b.WaitOwned(step.others)
		}
		for _, bad := range []int32{-1, strategy.MaxCapacity + 1} {
			if err := a.SetCapacity(bad); err == nil || !strings.Contains(err.Error(), "must be from 1 to") {
				t.Errorf("%d: %v", bad, err)
			}
		}
		apitest.OnceEach(t, 30, a, b)
		a.Closes()
		b.Closes()
		if err := a.SetCapacity(1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("after Run: %v", err)
		}
	})
}

// The draining member has no peer to take its partitions.
func TestSetCapacityEndsDrain(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		blocked, release := make(chan struct{}), make(chan struct{})
		cfg := config(cluster.Addrs(), "g", "orders")
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		a := start(t, "a", cfg, func(context.Context, *consumer.Message) error {
			close(blocked)
			<-release
			return nil
		})
		<-blocked
		drained := make(chan error, 1)
		go func() { drained <- a.Drain(t.Context()) }()
		a.Sees("the draining", func(e consumer.Event) bool {
			r, ok := e.(consumer.RebalanceBegan)
			return ok && r.Cause == "drain"
		})
		if err := a.SetCapacity(1); err != nil {
			t.Error(err)
		}
		if err := <-drained; !errors.Is(err, consumer.ErrUndrained) {
			t.Errorf("Drain returned %v", err)
		}
		close(release)
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		if err := a.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		b.WaitOwned(2)
		a.Closes()
	})
}

// Handlers and callbacks call Drain, which would deadlock if it waited.
func TestDrainInside(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		var a *member
		answers := make(chan error, 3)
		cfg.Callbacks = callbacks.Funcs{
			OnAssign: func(context.Context, *callbacks.Assignment) error {
				answers <- a.Drain(context.Background())
				return nil
			},
			OnRevoke: func(context.Context, *callbacks.Revocation) error {
				answers <- a.Drain(context.Background())
				return nil
			},
		}
		a = newMember(t, "a", cfg)
		a.StartHandler(func(context.Context, *consumer.Message) error { answers <- a.Drain(context.Background()); return nil })
		a.WaitRecords(1)
		a.WaitOwned(1)
		a.Closes()
		for range 3 {
			if err := <-answers; err == nil || !strings.Contains(err.Error(), "SetCapacity(0)") {
				t.Errorf("Drain returned %v", err)
			}
		}
	})
}

// A listener is an assignor that records the first member's metadata.
type listener struct {
	strategy.Assignor
	mu    sync.Mutex
	heard map[string]string
	rack  string
}

func (l *listener) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	l.mu.Lock()
	l.heard, l.rack = g.Members[0].Labels, g.Members[0].Rack
	l.mu.Unlock()
	return l.Assignor.Assign(ctx, g)
}

func (l *listener) Unwrap() strategy.Assignor { return l.Assignor }

func TestSetLabels(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		l := &listener{Assignor: strategy.Cooperative(sticky.Assignor{})}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors, cfg.Labels = []strategy.Assignor{l}, map[string]string{"tier": "gold"}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		labels := map[string]string{"zone": "north"}
		if err := a.SetLabels(labels); err != nil {
			t.Fatal(err)
		}
		labels["zone"] = "is mine to change"
		heard := func() string {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.heard["tier"] + " " + l.heard["zone"]
		}
		a.Polls("the labels", func() bool { return heard() == " north" })
		if err := a.SetLabels(map[string]string{"": "x"}); err == nil || !strings.Contains(err.Error(), `Labels: label ""`) {
			t.Errorf("without a key: %v", err)
		}
		if err := a.SetLabels(nil); err != nil {
			t.Fatal(err)
		}
		a.Polls("no labels", func() bool { return heard() == " " })
	})
}

// Kafka's sticky format cannot carry labels or a capacity.
func TestDescriptionBesideSticky(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{sticky.Assignor{}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		for what, err := range map[string]error{"capacity 2": a.SetCapacity(2), "capacity 0": a.SetCapacity(0), "labels": a.SetLabels(map[string]string{"k": "v"})} {
			if !errors.Is(err, consumer.ErrSticky) {
				t.Errorf("%s: %v", what, err)
			}
		}
		for what, err := range map[string]error{"capacity 1": a.SetCapacity(1), "no labels": a.SetLabels(nil)} {
			if err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
	})
}
