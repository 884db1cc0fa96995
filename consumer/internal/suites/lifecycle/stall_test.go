package lifecycle

import (
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// stallConfig returns a configuration in which only a fetch restart recovers
// from a silent broker. The proxy can silence the member's connections.
func stallConfig(cluster *embedded.Cluster) (consumer.Config, *faultnet.Proxy) {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Sarama = sarama.NewConfig()
	cfg.Sarama.Consumer.MaxWaitTime = 50 * time.Millisecond
	cfg.StalledAfter = 500 * time.Millisecond
	return cfg, faultnet.Through(cfg.Sarama)
}

// A broker stops responding, but its connections stay open.
func TestStalledFetchIsRestarted(t *testing.T) {
	type client interface {
		Ready() error
		Close() error
	}
	apis := map[string]func(*testing.T, consumer.Config) (*membertest.Member, client){
		"Run": func(t *testing.T, cfg consumer.Config) (*membertest.Member, client) {
			m := start(t, "a", cfg, nil)
			return m.Member, m
		},
		"saramagroup": func(t *testing.T, cfg consumer.Config) (*membertest.Member, client) {
			m := apitest.StartSarama(t, "a", cfg)
			return m.Member, m
		},
	}

	for name, startMember := range apis {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg, proxy := stallConfig(cluster)
			a, c := startMember(t, cfg)
			a.WaitRecords(10)

			proxy.Mute(false) // new connections still work
			for p := range int32(2) {
				embeddedtest.Produce(t, cluster, "orders", p, 5)
			}

			a.WaitRecords(20)
			apitest.InOrder(t, a.Handled())
			a.Sees("the restart at offset 5", func(e consumer.Event) bool {
				r, ok := e.(consumer.FetchRestarted)
				return ok && r.Partition.Topic == "orders" && r.Next == 5 && r.For >= cfg.StalledAfter
			})
			embeddedtest.Eventually(t, "the member is ready", func() bool { return c.Ready() == nil })

			if err := c.Close(); err != nil {
				t.Errorf("Close() = %v, want nil", err)
			}
			if n := len(a.Handled()); n != 20 {
				t.Errorf("%d records were handled, want 20", n)
			}
		})
	}
}

func TestNotReadyWhileAFetchIsStalled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg, proxy := stallConfig(cluster)
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		expectReady(a)

		proxy.Mute(true) // new connections stall too
		a.Sees("the restart", apitest.IsEvent[consumer.FetchRestarted])

		expectNotReady(a, "orders-0 is stalled")
		a.Closes()
	})
}

// A slow handler fills the buffer and so stops fetching.
func TestFullBufferIsNotAStall(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{50}})
		cfg, _ := stallConfig(cluster)
		cfg.StalledAfter = 100 * time.Millisecond
		cfg.PartitionBuffer = 1
		release := make(chan struct{})
		a := start(t, "a", cfg, blockUntil(release))
		a.Polls("a full buffer", func() bool {
			partitions := a.Stats().Partitions
			return len(partitions) == 1 && partitions[0].Buffered >= cfg.PartitionBuffer
		})
		restarts := func() int { return len(membertest.EventsOf[consumer.FetchRestarted](a.Member)) }
		before := restarts() // a slow first fetch may have been restarted

		time.Sleep(5 * cfg.StalledAfter)

		expectReady(a)
		if n := restarts() - before; n > 0 {
			t.Errorf("the fetch was restarted %d times, want 0", n)
		}

		close(release)
		a.WaitRecords(50)
	})
}
