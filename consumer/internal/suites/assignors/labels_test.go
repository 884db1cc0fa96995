package assignors

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A metadataRecorder is an assignor that records the labels and the rack of the
// group's first member.
type metadataRecorder struct {
	strategy.Assignor

	mu     sync.Mutex
	labels map[string]string
	rack   string
}

func (r *metadataRecorder) Unwrap() strategy.Assignor { return r.Assignor }

func (r *metadataRecorder) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	r.mu.Lock()
	r.labels = g.Members[0].Labels
	r.rack = g.Members[0].Rack
	r.mu.Unlock()

	return r.Assignor.Assign(ctx, g)
}

// sawLabels reports whether the last input had these values for the labels
// "tier" and "zone".
func (r *metadataRecorder) sawLabels(tier, zone string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.labels["tier"] == tier && r.labels["zone"] == zone
}

func TestSetLabels(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		recorder := &metadataRecorder{Assignor: strategy.Cooperative(sticky.Assignor{})}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{recorder}
		cfg.Labels = map[string]string{"tier": "gold"}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)

		// The new labels replace the old ones, and the caller keeps its map.
		labels := map[string]string{"zone": "north"}
		if err := a.SetLabels(labels); err != nil {
			t.Fatal(err)
		}
		labels["zone"] = "is mine to change"
		a.Polls("the new labels", func() bool { return recorder.sawLabels("", "north") })

		if err := a.SetLabels(map[string]string{"": "x"}); !mentions(err, `Labels: label ""`) {
			t.Errorf("SetLabels with an empty key = %v, want an error that names the label", err)
		}

		if err := a.SetLabels(nil); err != nil {
			t.Fatal(err)
		}
		a.Polls("no labels", func() bool { return recorder.sawLabels("", "") })
	})
}

// Kafka's sticky format cannot carry labels or a capacity.
func TestEagerStickyRefusesLabelsAndCapacity(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{sticky.Assignor{}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)

		for _, capacity := range []int32{2, 0} {
			if err := a.SetCapacity(capacity); !errors.Is(err, consumer.ErrSticky) {
				t.Errorf("SetCapacity(%d) = %v, want ErrSticky", capacity, err)
			}
		}
		if err := a.SetLabels(map[string]string{"k": "v"}); !errors.Is(err, consumer.ErrSticky) {
			t.Errorf("SetLabels(k=v) = %v, want ErrSticky", err)
		}

		// The defaults need no room in the format.
		if err := a.SetCapacity(1); err != nil {
			t.Errorf("SetCapacity(1) = %v, want nil", err)
		}
		if err := a.SetLabels(nil); err != nil {
			t.Errorf("SetLabels(nil) = %v, want nil", err)
		}
	})
}

func TestRackOverridesSaramasRackID(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		recorder := &metadataRecorder{Assignor: strategy.Cooperative(sticky.Assignor{})}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{recorder}
		cfg.Rack = "north"
		cfg.Sarama = cluster.Config("a")
		cfg.Sarama.RackID = "south"

		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)

		recorder.mu.Lock()
		defer recorder.mu.Unlock()
		if recorder.rack != "north" {
			t.Errorf("the assignor saw the rack %q, want north", recorder.rack)
		}
	})
}
