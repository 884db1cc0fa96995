package live_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// TestRemoveWhoIsGone removes an unknown member and a real member in one
// request. Only the unknown member gets ErrGone.
func TestRemoveWhoIsGone(t *testing.T) {
	t.Parallel()
	_, client := sample(t)
	g := read(t, client, "billing")
	list := []live.Member{{ID: "nobody"}, g.Members[0]}
	out, err := live.Remove(t.Context(), client, "billing", list)
	if err != nil || len(out) != 2 {
		t.Fatalf("%+v, %v", out, err)
	}
	for i := range out {
		switch gone := out[i].Member.ID == "nobody"; {
		case gone && !errors.Is(out[i].Err, live.ErrGone):
			t.Errorf("the one who is not there: %v", out[i].Err)
		case !gone && out[i].Err != nil:
			t.Errorf("the one who is: %v", out[i].Err)
		}
	}
}

// TestRemoveWhoIsWaitedFor stalls a rebalance on a static member that never
// rejoins. Removing that member lets the rebalance finish.
func TestRemoveWhoIsWaitedFor(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, client := start(t, embedded.Topic{Name: "orders", Partitions: 2})
		member := func(instance string) *consumer.Consumer {
			c, err := consumer.New(consumer.Config{
				Brokers: cluster.Addrs(), Group: "g", Topics: []string{"orders"}, InstanceID: instance,
				Sarama: embeddedtest.NewConfig(), SessionTimeout: 2 * time.Minute, RebalanceTimeout: 2 * time.Minute,
				HeartbeatInterval: 50 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
			})
			if err != nil {
				t.Fatal(err)
			}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				if err := c.Run(context.Background(),
					func(context.Context, *consumer.Message) error { return nil }); err != nil {
					t.Error(err)
				}
			}()
			t.Cleanup(func() { _ = c.Close(); <-ended })
			return c
		}
		has := func(c *consumer.Consumer) bool { return len(c.Owned()) > 0 }
		a := member("one")
		embeddedtest.Eventually(t, "one has its partitions", func() bool { return has(a) })
		if err := a.Close(); err != nil {
			t.Fatal(err)
		}
		b := member("two")
		var waiting *live.Group
		embeddedtest.Eventually(t, "the group waits", func() bool {
			g, err := live.Read(t.Context(), client, "g", live.Options{Wait: -1, Moving: true})
			if err != nil {
				t.Fatal(err)
			}
			waiting = g
			return g.Moving() && len(g.Members) == 2
		})
		if _, err := live.Read(t.Context(), client, "g", live.Options{Wait: -1}); !errors.Is(err, live.ErrRebalancing) {
			t.Errorf("it is read although it rebalances: %v", err)
		}
		for i := range waiting.Members {
			if waiting.Members[i].InstanceID != "one" {
				continue
			}
			out, err := live.Remove(t.Context(), client, "g", waiting.Members[i:i+1])
			if err != nil || len(out) != 1 || out[0].Err != nil {
				t.Fatalf("%+v, %v", out, err)
			}
		}
		embeddedtest.Eventually(t, "two has them", func() bool { return has(b) })
	})
}
